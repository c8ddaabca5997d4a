// Describes how a text was read: in a few lines when a run starts, and in detail for `skein data`.

import { sum } from '../../base/statistics.js'
import type { CorpusSummary, LeftOut, UnusedPart } from '../../protocol/ports/corpus-summary.js'
import type { RunRecord } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { bytes, clean, count, percent } from '../format/format.js'
import { several } from '../format/numbers.js'
import { whatLeaves } from '../format/sites-text.js'

const shownOfText = 100

/** The facts that users should see when they start a run, one per line. */
export function textLines(
  look: CorpusSummary & { readonly isPrivate?: true },
  isVerbose = false,
): readonly string[] {
  const { source, documents, trainTokens, heldOutTokens, warnings, isPart, learned } = look
  const texts = isPart ? '' : `${several(documents, 'document')}; `
  const formats = look.files.length === 0 ? '' : ` (${formatsOf(look)})`
  return [
    look.sources === undefined
      ? `reads ${clean(source)}${formats}: ${texts}${count(trainTokens)} tokens to train on, ${count(heldOutTokens)} held out`
      : `streams ${clean(source)}: ${streamWords(look)}`,
    ...shareLines(look).map((line) => `takes ${line}`),
    ...validationWords(look).map((words) => `holds out ${words}`),
    ...(learned === undefined ? [] : [`learns only the answers, ${percent(learned)} of the tokens`]),
    // The beginning of a conversation shows little but the chat template.
    ...(isVerbose || learned === undefined ? [`it begins with: ${excerptOf(look)}`] : []),
    ...leftOutLines(look).map((line) => `leaves out ${line}`),
    ...warnings.map((warning) => `warning: ${clean(warning)}`),
    ...(look.isPrivate ? whatLeaves : []),
  ]
}

/** Describes each dataset once, although all peers of a machine read it. */
export class DatasetNotices {
  readonly #described = new Set<string>()

