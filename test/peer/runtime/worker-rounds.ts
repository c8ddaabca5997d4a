// Tools for testing rounds: an assignment, a trainer that follows instructions, and a restartable worker.

import { assignmentId, hash } from '../../../src/base/ids.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { encodeGradient } from '../../../src/peer/runtime/coding.js'
import { type RoundParts, type RoundRules, Rounds } from '../../../src/peer/runtime/rounds.js'
import { UsageMeter } from '../../../src/peer/runtime/usage.js'
import { loadWorkerRecord } from '../../../src/peer/store/worker-record.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import type { WorkerRecords } from '../../../src/protocol/inner/worker-record.js'
import type { RoundResult, Trainer } from '../../../src/protocol/ports/trainer.js'
import { alice, Events, exact, unexpected } from '../fakes.js'

export const assignment: Assignment = {
  id: assignmentId(7),
  worker: alice,
  after: null,
  base: 4,
  baseDigest: hash('0'.repeat(64)),
  shard: 1,
  position: 20,
  steps: 5,
  deadlineMs: 60_000,
}
export const theta = Float32Array.of(1, 1)

/** Returns the parameters that a round starts from. */
export const from = (values: Float32Array) => async () => values

export const resultOf = (gradient: number[]): RoundResult => ({
  gradient: Float32Array.from(gradient),
  inner: { m: new Float32Array(2), v: new Float32Array(2), updates: 5 },
  meanLoss: 2,
  steps: 5,
  trainMs: 500,
  emulatedMs: 0,
})

export const noRecords: WorkerRecords = { save: () => Promise.resolve(), settle: () => Promise.resolve() }

/** What rounds need besides a trainer. */
export interface Surroundings extends Partial<Pick<RoundParts, 'encode' | 'newVector' | 'hasSlowHost'>> {
  readonly records?: WorkerRecords
  readonly run?: RoundRules
  readonly fail?: (error: unknown) => void
}

export function roundsOf(
  trainer: Trainer,
  { records = noRecords, run = { compression: exact }, fail = unexpected, ...rest }: Surroundings = {},
) {
  const events = new Events()
  const account = new UsageMeter(() => 0)
  const { dispatch } = events
  return {
    events,
    rounds: new Rounds({
      trainer,
      records,
      run,
      time: account,
      world: realWorld,
      dispatch,
      fail,
      encode: (uncoded) => encodeGradient(uncoded, realWorld),
      ...rest,
    }),
  }
}

/** Like `roundsOf`, with a trainer that has only a `train` method. */
export const roundsWith = (train: Trainer['train'], surroundings?: Surroundings) =>
  roundsOf({ train } as Trainer, surroundings)

/** Like `roundsWith`, for a worker that restarts from its folder, with no round settled since. */
export async function restarted(folder: string, train: Trainer['train'], surroundings: Surroundings) {
  const { rounds, events } = roundsWith(train, surroundings)
  const record = await loadWorkerRecord(folder)
  if (record !== null) rounds.restore(record)
  return { rounds, events, told: 0 }
}
