// Reproducible random numbers: every draw depends only on the seed and the number of earlier draws.
import { uniform } from './random.js'

export class Dice {
  #draws = 0

  /** @param purpose distinguishes independent sequences with the same seed */
  constructor(
    private readonly seed: number,
    private readonly purpose: number,
  ) {}

  /** In [0, 1). */
  readonly roll = (): number => uniform(this.seed, this.purpose, this.#draws++)

  chance(probability: number): boolean {
    return this.roll() < probability
  }

  between(least: number, most: number): number {
    return least + (most - least) * this.roll()
  }

  /** A whole number between two limits, inclusive. */
  whole(least: number, most: number): number {
    return least + Math.floor((most - least + 1) * this.roll())
  }

  pick<Item>(items: readonly [Item, ...Item[]]): Item
  pick<Item>(items: readonly Item[]): Item | undefined
  pick<Item>(items: readonly Item[]): Item | undefined {
    return items[Math.floor(items.length * this.roll())]
  }
}