  next(record: RunRecord, isVerbose = false): readonly string[] {
    const [source, lines] =
      record.type === 'text'
        ? [record.source, textLines(record, isVerbose)]
        : ['builtin', builtinLines(record)]
    if (lines.length === 0 || this.#described.has(source)) return []
    this.#described.add(source)
    return lines
  }
}

/** No `text` record describes the built-in stories. */
function builtinLines(record: RunRecord): readonly string[] {
  if (record.type !== 'run-started' || !record.trainTokens) return []
  const { data, model } = (record.config ?? {}) as Partial<RunConfig>
  if (data?.corpus !== 'builtin' || data.at === 'home' || model?.kind === 'loop') return []
  return [`reads the built-in stories: ${count(record.trainTokens)} tokens to train on`]
}

/** All facts as names and values, for a table. */
export function textFacts(look: CorpusSummary): readonly (readonly [name: string, value: string])[] {
  const { documents, trainTokens, heldOutTokens, heldOutFiles, unknown, isPart, learned } = look
  const [first = isPart ? `nothing of ${partWords(look)}` : 'nothing', ...others] = leftOutLines(look)
  const share = heldOutTokens / (trainTokens + heldOutTokens)
  return [
    ['read', `${look.sources === undefined ? '' : 'streamed; the sample is from '}${formatsOf(look)}`],
    ...kindFacts(look),
    [
      'documents',
      `${count(documents)}${isPart ? ` in ${partWords(look)}` : ''}; ${bytes(look.bytes)}${isPart ? ' in total' : ''}`,
    ],
    [
      'tokens',
      `${look.sources === undefined ? `${count(trainTokens)} to train on, ${count(heldOutTokens)} held out (${percent(share)})` : streamWords(look)}${heldOutWords(heldOutFiles)}`,
    ],
    ...shareLines(look).map((line, i) => [i === 0 ? 'shares' : '', line] as const),
    ...validationWords(look).map((words) => ['held out', words] as const),
    ...(learned === undefined
      ? []
      : [['learned', `the answers, ${percent(learned)} of the tokens`] as const]),
    ['unknown', unknown === 0 ? 'none' : `${percent(unknown)} of the tokens`],
    ['left out', first],
    ...others.map((line) => ['', line] as const),
  ]
}

const partWords = ({ sources }: Pick<CorpusSummary, 'sources'>): string =>
  sources === undefined ? 'the validation set' : 'a sample'

const roughly = (tokens: number): string => `about ${count(Number(tokens.toPrecision(2)))} tokens`

const streamWords = ({ sources = [], heldOutTokens }: CorpusSummary): string =>
  `${roughly(sum(sources.map(({ tokens }) => tokens)))} to train on, ${count(heldOutTokens)} held out`

/** The shares of the training tokens that come from each source, and from its parts. */
function shareLines({ sources = [] }: CorpusSummary): readonly string[] {
  const from = (share: number, name: string) => `${(100 * share).toFixed(1)} % from ${clean(name)}`
  return sources.flatMap(({ name, share, tokens, parts }) => {
    const ofParts = parts.map((part) => from(part.share, part.name))
    if (sources.length === 1) return ofParts
    return `${from(share, name)}, which has ${roughly(tokens)}${parts.length > 0 ? ` (${ofParts.join(', ')})` : ''}`
  })
}

function validationWords({ validationFiles }: CorpusSummary): readonly string[] {
  if (validationFiles === undefined) return []
  const { kept, examples } = validationFiles
  const all = `the ${several(examples, 'example')} of the validation files`
  return [kept < examples ? `a random sample of ${kept} from ${all}` : all]
}

/** Counts and sizes by ending, if there are several files. */
function kindFacts({ kinds = [] }: CorpusSummary): readonly (readonly [string, string])[] {
  if (kinds.length === 1 && kinds[0].count === 1) return []
  return kinds.map(({ ending, isRead, count: many, bytes: size, paths }, i) => [
    !isRead && kinds[i - 1]?.isRead ? 'skipped' : '',
    `${(ending || 'other').padEnd(11)} ${several(many, 'file').padEnd(11)} ${bytes(size).padStart(8)}  ${listSome(
      paths.map((path) => clean(path.split(/[\\/]/).at(-1)!)),
      many,
    )}`,
  ])
}

const formatsOf = ({ files }: CorpusSummary): string =>
  files
    .map(({ as, count: many }) => (many === 1 ? clean(as) : `${count(many)} files of ${clean(as)}`))
    .join(', ')

const excerptOf = ({ example }: CorpusSummary): string => {
  const line = clean(example.replace(/\s+/g, ' ').trim())
  return line.length > shownOfText ? `${line.slice(0, shownOfText).trimEnd()} ...` : line
}

/** The account of what is not learned, one reason per line. */
export function leftOutLines(
  look: Pick<CorpusSummary, 'leftOut' | 'blank' | 'dropped' | 'unused' | 'noise' | 'isPart' | 'sources'>,
): readonly string[] {
  const { leftOut, blank, dropped = [], unused = [], noise = [], isPart } = look
  const rows = (many: number, what: string) =>
    `${several(many, what)}${isPart ? ` of ${partWords(look)}` : ''}`
  const unusedWords = (alike: readonly UnusedPart[]) => {
    const counts = alike.map((part) => part.count)
    const most = Math.max(...counts)
    const names = alike.map(({ what }) => what).join(', ')
    return `${names} in ${Math.min(...counts) < most ? 'up to ' : ''}${rows(most, 'row')}: ${alike[0].why}`
  }
  const reasons = [...new Set(unused.map(({ why }) => why))]
  return [
    ...skippedLines(leftOut),
    ...noise.map(({ what, count: many, bytes: size }) => `${rows(many, what)}, ${bytes(size)}`),
    ...(blank > 0 ? [`${rows(blank, 'row')} without text`] : []),
    ...dropped.map(({ why, count: many }) => `${rows(many, 'conversation')}: ${why}`),
    ...reasons.map((reason) => unusedWords(unused.filter(({ why }) => why === reason))),
  ].map(clean)
}

const maxReasons = 20

/** A line for each reason, so that a hundred images do not hide one scanned PDF. */
function skippedLines(all: readonly LeftOut[]): readonly string[] {
  const reasons = [...new Set(all.map(({ why }) => why))].slice(0, maxReasons)
  const rest = all.filter(({ why }) => !reasons.includes(why)).length
  const lines = reasons.map((reason) => {
    const files = all.filter(({ why }) => why === reason)
    const [{ remedy }] = files
    return `${listSome(files.map(({ path }) => path))} (${reason})${remedy === undefined ? '' : `: ${remedy}`}`
  })
  return rest === 0 ? lines : [...lines, `${several(rest, 'more file')}, which \`skein data --json\` lists`]
}

const heldOutWords = (files: CorpusSummary['heldOutFiles']): string =>
  files === undefined ? '' : `: ${listSome(files.map((path) => clean(path)))}`

const maxNamed = 3

function listSome(files: readonly string[], all = files.length): string {
  const rest = all - maxNamed
  return `${files.slice(0, maxNamed).join(', ')}${rest > 0 ? ` and ${several(rest, 'more file')}` : ''}`
}
