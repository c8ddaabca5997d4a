// Checks whether the numbers in a payload allow it to be applied.
import type { CodecName } from '../../../base/codec-names.js'
import { inSlices } from '../../../base/slices.js'
import { bytesFor } from '../blocks.js'
import { codecOf } from '../codec.js'
import { Sketcher } from '../sketch.js'
import { firstNonFinite, sumOfSquares } from '../vector.js'
import { inTiles, tile } from '../workspace.js'
import type { JobHost } from './host.js'

/**
 * Relative tolerance for the norm. Summing in a different order or precision changes it by far less, and
 * different values would hardly ever match this closely.
 */
const normTolerance = 1e-3

interface CheckRequest {
  /** It has the size that its codec gives `length` values. */
  readonly payload: Uint8Array
  readonly length: number
  readonly codec: CodecName
  readonly density: number
  /** According to its manifest. */
  readonly norm: number
  /** Of all parameters, if a sketch is wanted. */
  readonly sketched?: number
}

export interface CheckedPayload {
  /** Why it is refused; null if it is valid. */
  readonly problem: string | null
  readonly sketch?: Float32Array | null
}

export async function checkPayload(request: CheckRequest, host: JobHost): Promise<CheckedPayload> {
  const { payload, length, norm, sketched } = request
  const codec = codecOf(request.codec, request.density)
  const sketcher = sketched === undefined ? undefined : new Sketcher(sketched)
  let [squares, problem] = [0, null as string | null]
  const checkTile = (from: number, to: number) => {
    const values = codec.decode(bytesFor(codec, payload, from, to), to - from, tile(0, to - from))
    squares = sumOfSquares(values, squares)
    // The sum becomes non-finite exactly when a value is not finite.
    const bad = problem === null && !Number.isFinite(squares) ? firstNonFinite(values) : -1
    if (bad >= 0)
      problem = `the pseudo-gradient is ${values[bad]} at parameter ${from + bad}, which is not a finite number`
    sketcher?.add(values)
  }
  try {
    await inSlices(host, length, (at, end) => inTiles(end - at, (from, to) => checkTile(at + from, at + to)))
  } catch (error) {
    return { problem: `its payload is not valid ${codec.name}: ${(error as Error).message}` }
  }
  const measured = Math.sqrt(squares)
  if (!(Math.abs(measured - norm) <= normTolerance * measured))
    problem ??= `the pseudo-gradient has norm ${measured.toPrecision(6)}, but its manifest says ${norm}`
  return { problem, sketch: sketcher?.sketch() }
}
