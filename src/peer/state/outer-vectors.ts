// Vectors of the outer state, side by side in WebAssembly memory. Kernels process them in a single pass, both
// threads can access them, and their places are reused because allocating memory costs more than the step.
import type { Hash } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { sliceValues } from '../../base/slices.js'
import type { Rule } from '../../protocol/outer/rule.js'
import type { Fragment } from '../../protocol/vectors/fragments.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import { type Kernel, type KernelCompiler, LANES } from './outer-kernels.js'

const floatBytes = Float32Array.BYTES_PER_ELEMENT
const pageBytes = 65536

/** Floats per part. A WebAssembly memory is limited to 4 GiB, so long vectors are split across several. */
const usualPartLength = 2 ** 25

/** The index of a vector. */
export type VectorIndex = number

/** Makes the values of a vector in [from, to). */
export type Slices = (from: number, to: number) => Float32Array

/** The vectors of a step, by their names in its rule. */
export interface StepVectors {
  readonly read: Readonly<Record<string, VectorIndex>>
  readonly written: Readonly<Record<string, VectorIndex>>
  /** The pseudo-gradient, unless it is in its place already. */
  readonly g?: Slices
}

/** The vectors of an outer state, and the operations on them. */
export type Vectors = Pick<
  OuterVectors,
  'length' | 'places' | 'write' | 'read' | 'digest' | 'copy' | 'clear' | 'applyRule'
>

export class OuterVectors {
  readonly #parts: readonly Part[]
  /** Vectors that no kernel uses, in ordinary memory. There may be any number of them. */
  readonly #others = new Map<VectorIndex, Float32Array>()

  /**
   * @param length floats in a vector
   * @param places number of vectors that kernels use; those never written take up no memory
   * @param partLength a parameter so that tests can use small parts
   */
  constructor(
    readonly length: number,
    readonly places: number,
    compile: KernelCompiler,
    partLength = usualPartLength,
  ) {
    const count = Math.ceil(length / partLength)
    this.#parts = Array.from({ length: count }, (_, i) => {
      return new Part(Math.min(partLength, length - i * partLength), places, compile)
    })
  }

  /** Views of a vector's memory, part by part. */
  views(place: VectorIndex): Float32Array[] {
    if (place < this.places) return this.#parts.map((part) => part.view(place))
    const values = this.#others.get(place) ?? new Float32Array(this.length)
    this.#others.set(place, values)
    let start = 0
    return this.#parts.map(({ length }) => {
      start += length
      return values.subarray(start - length, start)
    })
  }

  /** Copies values into a vector, starting at its element `at`. */
  write(place: VectorIndex, values: Float32Array, at = 0): void {
    let start = 0
    for (const view of this.views(place)) {
      const from = Math.max(at, start)
      const to = Math.min(at + values.length, start + view.length)
      if (from < to) view.set(values.subarray(from - at, to - at), from - start)
      start += view.length
    }
  }

  /** Fills `values` from a vector, starting at its element `at`. */
  read<Buffer extends ArrayBufferLike = ArrayBuffer>(
    place: VectorIndex,
    values: Float32Array<Buffer>,
    at = 0,
  ): Float32Array<Buffer> {
    let start = 0
    for (const view of this.views(place)) {
      const from = Math.max(at, start)
      const to = Math.min(at + values.length, start + view.length)
      if (from < to) values.set(view.subarray(from - start, to - start), from - at)
      start += view.length
    }
    return values
  }

  /** Like digestVector in src/protocol/vectors/digest.ts, but without copying, since fp32 is sent in memory order. */
  digest(place: VectorIndex): Hash {
    const hasher = new ContentHasher(this.length * floatBytes)
    for (const view of this.views(place)) hasher.update(bytesUnder(view))
    return hasher.name()
  }

  /** Copies one vector to another place. */
  copy(from: VectorIndex, to: VectorIndex): void {
    const source = this.views(from)
    for (const [i, view] of this.views(to).entries()) view.set(source[i])
  }

  /** Sets a range of a vector to zeros. */
  clear(place: VectorIndex, { start, end }: Fragment): void {
    let first = 0
    for (const view of this.views(place)) {
      view.fill(0, Math.max(0, start - first), Math.max(0, end - first))
      first += view.length
    }
  }

  /**
   * Applies a rule to a range of the vectors in these places, leaving the rest unchanged.
   *
   * @param stretch starts at a multiple of LANES, and ends at one or at the end of the vectors; the default
   * is everything
   * @returns whether all results are finite
   */
  applyRule(
    rule: Rule,
    scalars: Readonly<Record<string, number>>,
    places: StepVectors,
    stretch: Fragment = { start: 0, end: this.length },
  ): boolean {
    const { g, read } = places
    for (let from = stretch.start; g !== undefined && from < stretch.end; from += sliceValues)
      this.write(read.g, g(from, Math.min(from + sliceValues, stretch.end)), from)
    let first = 0
    const finite = this.#parts.map((part) => {
      const from = Math.max(0, stretch.start - first)
      const to = Math.min(part.length, stretch.end - first)
      first += part.length
      return from >= to || part.applyRule(rule, scalars, places, from, to)
    })
    return finite.every((part) => part)
  }
}

class Part {
  /** Floats that kernels process. Those after `length` belong to no parameter. */
  readonly #padded: number
  readonly #memory: WebAssembly.Memory
  readonly #kernels = new Map<Rule, Kernel>()

  constructor(
    readonly length: number,
    places: number,
    private readonly compile: KernelCompiler,
  ) {
    this.#padded = Math.ceil(length / LANES) * LANES
    const pages = Math.ceil((places * this.#padded * floatBytes) / pageBytes)
    const limits = { initial: pages, maximum: pages, shared: true }
    this.#memory = new WebAssembly.Memory(limits)
  }

  view(place: VectorIndex): Float32Array {
    return new Float32Array(this.#memory.buffer, this.#pointer(place), this.length)
  }

  applyRule(
    rule: Rule,
    scalars: Readonly<Record<string, number>>,
    { read, written }: StepVectors,
    from: number,
    to: number,
  ): boolean {
    const places = [...rule.reads.map((name) => read[name]), ...rule.writes.map((name) => written[name])]
    const values = rule.scalars.map((name) => scalars[name])
    if ([...places, ...values].includes(undefined as never))
      throw new Error('the formulas use a name that has no value')
    const pointers = places.map((place) => this.#pointer(place) + from * floatBytes)
    return this.#kernelOf(rule)(...pointers, Math.ceil((to - from) / LANES) * LANES, ...values) === 0
  }

  #kernelOf(rule: Rule): Kernel {
    const imports = { host: { memory: this.#memory } }
    const kernel =
      this.#kernels.get(rule) ??
      (new WebAssembly.Instance(this.compile(rule), imports).exports.step as Kernel)
    this.#kernels.set(rule, kernel)
    return kernel
  }

  #pointer(place: VectorIndex): number {
    return place * this.#padded * floatBytes
  }
}
