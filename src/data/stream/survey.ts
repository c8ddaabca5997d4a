// Prepares a dataset for streaming when its run is founded: lists its files, samples a validation set from all over it,
// and estimates its length. It reads a few megabytes, however large the dataset is.

import { relative, sep } from 'node:path'
import { sum } from '../../base/statistics.js'
import { type TokenArray, tokensFrom } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import type { SourceShare } from '../../protocol/ports/corpus-summary.js'
import type { DataLayout } from '../../protocol/swarmfile/data-layout.js'
import type { WeightedSource } from '../../protocol/swarmfile/mixture.js'
import type { DataFile } from '../corpus/data-file.js'
import { rootOf } from '../corpus/files.js'
import type { CorpusSource } from '../corpus/source.js'
import { CorpusStats } from '../corpus/stats.js'
import { MissingColumn, Outage, skippedFor } from '../data-error.js'
import { isDocument } from '../documents/read.js'
import { decompressed, isCompressed, streamOf } from '../formats/bytes.js'
import { usualColumn } from '../formats/columns.js'
import { type Reading, withoutText } from '../formats/documents.js'
import { formatReference, hubReference } from '../hub/reference.js'
import { joined } from '../tokenizers/tokenize.js'
import { needsWide, type Tokenizer } from '../tokenizers/tokenizer.js'
import type { Access, FileList, ListedFile, ListedSource } from './file-list.js'
import { digestsOf, pathOf } from './local-files.js'
import { passageReader, UnfitDataset } from './passages.js'
import { lengthOf, type Section, sectionsOf } from './sections.js'

export interface FoundSource extends WeightedSource {
  readonly files: CorpusSource
}

export interface SurveyOptions extends Omit<FileList, 'sources'>, Pick<Reading, 'template'>, DataLayout {
  readonly tokenizer: Tokenizer
  /** The largest share of the dataset to hold out. */
  readonly heldOut: number
  /** Whether the dataset has conversations. */
  readonly isApart?: boolean
}

export interface Survey {
  readonly list: FileList
  readonly heldOut: TokenArray
  /** Some sections of the training files of the first source. */
  readonly sample: TokenArray
  readonly shares: readonly SourceShare[]
  /** What was found in the sections that were read. */
  readonly found: CorpusStats
}

const validationTokens = 2 ** 19
/** The number of sections that a validation set is drawn from. On the hub, each takes several requests. */
const validationSections = { local: 128, hub: 32 }
/** The sample from which the length is estimated. */
const estimate = { sections: 8, bytes: 2 ** 17 }
const readAtOnce = 16

/** @throws UserError if a source cannot be read at all */
export async function surveyDataset(
  sources: readonly FoundSource[],
  options: SurveyOptions,
): Promise<Survey> {
  const found = new CorpusStats(options)
  const total = sum(sources.map(({ weight }) => weight))
  const surveys = []
  for (const source of sources)
    surveys.push(await surveySource(source, source.weight / total, options, found))
  const none = tokensFrom(options.isApart || needsWide(options.tokenizer.vocabulary), [])
  return {
    list: { seed: options.seed, shards: options.shards, sources: surveys.map(({ listed }) => listed) },
    heldOut: joined([none, ...surveys.flatMap(({ heldOut }) => heldOut)]),
    sample: surveys[0].sample,
    shares: surveys.flatMap(({ listed, tokens }, i) => sharesOf(sources[i].corpus, listed, tokens)),
    found,
  }
}

