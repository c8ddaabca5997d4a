// A sketch: the same few thousand values of every pseudo-gradient, scaled to length 1. The product of two sketches
// estimates the cosine between their vectors, at a cost that does not grow with the model.
import { hash32 } from '../../base/random.js'
import { norm } from './vector.js'

const maxValues = 2 ** 14

/** The standard deviation of the cosine between the sketches of unrelated vectors of this length. */
export const chanceCosine = (length: number): number => 1 / Math.sqrt(Math.min(length, maxValues))

/** Sketches a vector that arrives in order, piece by piece. */
export class Sketcher {
  readonly #values: Float32Array
  #taken = 0
  #passed = 0

  constructor(
    private readonly length: number,
    most = maxValues,
  ) {
    this.#values = new Float32Array(Math.min(length, most))
  }

  add(piece: Float32Array): void {
    for (; this.#taken < this.#values.length; this.#taken++) {
      const at = this.#place(this.#taken) - this.#passed
      if (at >= piece.length) break
      this.#values[this.#taken] = piece[at]
    }
    this.#passed += piece.length
  }

  /** Null if all its values are zero. */
  sketch(): Float32Array | null {
    const length = norm(this.#values)
    return length > 0 ? this.#values.map((value) => value / length) : null
  }

  /** The sign of each value, as a character. */
  signs(): string {
    return Array.from(this.#values, (value) => '-0+'[Math.sign(value) + 1]).join('')
  }

  /** One from each stretch. With a fixed stride, they might all lie in one column of a matrix. */
  #place(index: number): number {
    const stretch = this.length / this.#values.length
    const [start, end] = [Math.floor(index * stretch), Math.floor((index + 1) * stretch)]
    return start + (offsets[index] % (end - start))
  }
}

const offsets = Uint32Array.from({ length: maxValues }, (_, index) => hash32(index))

export function cosine(a: Float32Array, b: Float32Array): number {
  let sum = 0
  for (let i = 0; i < a.length; i++) sum += a[i] * b[i]
  return sum
}

/** The number of values whose signs show the team head that a member has moved like itself. */
export const signedValues = 512

/** Whether nine in ten signs agree, as they do from a cosine of 0.95 on. Zeros on both sides say nothing. */
export function haveSameSigns(a = '', b = ''): boolean {
  const moved = [...Array(signedValues).keys()].filter((i) => a[i] !== '0' || b[i] !== '0')
  const same = moved.filter((i) => a[i] !== undefined && a[i] === b[i])
  return moved.length >= signedValues / 4 && same.length >= 0.9 * moved.length
}
