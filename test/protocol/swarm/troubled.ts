// A swarm with refused and failed rounds: its workers' progress and what they sent show that nothing is lost.
import assert from 'node:assert/strict'
import type { AssignmentId } from '../../../src/base/ids.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { SimulatedTask, TrainedRound, Validation } from '../../../src/lab/simulator/task.js'
import { QuadraticTask } from '../../../src/lab/simulator/toy-trainer.js'
import type { Round } from '../../../src/protocol/ports/trainer.js'
import { codecNamed, codecsOf } from '../../../src/protocol/vectors/codec.js'
import { fragmentAt, lengthOf } from '../../../src/protocol/vectors/fragments.js'
import { runConfig, simulate } from './swarms.js'

export const dimensions = 300

/** The toy task, with a record of every round. */
export class RecordingTask implements SimulatedTask {
  readonly dimensions = dimensions
  /** Rounds by their position in the shards. */
  readonly rounds = new Map<string, { readonly start: Float32Array; readonly g: Float32Array }>()
  readonly #toy: QuadraticTask

  constructor() {
    const { shards } = runConfig().data
    const scheduleSteps = new Array<number>(shards).fill(1_000)
    this.#toy = new QuadraticTask(dimensions, { inner: runConfig().inner, scheduleSteps, seed: 1 })
  }
  initial(): Float32Array {
    return this.#toy.initial()
  }
  train(theta: Float32Array, given: Omit<Round, 'theta'>): TrainedRound {
    const round = this.#toy.train(theta, given)
    this.rounds.set(placeOf(given), { start: theta.slice(), g: round.gradient.slice() })
    return round
  }
  /** The result of an assignment; undefined if there was none. */
  roundOf(swarm: SimulatedSwarm, id: AssignmentId) {
    const places = swarm.invariants.committed.flatMap((entry) =>
      entry.kind === 'assign' && entry.assignment.id === id ? [placeOf(entry.assignment)] : [],
    )
    return this.rounds.get(places[0])
  }
  evaluate(theta: Float32Array): Validation {
    return this.#toy.evaluate(theta)
  }
}

const placeOf = ({ shard, position }: Pick<Round, 'shard' | 'position'>) => `${shard} ${position}`

export interface Trouble {
  readonly compression: Record<string, unknown>
  readonly roundsAhead: number
  /** Number of fragments in which contributions are sent; 1 if everything is sent at once. */
  readonly fragments: number
  readonly untilMs: number
  readonly disturb?: (swarm: SimulatedSwarm) => Promise<void>
}

/** A run of 60 versions. */
export async function troubled({ compression, roundsAhead, fragments: count, untilMs, disturb }: Trouble) {
  const task = new RecordingTask()
  /** Decoded contributions, each at its position in the vector. */
  const sent = new Map<AssignmentId, Float32Array>()
  const begun = new Map<string, number>()
  const fragments = count === 1 ? {} : { fragments: { count } }
  const swarm: SimulatedSwarm = simulate({
    task,
    changes: { compression, roundsAhead, ...fragments, stop: { versions: 60 } },
    sabotage: (peer) => {
      const round = (begun.get(peer) ?? 0) + 1
      begun.set(peer, round)
      if (round % 5 === 3) return 'wrong-norm'
      return round % 7 === 5 ? 'engine-fails' : null
    },
    trace: ({ peer, event }) => {
      if (event.type !== 'trained') return
      const { assignment, fragment, codec } = event.manifest
      const { payload } = swarm.peer(peer).disk.contributions.get(assignment) ?? assert.fail()
      const stretch = fragmentAt(dimensions, count, count === 1 ? 0 : (fragment ?? assert.fail()))
      const all = new Float32Array(dimensions)
      all.set(
        codecNamed(codecsOf(swarm.options.run.compression), codec).decode(payload, lengthOf(stretch)),
        stretch.start,
      )
      sent.set(assignment, all)
    },
  })
  swarm.startAll()
  await disturb?.(swarm)
  await swarm.run(untilMs)
  return { swarm, task, sent }
}

export type TroubledRun = Awaited<ReturnType<typeof troubled>>

/** Asserts that each worker's residual is the sum of its pseudo-gradients minus what it sent, without failed rounds. */
export function assertNothingIsLost({ swarm, task, sent }: TroubledRun): void {
  for (const [name, { id, disk }] of swarm.peers) {
    const { residual = null } = disk.workerRecord ?? {}
    const failedRounds = new Set(
      swarm.invariants.committed.flatMap((entry) =>
        entry.kind === 'refuse' || entry.kind === 'expire' ? [entry.assignment] : [],
      ),
    )
    // A worker's last contribution may still have been in transit when the run ended.
    const rounds = swarm.invariants.committed.flatMap((entry) => {
      if (entry.kind !== 'assign' || entry.assignment.worker !== id) return []
      const { id: round } = entry.assignment
      return sent.has(round) && !failedRounds.has(round) ? [round] : []
    })
    const applied = swarm.invariants.committed.filter(
      (entry) => entry.kind === 'apply' && entry.worker === id,
    )
    assert.ok(applied.length > 3, `${name} took part`)
    for (let i = 0; i < dimensions; i += 7) {
      const owed = rounds.reduce(
        (sum, one) => sum + (task.roundOf(swarm, one)?.g[i] ?? 0) - (sent.get(one)?.[i] ?? 0),
        0,
      )
      assert.ok(Math.abs(owed - (residual?.[i] ?? 0)) < 1e-4, `${name} owes ${owed} at ${i}`)
    }
  }
}
