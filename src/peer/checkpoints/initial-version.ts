// Computes or loads a run's initial parameters locally, so that a peer that joins early need not download them.

import { ServiceThread } from '../../base/node/thread-calls.js'
import { optimizerIn } from '../../protocol/outer/optimizer.js'
import type { BulkContent, BulkName, FetchOptions } from '../../protocol/ports/mesh.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import type { InitialModelReader, InitialModelRequest } from './initial-model-worker.js'

/**
 * Reads the parameters of a trained model on this machine without blocking this thread.
 *
 * @throws like `initialParameters`
 */
export async function readInitialModel(model: InitialModelRequest): Promise<Float32Array> {
  const thread = new ServiceThread<InitialModelReader>(new URL('./initial-model-worker.js', import.meta.url))
  return thread.call('read', [model]).finally(() => thread.close())
}

/** A smaller model is downloaded sooner than it is computed. */
export const minPredictedParameters = 2 ** 14

export class InitialVersion {
  /** @param theta computes or loads the initial parameters, or returns null if they can only be downloaded */
  constructor(
    private readonly parameters: number,
    private readonly outer: RunConfig['outer'],
    private readonly theta: () => Promise<Float32Array | null>,
  ) {}

  /**
   * Returns a local prediction of the content to be downloaded. Chunks that match it are not transferred.
   *
   * @param fetchHeader downloads a snapshot's header, without which its first chunk would not match
   */
  async deltaBase(
    name: BulkName,
    fetchHeader?: () => Promise<Uint8Array | undefined>,
  ): Promise<Pick<FetchOptions, 'deltaBase'>> {
    if (this.parameters < minPredictedParameters || !('version' in name)) return {}
    // For a later snapshot, only zeros can be predicted: the buffer of delayed Nesterov is zero after every cycle.
    const theta = name.version === 0 ? await this.theta() : null
    if (name.kind === 'theta') return theta === null ? {} : { deltaBase: bytesUnder(theta) }
    const bytes = bytesUnder(theta ?? new Float32Array())
    const zeros = optimizerIn(this.outer).slots.length * bytes.length
    const header = (theta && (await fetchHeader?.())) ?? new Uint8Array()
    return { deltaBase: (length) => predictSnapshot(header, bytes, zeros, length) }
  }
}

/** Predicts an initial snapshot, which ends with theta followed by the optimizer's zeroed slots. */
function predictSnapshot(header: Uint8Array, theta: Uint8Array, zeros: number, bytes: number): BulkContent {
  const at = bytes - zeros - theta.length
  return {
    bytes,
    read: (start, end) => {
      const piece = new Uint8Array(end - start)
      piece.set(header.subarray(start, end))
      if (end > at) piece.set(theta.subarray(Math.max(0, start - at), end - at), Math.max(0, at - start))
      return piece
    },
  }
}
