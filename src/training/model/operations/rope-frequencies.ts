// The frequencies of rotary position embeddings.

/** How Llama 3 slows down slow rotations, for texts longer than those it was first trained on. */
export interface RopeScaling {
  readonly factor: number
  /**
   * Rotations within the earlier context above which one is left unchanged, and below which it is slowed by
   * the full factor.
   */
  readonly highFrequency: number
  readonly lowFrequency: number
  readonly earlierContext: number
}

export interface Rope {
  readonly headSize: number
  readonly theta: number
  readonly scaling: RopeScaling | null
  /** Divisors of the frequencies: one for each, or one for all. */
  readonly factors?: readonly number[]
  /** The factor of cosines and sines. */
  readonly amplitude?: number
}

export const frequenciesOf = ({ headSize, theta, scaling, factors = [1] }: Rope): number[] =>
  Array.from(
    { length: headSize / 2 },
    (_, i) => scaledFrequency(theta ** ((-2 * i) / headSize), scaling) / factors[i % factors.length],
  )

/** Llama 3 slows down slow rotations by a factor, keeps fast ones, and interpolates between them. */
function scaledFrequency(frequency: number, scaling: RopeScaling | null): number {
  if (scaling === null) return frequency
  const { factor, lowFrequency, highFrequency, earlierContext } = scaling
  const turns = (earlierContext * frequency) / (2 * Math.PI)
  const kept = Math.min(1, Math.max(0, (turns - lowFrequency) / (highFrequency - lowFrequency)))
  return (1 - kept) * (frequency / factor) + kept * frequency
}
