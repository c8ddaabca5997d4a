// The storage interface for the model that a worker trains without a leader, so that it can continue after a restart.
import type { TrainedApart } from '../core/apart/state.js'

export interface ApartRecords {
  /** Replaces the stored parameters and the record of the training that produced them. */
  keep(position: Float32Array, trained: TrainedApart): Promise<void>
  /** Returns the parameters that were stored last. */
  position(): Promise<Float32Array>
  /** Deletes the stored state, because the run now includes it. */
  forget(): Promise<void>
}
