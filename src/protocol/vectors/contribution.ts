// Checks whether the numbers in a decoded pseudo-gradient allow it to be applied.
import type { Manifest } from '../core/messages.js'
import { firstNonFinite, sumOfSquares } from './vector.js'

/**
 * Relative tolerance for the norm. Summing in a different order or precision changes it by far less, and
 * different values would hardly ever match this closely.
 */
const normTolerance = 1e-3

/** A check that processes the values piece by piece, in order. */
export class ContributionCheck {
  #values = 0
  #squares = 0
  #bad: string | null = null

  add(values: Float32Array): void {
    const squares = sumOfSquares(values, this.#squares)
    this.#squares = squares
    // The sum becomes non-finite exactly when a value is not finite.
    const bad = this.#bad === null && !Number.isFinite(squares) ? firstNonFinite(values) : -1
    if (bad >= 0) this.#bad = `${values[bad]} at parameter ${this.#values + bad}`
    this.#values += values.length
  }

  /** Returns why the pseudo-gradient is refused, or null if its values and norm match the manifest. */
  problem({ norm }: Pick<Manifest, 'norm'>, values: number): string | null {
    if (this.#values !== values)
      return `the pseudo-gradient has ${this.#values} values, but ${values} were expected`
    if (this.#bad !== null) return `the pseudo-gradient is ${this.#bad}, which is not a finite number`
    const measured = Math.sqrt(this.#squares)
    if (!(Math.abs(measured - norm) <= normTolerance * measured))
      return `the pseudo-gradient has norm ${measured.toPrecision(6)}, but its manifest says ${norm}`
    return null
  }
}
