// Describes how a text was read: in a few lines when a run starts, and in detail for `skein data`.
import type { CorpusSummary, LeftOut, UnusedPart } from '../../protocol/ports/corpus-summary.js'
import { bytes, clean, count, percent } from '../format/format.js'
import { whatLeaves } from '../format/homes-text.js'
import { several } from '../format/numbers.js'

const shownOfText = 100

/** The facts that users should see when they start a run, one per line. */
export function textLines(look: CorpusSummary & { readonly isPrivate?: true }): readonly string[] {
  const { source, documents, trainTokens, heldOutTokens, warnings, isPart, learned } = look
  // The first rules for reading count neither texts nor formats.
  const texts = isPart || documents === 0 ? '' : `${several(documents, 'text')}; `
  const formats = look.files.length === 0 ? '' : ` (${formatsOf(look)})`
  return [
    `reads ${clean(source)}${formats}: ${texts}${count(trainTokens)} tokens to train on, ${count(heldOutTokens)} held out`,
    ...(learned === undefined ? [] : [`learns only the answers, ${percent(learned)} of the tokens`]),
    `it begins with: ${excerptOf(look)}`,
    ...leftOutLines(look).map((line) => `leaves out ${line}`),
    ...warnings.map((warning) => `warning: ${clean(warning)}`),
    ...(look.isPrivate ? whatLeaves : []),
  ]
}

/** All facts as names and values, for a table. */
export function textFacts(look: CorpusSummary): readonly (readonly [name: string, value: string])[] {
  const { documents, trainTokens, heldOutTokens, heldOutFiles, unknown, isPart, learned } = look
  const [first = isPart ? 'nothing of the held-out part' : 'nothing', ...others] = leftOutLines(look)
  const share = heldOutTokens / (trainTokens + heldOutTokens)
  return [
    ['read', formatsOf(look)],
    [
      'texts',
      `${count(documents)}${isPart ? ' in the held-out part' : ''}; ${bytes(look.bytes)}${isPart ? ' in total' : ''}`,
    ],
    [
      'tokens',
      `${count(trainTokens)} to train on, ${count(heldOutTokens)} held out (${percent(share)})${heldOutWords(heldOutFiles)}`,
    ],
    ...(learned === undefined
      ? []
      : [['learned', `the answers, ${percent(learned)} of the tokens`] as const]),
    ['unknown', unknown === 0 ? 'none' : `${percent(unknown)} of the tokens`],
    ['left out', first],
    ...others.map((line) => ['', line] as const),
  ]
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
  look: Pick<CorpusSummary, 'leftOut' | 'blank' | 'dropped' | 'unused' | 'isPart'>,
): readonly string[] {
  const { leftOut, blank, dropped = [], unused = [], isPart } = look
  const rows = (many: number, what: string) =>
    `${several(many, what)}${isPart ? ' of the held-out part' : ''}`
  const unusedWords = (alike: readonly UnusedPart[]) => {
    const counts = alike.map((part) => part.count)
    const most = Math.max(...counts)
    const names = alike.map(({ what }) => what).join(', ')
    return `${names} in ${Math.min(...counts) < most ? 'up to ' : ''}${rows(most, 'row')}: ${alike[0].why}`
  }
  const reasons = [...new Set(unused.map(({ why }) => why))]
  return [
    ...(leftOut.length > 0 ? [leftOutWords(leftOut)] : []),
    ...(blank > 0 ? [`${rows(blank, 'row')} without text`] : []),
    ...dropped.map(({ why, count: many }) => `${rows(many, 'conversation')}: ${why}`),
    ...reasons.map((reason) => unusedWords(unused.filter(({ why }) => why === reason))),
  ].map(clean)
}

const leftOutWords = (all: readonly LeftOut[]): string =>
  listSome(all.map(({ path, why }) => `${clean(path)} (${clean(why)})`))

const heldOutWords = (files: CorpusSummary['heldOutFiles']): string =>
  files === undefined ? '' : `: ${listSome(files.map((path) => clean(path)))}`

const maxNamed = 3

function listSome(files: readonly string[]): string {
  const rest = files.length - maxNamed
  return `${files.slice(0, maxNamed).join(', ')}${rest > 0 ? ` and ${several(rest, 'more file')}` : ''}`
}
