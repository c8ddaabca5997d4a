// The fragments of a run: the part of the parameters that a contribution covers if it does not cover all.

/** A range of the flat parameter vector: [start, end). */
export interface Fragment {
  readonly start: number
  readonly end: number
}

/**
 * Fragments start at multiples of this, so that kernels can process them in whole SIMD vectors. Codecs start
 * a new block with each fragment.
 */
const unit = 4

/** The largest number of fragments that leaves none of them empty. */
export const maxFragments = (parameters: number): number => Math.ceil(parameters / unit)

/**
 * Divides the parameters into fragments of nearly equal size, so that no contribution is larger than the
 * others. The flat vector holds the matrices layer by layer, so each fragment covers consecutive layers. Only
 * the small vectors of all layers come together at the end.
 *
 * @param count total number of fragments, at most mostFragments
 * @param index in [0, count)
 */
export function fragmentAt(parameters: number, count: number, index: number): Fragment {
  const units = maxFragments(parameters)
  if (!(index >= 0 && index < count && count <= units))
    throw new Error(
      `there is no fragment ${index} when ${parameters} parameters are divided into ${count} fragments`,
    )
  const border = (at: number) => Math.min(parameters, Math.floor((units * at) / count) * unit)
  return { start: border(index), end: border(index + 1) }
}

export const lengthOf = ({ start, end }: Fragment): number => end - start

/** All parameters as a single fragment. */
export const wholeVector = ({ length }: { readonly length: number }): Fragment => ({ start: 0, end: length })