async function surveySource(
  { corpus, files }: FoundSource,
  share: number,
  options: SurveyOptions,
  found: CorpusStats,
) {
  const { tokenizer, column = usualColumn, template, isApart } = options
  const { revision, documents, ids } = files
  const address = revision === null ? undefined : formatReference({ ...hubReference(corpus), revision })
  const root = address === undefined ? rootOf(corpus) : hubReference(corpus).dataset
  const opened = new Map<ListedFile, DataFile>()
  const listed = (file: DataFile): ListedFile => {
    const one = {
      path: relative(root, pathOf(file)).replaceAll(sep, '/'),
      bytes: file.bytes,
      access: accessOf(file, ids),
      ...(file.member !== undefined && { member: file.member }),
      ...(file.sheet !== undefined && { sheet: file.sheet }),
      ...(file.index !== undefined && { indexBytes: file.index.bytes }),
      ...(file.digest !== undefined && { digest: file.digest }),
    }
    opened.set(one, { ...file, read: file.fetch ?? file.read })
    return one
  }
  const [train, validation] = [files.train.map(listed), files.heldOut.map(listed)]
  if (address === undefined)
    for (const [i, digest] of (await digestsOf(files.train)).entries()) train[i].digest = digest
  const compressed = train.filter(({ access }) => access === 'compressed')
  const source = {
    address,
    ids,
    share,
    files: train,
    growth: await growthOf(spread(compressed, 4).map((file) => opened.get(file)!)),
  }

  const passagesOf = passageReader({
    tokenizer,
    documents,
    ids,
    isApart,
    reading: { column, template, found },
    open: async (file) => opened.get(file)!,
  })
  const failures: UserError[] = []
  /** Reads the first tokens of a section, but only whole conversations; null if its file is damaged. */
  const beginningOf = async (section: Section, most: number): Promise<TokenArray | null> => {
    const parts = [tokensFrom(needsWide(tokenizer.vocabulary), [])]
    let length = 0
    try {
      for await (const passage of passagesOf(section)) {
        parts.push(passage())
        length += parts[parts.length - 1].length
        if (length >= most) break
      }
      if (ids !== undefined) found.readsAs(opened.get(section.file)!.name, { form: 'token ids' })
      return joined(parts).subarray(0, isApart ? length : most)
    } catch (error) {
      if (!isDamage(error)) throw error
      failures.push(error)
      found.skip({ ...skippedFor(error, opened.get(section.file)!.name, section.file.bytes), inPart: true })
      return null
    }
  }
  const beginningsOf = async (sections: readonly Section[], most: number) => {
    const parts: (TokenArray | null)[] = []
    for (let at = 0; at < sections.length; at += readAtOnce)
      parts.push(
        ...(await Promise.all(sections.slice(at, at + readAtOnce).map((one) => beginningOf(one, most)))),
      )
    return parts
  }

  const sections = sectionsOf(source, options)
  const wanted = Math.ceil(
    Math.max(share, 1 / 8) * validationSections[address === undefined ? 'local' : 'hub'],
  )
  const heldOut =
    validation.length > 0
      ? 0
      : Math.min(wanted, Math.ceil(options.heldOut * sections.length), sections.length - 1)
  const held =
    validation.length > 0
      ? sectionsOf({ ...source, files: validation }, options, estimate.bytes).slice(0, wanted)
      : sections.slice(0, heldOut)
  const heldParts = (await beginningsOf(held, Math.ceil((share * validationTokens) / held.length))).filter(
    (part) => part !== null,
  )

  const endOf = ({ file, to }: Section) => Math.min(to, Math.max(lengthOf(file, source), 1))
  const samples = sections.slice(heldOut, heldOut + estimate.sections).map((section) => {
    const isCut = section.file.access !== 'whole' && endOf(section) - section.from > estimate.bytes
    return { ...section, to: isCut ? section.from + estimate.bytes : section.to, isExact: true }
  })
  const sampled = await beginningsOf(samples, Number.POSITIVE_INFINITY)
  const read = [sampled.filter((part) => part !== null), heldParts].find((parts) =>
    parts.some(({ length }) => length > 0),
  )
  if (read === undefined)
    throw (
      failures.find((error) => error instanceof MissingColumn) ?? failures[0] ?? withoutText(corpus, found)
    )
  const bytesIn = (some: readonly Section[]) => sum(some.map((section) => endOf(section) - section.from))
  const tokensPerByte =
    sum(sampled.map((part) => part?.length ?? 0)) / bytesIn(samples.filter((_, i) => sampled[i] !== null))
  const tokens = Math.ceil((tokensPerByte || 1 / 4) * bytesIn(sections.slice(heldOut)))
  return { listed: { ...source, heldOut }, heldOut: heldParts, sample: joined(read), tokens }
}

/** Whether an error is the fault of one file, and not of the dataset or the hub. */
const isDamage = (error: unknown): error is UserError =>
  error instanceof UserError && !(error instanceof Outage || error instanceof UnfitDataset)

const spread = <Item>(items: readonly Item[], most: number): Item[] =>
  items.filter((_, i) => i % Math.ceil(items.length / most) === 0)

/** Files on the hub are judged by their names. A wrong guess makes reading slower, but not wrong. */
function accessOf({ name, form, member }: DataFile, ids: string | undefined): Access {
  if (form?.kind === 'parquet' || /\.parquet$/i.test(name)) return 'rows'
  if (ids !== undefined) return 'bytes'
  if (isDocument({ form }) || form?.kind === 'html') return 'whole'
  if (isCompressed(name)) return 'compressed'
  const isCuttable =
    form === undefined
      ? !/\.(csv|tsv|arrow)$/i.test(name)
      : ['text', 'json-lines', 'json-list'].includes(form.kind)
  return isCuttable && member === undefined ? 'bytes' : 'start'
}

const usualGrowth = 3
const growthSampleBytes = 2 ** 18

/** Measures how much compressed files grow, by their beginnings. */
async function growthOf(files: readonly DataFile[]): Promise<number> {
  let [before, after] = [0, 0]
  for (const { name, bytes, read } of files) {
    try {
      const head = await read(0, Math.min(bytes, growthSampleBytes))
      before += head.length
      for await (const piece of decompressed(name, streamOf(head), 2 ** 14)) after += piece.length
    } catch {
      // The sample ends in the middle of the file. Other errors recur when its sections are read.
    }
  }
  return after > before ? after / before : usualGrowth
}

const maxGroups = 12

/** A source's share, and within it those of its subfolders, or of files whose names differ only in their numbers. */
function sharesOf(name: string, source: ListedSource, tokens: number): readonly SourceShare[] {
  const groups = new Map<string, number>()
  for (const file of source.files) {
    const [first, ...below] = file.path.split('/')
    const group = below.length > 0 ? `${first}/` : first.replace(/\d+/g, '*')
    groups.set(group, (groups.get(group) ?? 0) + lengthOf(file, source))
  }
  const total = sum([...groups.values()])
  const parts = groups.size > 1 && groups.size <= maxGroups ? [...groups].sort((a, b) => b[1] - a[1]) : []
  return [
    {
      name,
      share: source.share,
      tokens,
      parts: parts.map(([part, bytes]) => ({ name: part, share: (source.share * bytes) / total })),
    },
  ]
}
