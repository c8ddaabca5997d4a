// The arithmetic of a shared step, on one piece of the gradient at a time. Pieces travel in bfloat16.
import { sum } from '../../../base/statistics.js'
import type { Vector } from '../../../base/vectors.js'
import { bf16 } from '../bf16.js'
import { bytesFor } from '../blocks.js'
import type { Fragment } from '../fragments.js'
import { cosine } from '../sketch.js'
import { addScaled, subtract, sumOfSquares } from '../vector.js'
import { inTiles, tile } from '../workspace.js'

/** A piece of this machine's gradient, which is an array in the thread that runs the job. */
interface OwnPiece extends Fragment {
  readonly gradient: Vector
}

const valuesOf = ({ gradient, start, end }: OwnPiece) => (gradient as Float32Array).subarray(start, end)

/** A member's piece, with the norm and the weight of its whole gradient. */
export interface MemberPiece {
  /** Null for this machine's own. */
  readonly bytes: Uint8Array | null
  readonly norm: number
  readonly targets: number
}

/** A gradient is left out if it is this many times as long as the others, unless clipping would leave it alone. */
const maxNormRatio = 10
/** Rounding to bfloat16 lengthens a vector by less than this factor. */
const rounding = 1.01
/** Agreement is measured on at most this many values of a piece. */
const sampledValues = 4096

/**
 * The largest norm that is plausible in a step, and the places of the members within it. It follows from the lower
 * median, so that a faulty machine cannot raise it, and all members get the same. A few unusual rows can take an honest
 * gradient beyond it, so a member is excused unless that happens by far, or twice in a row.
 *
 * @param before their norms in the last step. A machine that is stuck sends the same gradient again.
 */
export function judgeNorms(
  members: readonly { readonly norm: number }[],
  before: readonly number[],
  clip: number,
) {
  const norms = members.map(({ norm }, i) =>
    Number.isNaN(norm) || (norm > 0 && norm === before[i]) ? Infinity : norm,
  )
  const limit = maxNormRatio * Math.max(clip, norms.toSorted((a, b) => a - b)[(norms.length - 1) >> 1])
  return {
    limit,
    plausible: [...members.keys()].filter((i) => norms[i] <= limit && Number.isFinite(members[i].norm)),
    excused: [...members.keys()].filter(
      (i) => norms[i] > limit && norms[i] <= maxNormRatio * limit && (before[i] ?? 0) <= limit,
    ),
  }
}

/** Whether values with this sum of squares are finite, and could be part of a vector with this norm. */
const fitsNorm = (squares: number, norm: number): boolean => Math.sqrt(squares) <= rounding * norm

export const encodePiece = (piece: OwnPiece): Uint8Array => bf16.encode(valuesOf(piece))

/** Replaces a piece by the mean that another member has sent, unless that is corrupt. Returns whether it did. */
export function takeMean({
  bytes,
  limit,
  ...piece
}: OwnPiece & { bytes: Uint8Array; limit: number }): boolean {
  const own = valuesOf(piece)
  let squares = 0
  inTiles(own.length, (from, to) => {
    squares = sumOfSquares(decoded(bytes, from, to), squares)
  })
  if (fitsNorm(squares, limit)) bf16.decode(bytes, own.length, own)
  return fitsNorm(squares, limit)
}

const decoded = (bytes: Uint8Array, from: number, to: number) =>
  bf16.decode(bytesFor(bf16, bytes, from, to), to - from, tile(1, to - from))

interface AverageRequest extends OwnPiece {
  readonly members: readonly MemberPiece[]
  /** The places of those whose norms are plausible. */
  readonly plausible: readonly number[]
  readonly measuresAgreement: boolean
}

/**
 * Replaces a piece by the members' mean, weighted by the number of predictions, which is what one machine would compute
 * from all the rows. Corrupt pieces are left out.
 */
export function averagePiece({ members, plausible, measuresAgreement, ...piece }: AverageRequest) {
  const own = valuesOf(piece)
  const bytes = new Uint8Array(bf16.encodedBytes(own.length))
  const samples = members.map(
    () => new Float32Array(measuresAgreement ? Math.min(sampledValues, own.length) : 0),
  )
  const stride = Math.floor(own.length / samples[0].length)
  /** Encodes the mean of these members, and returns those of them that turn out to be sound. */
  const average = (places: readonly number[]): number[] => {
    const total = Math.max(1, sum(places.map((i) => members[i].targets)))
    const squares = members.map(() => 0)
    inTiles(own.length, (from, to) => {
      const mean = tile(0, to - from).fill(0)
      for (const i of places) {
        const { bytes, targets } = members[i]
        const values = bytes === null ? tile(1, to - from) : decoded(bytes, from, to)
        if (bytes === null) values.set(own.subarray(from, to))
        squares[i] = sumOfSquares(values, squares[i])
        addScaled(mean, targets / total, values)
        for (let k = Math.ceil(from / stride); k < samples[i].length && k * stride < to; k++)
          samples[i][k] = targets * values[k * stride - from]
      }
      bf16.encode(mean, bytesFor(bf16, bytes, from, to))
    })
    return places.filter((i) => fitsNorm(squares[i], members[i].norm))
  }
  const places = [...members.keys()]
  const sound = average(plausible)
  if (sound.length < plausible.length) average(sound)
  bf16.decode(bytes, own.length, own)
  const corrupt = places.filter((i) => !sound.includes(i))
  return {
    bytes,
    corrupt,
    cosines: measuresAgreement && corrupt.length === 0 ? agreementAmong(samples) : null,
  }
}

/** The cosine similarity of each sample with the sum of the others. */
function agreementAmong(samples: readonly Float32Array[]): number[] {
  const total = new Float32Array(samples[0].length)
  for (const sample of samples) addScaled(total, 1, sample)
  return samples.map((sample) => {
    const others = subtract(total, sample)
    return cosine(sample, others) / Math.sqrt(sumOfSquares(sample) * sumOfSquares(others)) || 0
  })
}
