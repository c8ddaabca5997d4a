// Vectors of a large outer state, kept in files. A step brings them into memory piece by piece.
import type { Hash } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import type { Rule } from '../../protocol/outer/rule.js'
import type { Fragment } from '../../protocol/vectors/fragments.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import type { VectorFiles } from '../store/vector-files.js'
import type { KernelCompiler } from './outer-kernels.js'
import { OuterVectors, type StepVectors, type VectorIndex, type Vectors } from './outer-vectors.js'

/** Floats per piece: whole blocks of every codec. */
const usualPieceLength = 2 ** 20
/** The most vectors that a rule reads and writes. */
const workPlaces = 16

export class FileVectors implements Vectors {
  /** Holds the pieces that kernels are working on. */
  readonly #work: OuterVectors

  /**
   * @param places number of vectors that kernels use
   * @param pieceLength a parameter so that tests can use small pieces
   */
  constructor(
    private readonly file: VectorFiles,
    readonly places: number,
    compile: KernelCompiler,
    private readonly pieceLength = usualPieceLength,
  ) {
    this.#work = new OuterVectors(pieceLength, workPlaces, compile, pieceLength)
  }

  get length(): number {
    return this.file.length
  }

  write(place: VectorIndex, values: Float32Array, at = 0): void {
    this.file.write(place, values, at)
  }

  read<Buffer extends ArrayBufferLike = ArrayBuffer>(
    place: VectorIndex,
    values: Float32Array<Buffer>,
    at = 0,
  ): Float32Array<Buffer> {
    this.file.read(place, values, at)
    return values
  }

  digest(place: VectorIndex): Hash {
    const hasher = new ContentHasher(this.length * Float32Array.BYTES_PER_ELEMENT)
    for (const { start, end } of this.#pieces()) hasher.update(bytesUnder(this.#load(place, 0, start, end)))
    return hasher.name()
  }

  copy(from: VectorIndex, to: VectorIndex): void {
    for (const { start, end } of this.#pieces()) this.file.write(to, this.#load(from, 0, start, end), start)
  }

  clear(place: VectorIndex, stretch: Fragment): void {
    const zeros = this.#work.views(0)[0].fill(0)
    for (const { start, end } of this.#pieces(stretch))
      this.file.write(place, zeros.subarray(0, end - start), start)
  }

  applyRule(
    rule: Rule,
    scalars: Readonly<Record<string, number>>,
    { read, written, g }: StepVectors,
    stretch?: Fragment,
  ): boolean {
    const at = (names: readonly string[], first: VectorIndex) =>
      Object.fromEntries(names.map((name, i) => [name, first + i]))
    const places = { read: at(rule.reads, 0), written: at(rule.writes, rule.reads.length) }
    let areFinite = true
    for (const { start, end } of this.#pieces(stretch)) {
      for (const name of rule.reads) {
        if (name === 'g' && g !== undefined) this.#room(places.read.g, end - start).set(g(start, end))
        else this.#load(read[name], places.read[name], start, end)
      }
      areFinite = this.#work.applyRule(rule, scalars, places, { start: 0, end: end - start }) && areFinite
      for (const name of rule.writes) {
        const [made] = this.#work.views(places.written[name])
        this.file.write(written[name], made.subarray(0, end - start), start)
      }
    }
    return areFinite
  }

  /** Reads a piece into working memory. */
  #load(place: VectorIndex, to: VectorIndex, start: number, end: number): Float32Array {
    return this.read(place, this.#room(to, end - start), start)
  }

  /** Working memory for a piece. The rest of its place is set to 0. */
  #room(place: VectorIndex, length: number): Float32Array {
    return this.#work.views(place)[0].fill(0, length).subarray(0, length)
  }

  *#pieces({ start: first, end: last }: Fragment = { start: 0, end: this.length }): Generator<Fragment> {
    for (let start = first; start < last; start += this.pieceLength)
      yield { start, end: Math.min(start + this.pieceLength, last) }
  }
}
