// Starts the benchmarks with which the leader measures a machine that takes no rounds.

import type { PeerId } from '../../../base/ids.js'
import type { BatchShare } from '../../inner/round-plan.js'
import { smallestBatch } from '../../recipe/global-batch.js'
import type { BenchmarkKind } from '../messages.js'
import type { PeerSetup } from '../state.js'
import { emit, type StepContext } from '../step-context.js'
import { payloadBytes } from './compressing.js'

/** Steps are timed on the smallest share of a batch, so that they are short even on a very slow machine. */
export const benchmarkBatch = ({ splitting }: PeerSetup): BatchShare | undefined =>
  splitting && smallestBatch(splitting)

/**
 * Times a download, or a few steps if the worker is idle.
 *
 * @param peer the other end of the link
 */
export function startBenchmark(ctx: StepContext, peer: PeerId, of: BenchmarkKind): void {
  const { setup, worker, paused, leaving, finishing } = ctx.state
  if (leaving || finishing !== null) return
  if (of === 'link') {
    const { codec } = setup.run.compression
    const bytes = payloadBytes(ctx, { codec: codec === 'auto' ? 'int4' : codec })
    emit(ctx, { type: 'time-download', from: peer, bytes })
  } else if (!paused && worker.now.phase === 'idle' && worker.apart?.phase !== 'training')
    emit(ctx, { type: 'time-steps', parameters: setup.parameters, batch: benchmarkBatch(setup) })
}
