// Flat buffers for a model's parameters, moments and gradient, in WebAssembly memory. Kernels process
// long ranges of them, and programs read and write single tensors in them, without copies.
import { LANES, PAGE_BYTES } from '../../../base/assembler.js'
import { sum } from '../../../base/statistics.js'
import { UserError } from '../../../base/user-error.js'
import type { Layout, PlacedTensor } from '../../../protocol/vectors/layout.js'
import { type FlatKernels, flatKernels } from './flat-kernels.js'

const FLOAT = Float32Array.BYTES_PER_ELEMENT

/** The limit of 32-bit addresses, less some room for padding. */
const MAX_BYTES = 2 ** 32 - 1024

/** Consecutive parameters: where they begin in the layout, and their number. */
type Range = Pick<PlacedTensor, 'offset' | 'size'>

/** The same floats of every buffer, in one memory. */
export interface Stretch {
  readonly kernels: FlatKernels
  /** The byte offset in each buffer. */
  readonly pointers: readonly number[]
  /** In floats, including padding. */
  readonly length: number
}

/** Consecutive parameters that have the same update. */
export interface Section extends Range, Stretch {
  /** Its values in each buffer. */
  readonly views: readonly Float32Array[]
}

/** Each section is padded with zeros to whole SIMD vectors, so no vector belongs to two. The zeros stay zero. */
export class FlatBuffers {
  /** The buffers' part in each WebAssembly memory. A large model needs several, split at tensor boundaries. */
  readonly parts: Stretch[] = []
  readonly sections: Section[] = []

  /**
   * @param cuts offsets at which a section begins, besides the one where weight decay ends
   * @param maxBytes of one memory; a parameter so that tests can use small ones
   * @throws UserError if a single tensor does not fit into a memory
   */
  constructor(
    private readonly layout: Layout,
    count: number,
    cuts: readonly number[] = [],
    maxBytes = MAX_BYTES,
  ) {
    const borders = bordersOf(layout, Math.floor(maxBytes / FLOAT / count))
    for (const { offset, size } of rangesBetween(borders)) {
      const inside = [...cuts, layout.decayed].filter((cut) => cut > offset && cut < offset + size)
      this.#addPart(rangesBetween([offset, ...inside, offset + size]), count)
    }
  }

  #addPart(ranges: readonly Range[], count: number): void {
    const length = sum(ranges.map(({ size }) => padded(size)))
    const pages = Math.ceil((count * length * FLOAT) / PAGE_BYTES)
    const memory = new WebAssembly.Memory({ initial: pages, maximum: pages })
    const kernels = flatKernels(memory)
    const pointersAt = (start: number) =>
      Array.from({ length: count }, (_, i) => (i * length + start) * FLOAT)
    this.parts.push({ kernels, pointers: pointersAt(0), length })
    let start = 0
    for (const range of ranges) {
      const pointers = pointersAt(start)
      const views = pointers.map((pointer) => new Float32Array(memory.buffer, pointer, range.size))
      this.sections.push({ ...range, kernels, pointers, length: padded(range.size), views })
      start += padded(range.size)
    }
  }

  /** The part of a buffer that holds a tensor. */
  view(buffer: number, { offset, size }: Range): Float32Array {
    const section = this.sections.findLast((one) => one.offset <= offset)!
    const from = offset - section.offset
    return section.views[buffer].subarray(from, from + size)
  }

  /** Copies values into a buffer, starting at its element `at`. */
  write(buffer: number, values: Float32Array, at = 0): void {
    for (const range of this.#rangesIn(at, at + values.length))
      this.view(buffer, range).set(values.subarray(range.offset - at, range.offset - at + range.size))
  }

  /** Values of a buffer, all by default: a view of the memory, or a copy if they are not side by side in it. */
  read(buffer: number, from = 0, to = this.layout.size): Float32Array {
    const views = this.#rangesIn(from, to).map((range) => this.view(buffer, range))
    const [{ buffer: memory, byteOffset }] = views
    const last = views[views.length - 1]
    if (last.buffer === memory && last.byteOffset + last.byteLength === byteOffset + (to - from) * FLOAT)
      return new Float32Array(memory, byteOffset, to - from)
    const values = new Float32Array(to - from)
    let at = 0
    for (const view of views) {
      values.set(view, at)
      at += view.length
    }
    return values
  }

  /** [from, to), divided where sections begin. */
  #rangesIn(from: number, to: number): Range[] {
    const inside = this.sections.map(({ offset }) => offset).filter((cut) => cut > from && cut < to)
    return rangesBetween([from, ...inside, to])
  }
}

/** The offsets at which memories begin and end. @param capacity parameters per memory */
function bordersOf({ tensors, size: all }: Layout, capacity: number): number[] {
  const borders = [0]
  for (const { name, offset, size } of tensors) {
    if (size > capacity)
      throw new UserError(
        'engine',
        `the engine onnx-cpu trains tensors of at most ${capacity} values, but ${name} has ${size}`,
        'use another engine with --engine, or choose a smaller run.model',
      )
    if (offset + size - borders[borders.length - 1] > capacity) borders.push(offset)
  }
  return [...borders, all]
}

function rangesBetween(offsets: readonly number[]): Range[] {
  const bounds = [...new Set(offsets)].sort((a, b) => a - b)
  return bounds.slice(1).map((end, i) => ({ offset: bounds[i], size: end - bounds[i] }))
}

const padded = (count: number): number => Math.ceil(count / LANES) * LANES
