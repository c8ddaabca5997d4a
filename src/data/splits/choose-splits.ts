// Chooses the splits to train and to validate on, by one rule for folders, archives, workbooks and the hub.
import { posix } from 'node:path'
import type { DataLayout } from '../../protocol/swarmfile/data-layout.js'
import { dataError } from '../data-error.js'
import { asOptions } from '../formats/pairs.js'
import { type Candidate, parseSplit, type SplitName, stemOf, withSplits } from './split-names.js'
import { kindForWord } from './split-words.js'

export interface SplitRequest extends Pick<DataLayout, 'subset' | 'split' | 'validationSplit'> {
  /** Set if nothing is trained: `split` then names what to evaluate on. */
  readonly isForEvaluation?: boolean
}

export interface Splits<File> {
  readonly train: readonly File[]
  /** Empty if the dataset has no validation set of its own. */
  readonly heldOut: readonly File[]
}

export interface ChosenSplits<File> extends Splits<File> {
  readonly unused: readonly { readonly file: File; readonly why: string }[]
}

type Members<File> = readonly (Candidate<File> & SplitName)[]

/**
 * @param dataset its name in messages
 * @param place the file, folder or pattern that the user gave; one such as `test-*` names test data, too
 * @throws UserError if a named split does not exist, or if there is only test data
 */
export function chooseSplits<File>(
  dataset: string,
  candidates: readonly Candidate<File>[],
  { split, validationSplit, isForEvaluation = false }: SplitRequest,
  place: string,
): ChosenSplits<File> {
  const all = withSplits(candidates)
  const toTrain = named(dataset, all, split, 'split')
  const toValidate = named(dataset, all, validationSplit, 'validationSplit')
  const toEvaluate = isForEvaluation ? (toValidate ?? toTrain) : null
  if (toEvaluate !== null) return { train: [], heldOut: filesOf(toEvaluate), unused: [] }
  if (toTrain !== null && without(toTrain, toValidate ?? []).length < toTrain.length)
    throw dataError(
      `${asOptions({ split })} and ${asOptions({ validationSplit })} have data in common, so validation would mean nothing`,
      'name different splits, or leave out --validation-split',
    )
  const train = toTrain ?? usualTraining(without(all, toValidate ?? []), place)
  if (train.length === 0 && !isForEvaluation) throw noTrainingSplit(dataset, without(all, toValidate ?? []))
  const heldOut = toValidate ?? usualValidation(without(all, train), train)
  const notTrained = `only ${listed(namesOf(train))} is trained on; --split chooses others`
  const unused = without(all, [...train, ...heldOut]).map((one) => ({
    file: one.file,
    why: isTestData(one) ? 'it is test data, and another split is the validation set' : notTrained,
  }))
  return { train: filesOf(train), heldOut: filesOf(heldOut), unused }
}

const isTestData = ({ kind }: SplitName): boolean => kind === 'validation' || kind === 'test'
/** Whether a split is for SFT. `train_prefs` and `train_gen` repeat the examples of `train_sft` for other methods. */
const isSupervised = ({ variant }: SplitName): boolean => variant === '* sft'
const filesOf = <File>(some: Members<File>): readonly File[] => [...new Set(some.map(({ file }) => file))]
const namesOf = (some: readonly SplitName[]): readonly string[] => [...new Set(some.map(({ name }) => name))]

export const listed = (names: readonly string[]): string =>
  names.length <= 12 ? names.join(', ') : `${names.slice(0, 12).join(', ')} and ${names.length - 12} more`

/** Removes `some` from `all`. It compares their files, because a card may list one file under several splits. */
function without<File>(all: Members<File>, some: Members<File>): Members<File> {
  const files = new Set(filesOf(some))
  return all.filter(({ file }) => !files.has(file))
}

/** The files that pass the first test that any file passes. */
const firstOf = <File>(
  all: Members<File>,
  ...tests: ((one: Members<File>[number]) => boolean)[]
): Members<File> => tests.map((test) => all.filter(test)).find(({ length }) => length > 0) ?? []

/** The names in the value of an option, in lower case. The whole is one too, as a name may contain commas. */
export const requestedNames = (value: string): readonly string[] =>
  [value, ...value.split(',')].map((name) => name.trim().toLowerCase())

/** The files of the splits that an option names. Without an exact match, `test` also selects `test_matched`. */
function named<File>(
  dataset: string,
  all: Members<File>,
  value: string | undefined,
  key: 'split' | 'validationSplit',
): Members<File> | null {
  if (value === undefined) return null
  const called = (wanted: string) =>
    firstOf(
      all,
      ({ name }) => name.trim().toLowerCase() === wanted,
      ({ path }) => stemOf(posix.basename(path)).toLowerCase() === wanted,
      (one) => isSupervised(one) && one.kind === kindForWord(wanted),
      ({ kind }) => kind !== null && kind === kindForWord(wanted),
      ({ kind }) => kind === null && wanted === 'train',
    )
  const [whole, ...each] = requestedNames(value)
  const names = called(whole).length > 0 ? [whole] : each
  const unknown = names.find((name) => called(name).length === 0)
  if (unknown !== undefined)
    throw dataError(
      `${dataset} has no split \`${unknown}\`; it has ${listed(namesOf(all))}`,
      `name one of those instead of ${asOptions({ [key]: value })}`,
    )
  const chosen = new Set(names.flatMap(called))
  return all.filter((one) => chosen.has(one))
}

function usualTraining<File>(all: Members<File>, place: string): Members<File> {
  const open = without(all, all.filter(isTestData))
  if (open.length === 0) return all.filter(({ kind }) => kind === parseSplit(place).kind)
  const marked = open.filter(({ kind }) => kind === 'train')
  const isPlain = ({ variant }: SplitName) => variant === '*'
  // A `train.csv` among notes, or a `staff training.csv` among tables, is no reason to skip the rest.
  const isOfRecords = 2 * all.filter(({ hasRecords }) => hasRecords).length >= all.length
  const isDivided = all.some((one) => isPlain(one) || isTestData(one) || one.declared !== undefined)
  if (marked.length === 0 || !((isOfRecords && isDivided) || marked.some(isSupervised))) return open
  return firstOf(marked, isPlain, isSupervised, () => true)
}

/** Chooses the default validation split. If there are several training splits, `test_sft` goes with `train_sft`. */
function usualValidation<File>(rest: Members<File>, train: Members<File>): Members<File> {
  const splits = firstOf(rest, ({ kind }) => kind === 'validation', isTestData)
  if (!rest.some(({ kind }) => kind === 'train')) return splits
  const variants = new Set(train.map(({ variant }) => variant))
  return firstOf(splits, ({ variant }) => variants.has(variant), isTestData)
}

function noTrainingSplit<File>(dataset: string, rest: Members<File>): Error {
  if (rest.length === 0)
    return dataError(
      `${dataset} has nothing to train on besides its validation split`,
      'leave out --validation-split; a part of the data is then held out',
    )
  const { name } = rest.find(({ kind }) => kind !== 'test') ?? rest[0]
  return dataError(
    `${dataset} has no training split, only data that is named as a test or validation set: ${listed(namesOf(rest))}`,
    `to train on such a split all the same, name it: ${asOptions({ split: name })}`,
  )
}
