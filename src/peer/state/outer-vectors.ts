// The vectors of the outer state, in memory or in files. A step brings each tile of them into the cache once: there it
// decodes, computes and hashes.
import type { Hash } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { isLarge } from '../../protocol/outer/memory.js'
import type { Rule } from '../../protocol/outer/rule.js'
import { Checksum } from '../../protocol/vectors/checksum.js'
import { compute, type Named } from '../../protocol/vectors/elementwise.js'
import { type Fragment, lengthOf, wholeVector } from '../../protocol/vectors/fragments.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import { inTiles, tile } from '../../protocol/vectors/workspace.js'
import type { VectorFiles } from '../store/vector-files.js'

/** The index of a vector. */
export type VectorIndex = number

/** Vectors by their places. What was never written is 0. */
export type VectorStore = Pick<VectorFiles, 'length' | 'read' | 'write'>

/** Its places are reused, because allocating memory costs more than a step. */
export class VectorsInMemory implements VectorStore {
  readonly #vectors: Float32Array[] = []

  constructor(readonly length: number) {}

  write(place: VectorIndex, values: Float32Array, at = 0): void {
    this.#vectors[place] ??= new Float32Array(this.length)
    this.#vectors[place].set(values, at)
  }

  read(place: VectorIndex, values: Float32Array, at = 0): void {
    const vector: Float32Array | undefined = this.#vectors[place]
    if (vector === undefined) values.fill(0)
    else values.set(vector.subarray(at, at + values.length))
  }
}

/** Fills the workspace's tile with this index from a vector, starting at its element `at`. */
export function load(store: VectorStore, place: VectorIndex, index: number, at: number, length: number) {
  const values = tile(index, length)
  store.read(place, values, at)
  return values
}

/** As `digestState` in protocol/outer/snapshot.ts, for a vector that arrives in tiles. */
function digester(
  name: string,
  length: number,
): { add(values: Float32Array): unknown; readonly value: Hash } {
  if (name !== 'theta' && isLarge(length)) return new Checksum()
  const hasher = new ContentHasher(length * Float32Array.BYTES_PER_ELEMENT)
  return {
    add: (values) => hasher.update(bytesUnder(values)),
    get value() {
      return hasher.name()
    },
  }
}

/** @param name theta, or that of a slot */
export function digestAt(store: VectorStore, place: VectorIndex, name: string): Hash {
  const digest = digester(name, store.length)
  inTiles(store.length, (from, to) => digest.add(load(store, place, 0, from, to - from)))
  return digest.value
}

/** Copies a vector, with zeros in the given fragment. */
export function copyOutside(
  store: VectorStore,
  from: VectorIndex,
  to: VectorIndex,
  { start, end }: Fragment,
): void {
  inTiles(store.length, (at, next) => {
    const values = load(store, from, 0, at, next - at)
    store.write(to, values.fill(0, Math.max(0, start - at), Math.max(0, end - at)), at)
  })
}

export interface StepVectors {
  /** The places of the vectors, by their names in the rule. */
  readonly read: Named<VectorIndex>
  readonly written: Named<VectorIndex>
  /** Returns the pseudo-gradient from the element `at` on, in tile 0. It may use other tiles meanwhile. */
  g(at: number, length: number): Float32Array
}

/**
 * Applies a rule to a fragment of the vectors.
 *
 * @returns whether all results are finite, and their digests if the fragment is everything
 */
export function applyRule(
  store: VectorStore,
  { formulas, reads, writes }: Rule,
  scalars: Named<number>,
  { read, written, g }: StepVectors,
  fragment = wholeVector(store),
): { readonly areFinite: boolean; readonly digests: Named<Hash> } {
  const names = [...new Set(['g', ...reads, ...writes])]
  const digesters =
    lengthOf(fragment) === store.length ? writes.map((name) => digester(name, store.length)) : []
  let areFinite = true
  inTiles(lengthOf(fragment), (from, to) => {
    const [at, length] = [fragment.start + from, to - from]
    const inputs: Record<string, Float32Array | number> = { ...scalars, g: g(at, length) }
    for (const name of reads)
      if (name !== 'g') inputs[name] = load(store, read[name], names.indexOf(name), at, length)
    const outputs = Object.fromEntries(writes.map((name) => [name, tile(names.indexOf(name), length)]))
    areFinite = compute(formulas, inputs, outputs) && areFinite
    for (const [i, name] of writes.entries()) {
      digesters[i]?.add(outputs[name])
      store.write(written[name], outputs[name], at)
    }
  })
  return { areFinite, digests: Object.fromEntries(digesters.map(({ value }, i) => [writes[i], value])) }
}
