// The jobs on whole vectors. Each passes over its vectors once, and its arguments are only data and vectors, so that it
// can run in whichever thread has those.
import { overSlices, type Vector, type WritableVector } from '../../../base/vectors.js'
import { compute, type Named } from '../elementwise.js'
import { averagePiece, encodePiece, takeMean } from './averaging.js'
import { addDeltas, nextBroadcast } from './broadcasting.js'
import { checkPayload } from './checking.js'
import { encode } from './encoding.js'
import type { JobHost } from './host.js'

interface Computation {
  readonly formulas: string
  readonly inputs: Named<Vector | number>
  readonly outputs: Named<WritableVector>
}

export const jobs = {
  compute: ({ formulas, inputs, outputs }: Computation, host: JobHost) =>
    overSlices(host, inputs, outputs, (values, results) => compute(formulas, values, results)),
  ...{ encode, checkPayload, nextBroadcast, addDeltas, encodePiece, averagePiece, takeMean },
}

export type Jobs = typeof jobs
