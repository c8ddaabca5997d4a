// Chooses the examples of the validation set: from the corpus's own validation files, or else by their hashes.
import { contentName } from '../../base/node/content-name.js'
import { sum } from '../../base/statistics.js'
import type { ValidationFiles } from '../../protocol/ports/corpus-summary.js'
import type { DataManifest } from '../../protocol/swarmfile/genesis.js'
import type { Corpus } from '../corpus/corpus.js'
import type { CollectedText, Range } from '../corpus/text-builder.js'
import {
  bytesOf,
  type Examples,
  examplesIn,
  maxBytesPerToken,
  overlapOf,
  passageBytesFor,
  rangesOf,
  sampleOf,
} from './examples.js'

export interface ValidationFacts extends Pick<DataManifest, 'heldOutBy'> {
  readonly validationFiles?: ValidationFiles
}

export interface ValidationSet extends ValidationFacts {
  /** Ascending parts of the corpus's own validation set if it has one, otherwise of its text. */
  readonly ranges: readonly Range[]
}

/** Validation files up to this size are kept whole, however small the training set is. */
const keptWholeBytes = 2 * 2 ** 20

/**
 * @param share of the corpus to hold out, above 0
 * @returns null if the corpus has too few different examples to be divided by their hashes
 */
export async function validationSetOf(
  corpus: Corpus,
  share: number,
  context: number,
): Promise<ValidationSet | null> {
  const passageBytes = passageBytesFor(context)
  const examples = await examplesIn(corpus, passageBytes)
  if (corpus.heldOut !== null) {
    const bytes = Math.max(keptWholeBytes, (corpus.text.length * share) / (1 - share))
    return ofOwnFiles(examples, await examplesIn(corpus.heldOut, passageBytes), bytes)
  }
  if (hasOnlyConversations(corpus)) {
    const { length } = examples.hashes
    const most = Math.min(maxShare * length, 2 * share * length + 3)
    const chosen = byHash(
      examples,
      share,
      { least: 1, most, sizeOf: () => 1 },
      `${share} of the conversations`,
    )
    if (chosen === null && length > 1)
      corpus.found.warn(
        'The dataset has too few different conversations to keep any out of training, so validation uses copies and will overrate the model. Add other conversations, or a validation file.',
      )
    return chosen
  }
  const wanted = share * corpus.text.length
  const limits: Limits = {
    // Validation needs at least one whole sequence.
    least: Math.min(wanted, Math.max(wanted / 4, maxBytesPerToken * (context + 1))),
    most: Math.min(maxShare * corpus.text.length, 2 * wanted),
    sizeOf: (index) => bytesOf(examples, index),
  }
  return byHash(examples, share, limits, `${share} of the passages of ${passageBytes} bytes`)
}

/** The largest share that is ever held out, so that something is left to train on. */
const maxShare = 0.75

const hasOnlyConversations = ({ documentStarts, conversationHashes }: CollectedText): boolean =>
  documentStarts.every((_, index) => conversationHashes?.[index] !== undefined)

function ofOwnFiles(train: Examples, own: Examples, bytes: number): ValidationSet {
  const sample = sampleOf(own, bytes)
  const overlap = overlapOf(train, own)
  const rule = contentName(new Uint8Array(Float64Array.from(own.hashes).sort().buffer))
  return {
    ranges: rangesOf(own, sample),
    validationFiles: { examples: own.hashes.length, kept: sample.length, overlap },
    ...(overlap === 0 && { heldOutBy: { rule } }),
  }
}

/** Bounds on the size of a validation set. In a small corpus, chance could leave either side empty. */
interface Limits {
  readonly least: number
  readonly most: number
  readonly sizeOf: (index: number) => number
}

/** Examples above the threshold that are considered, in case too few are below it. */
const spareExamples = 1_000

/** Holds out the examples whose hash is below `share`. To stay within the limits, it skips some or adds the next ones. */
function byHash(
  examples: Examples,
  share: number,
  { least, most, sizeOf }: Limits,
  rule: string,
): ValidationSet | null {
  const { hashes } = examples
  const candidates = hashes.keys().filter((index) => hashes[index] < share + spareExamples / hashes.length)
  const copies = Map.groupBy(candidates, (index) => hashes[index])
  const chosen: number[][] = []
  let [held, hasSkipped, isExtended] = [0, false, false]
  for (const [hash, indices] of [...copies].sort(([a], [b]) => a - b)) {
    if (hash >= share && held >= least) break
    const size = sum(indices.map(sizeOf))
    if (held + size > most) {
      hasSkipped ||= hash < share
      continue
    }
    chosen.push(indices)
    held += size
    isExtended = hash >= share
  }
  if (held < least) return null
  return {
    ranges: rangesOf(examples, chosen.flat()),
    ...(!hasSkipped && { heldOutBy: { rule, ...(isExtended && { isExtended }) } }),
  }
}
