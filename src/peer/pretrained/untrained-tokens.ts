// Finds the tokens that a model cannot write. Pretraining pushes the output rows of all tokens that never occur the same
// way, so they end up almost equal, and no hidden state can favour one of them over the others.
import { median } from '../../base/statistics.js'
import type { LazyTensor } from '../../protocol/vectors/layout.js'

/** Reserved tokens have neighbouring ids, so the rest of a large matrix need not be read. */
const nearby = 128

/** The matrix with a row for each token that gives the logits; undefined if it has an unusual name. */
export const headAmong = (tensors: readonly LazyTensor[]): LazyTensor | undefined =>
  [/\b(lm_head|embed_out)\.weight$/, /\b(embed_tokens|wte|word_embeddings|embeddings)\.weight$/]
    .map((pattern) => tensors.find(({ name, shape }) => pattern.test(name) && shape.length === 2))
    .find((tensor) => tensor !== undefined)

/** How far a token's row is from the closest other one, where 1 is usual between ordinary tokens. */
export async function distinctness(head: LazyTensor, token: number): Promise<number> {
  const ordinary = await rowsAround(head, head.shape[0] >> 1)
  const usual = median(ordinary.slice(1).map((row, i) => distance(row, ordinary[i])))
  const others = await rowsAround(head, token)
  const [own] = others.splice(Math.min(token, nearby), 1)
  return own === undefined ? 0 : Math.min(...others.map((row) => distance(own, row))) / usual
}

async function rowsAround(
  { shape: [rows, width], read }: LazyTensor,
  token: number,
): Promise<Float32Array[]> {
  const [from, to] = [Math.max(0, token - nearby), token + nearby].map((row) => Math.min(rows, row))
  const values = await read(from * width, to * width)
  return Array.from({ length: to - from }, (_, row) => values.subarray(row * width, (row + 1) * width))
}

const distance = (one: Float32Array, other: Float32Array): number =>
  Math.sqrt(one.reduce((sum, value, i) => sum + (value - other[i]) ** 2, 0))
