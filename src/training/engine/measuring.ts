// Measures a model on held-out batches or on given texts, with any engine.
import { sum } from '../../base/statistics.js'
import { asStart, type TokenArray } from '../../base/tokens.js'
import type { Batches } from '../../protocol/inner/batches.js'
import { packIntoRows, sequencesIn, tokensOfSequence } from '../../protocol/inner/conversations.js'
import { scoreAnswers, type WrongAnswer } from '../../protocol/inner/exact-match.js'
import { packedRow, paddedRow } from '../../protocol/inner/packed-row.js'
import type { Evaluation } from '../../protocol/ports/trainer.js'
import type { MixedSource } from '../../protocol/swarmfile/genesis.js'
import type { Architecture, RowShape } from '../model/architecture.js'
import type { Measures } from './engine.js'
import { meansWith, predictedOf } from './memory/micro-batches.js'

type Evaluate = (tokens: Int32Array) => Promise<Measures>

/** Means over all predictions in the held-out batches. @param onShare receives the progress, from 0 to 1 */
export async function measure(
  held: Batches,
  shape: RowShape,
  onShare: (done: number) => void,
  evaluate: Evaluate,
): Promise<Evaluation> {
  const bySource = new Map<MixedSource | undefined, { means: Measures; predicted: number }>()
  const answers = { count: 0, wrong: [] as WrongAnswer[] }
  for (let batch = 0; batch < held.count; batch++) {
    const tokens = held.at(batch)
    const own = predictedOf(tokens, shape)
    const measured = await evaluate(tokens)
    const sums = bySource.getOrInsert(held.sourceAt?.(batch), { means: { loss: 0 }, predicted: 0 })
    sums.predicted += own
    sums.means = meansWith(sums.means, measured, sums.predicted === 0 ? 0 : own / sums.predicted)
    const judged = scoreAnswers(held.conversationsAt?.(batch).flat() ?? [], measured.likeliest ?? [])
    answers.count += judged.count
    answers.wrong.push(...judged.wrong)
    onShare((batch + 1) / held.count)
  }
  const tokens = sum([...bySource.values()].map(({ predicted }) => predicted))
  const sources = [...bySource].flatMap(([source, { means }]) => (source ? { ...source, ...means } : []))
  if (sources.length === 0)
    return { loss: 0, ...bySource.get(undefined)?.means, tokens, ...(answers.count > 0 && { answers }) }
  return {
    loss: sum(sources.map(({ share, loss }) => share * loss)) / sum(sources.map(({ share }) => share)),
    tokens,
    sources: Object.fromEntries(sources.map(({ name, loss }) => [name, loss])),
  }
}

/**
 * The likeliest token at each target of each text, as far as a row can hold that text. A prompt that would leave no room
 * for a target, such as one with a template's long instructions, is cut to its last half a row.
 */
export async function likeliestIn(
  texts: readonly TokenArray[],
  { packed, predictions }: Architecture,
  context: number,
  evaluate: Evaluate,
): Promise<number[][]> {
  const room = Math.min(context, packed?.slots ?? context)
  const tokens = Int32Array.from(
    texts.flatMap((text) => {
      const answer = text.findIndex((token) => token >= 0)
      const first = answer > room ? answer - Math.ceil(room / 2) : 0
      return [asStart(text[first]), ...text.subarray(first + 1, answer + predictions)]
    }),
  )
  const sequences = [...sequencesIn(tokens, room)]
  const found = new Map(sequences.map((one): [typeof one, number[]] => [one, []]))
  for (const row of packIntoRows(
    tokens,
    sequences.filter(({ targets }) => targets > 0),
    packed,
  )) {
    const own = row.map((one) => tokensOfSequence(tokens, one))
    const measured = await evaluate(
      packed === undefined ? paddedRow(own[0], context) : packedRow(own, packed),
    )
    const likeliest = [...(measured.likeliest ?? [])]
    for (const one of row) found.set(one, likeliest.splice(0, one.targets))
  }
  return [...found.values()]
}
