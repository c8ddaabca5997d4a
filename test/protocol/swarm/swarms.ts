// Ready-made simulated swarms for the tests.

import assert from 'node:assert/strict'
import type { SimulationOptions, TraceLine } from '../../../src/lab/simulator/options.js'
import { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { QuadraticTask } from '../../../src/lab/simulator/toy-trainer.js'
import type { Entry, EntryOf } from '../../../src/protocol/core/ledger/entries.js'
import { memberOf } from '../../../src/protocol/core/ledger/ledger.js'
import { type RunConfig, runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

type RunInput = Parameters<typeof runSchema.parse>[0]

export function runConfig(changes: Record<string, unknown> = {}): RunConfig {
  const defaults = {
    localSteps: 10,
    data: { shards: 4 },
    inner: { learningRate: 0.05, minLearningRate: 0.01, warmupSteps: 4 },
    outer: { bufferSize: 3 },
    validation: { everyVersions: 6 },
    stop: { versions: 24 },
  }
  return runSchema.parse({ ...defaults, ...changes } satisfies RunInput)
}

/** Three unequal peers in two clusters. */
export const trio = [
  { name: 'alice', cluster: 'lake', secondsPerStep: 0.1 },
  { name: 'bob', cluster: 'lake', secondsPerStep: 0.15 },
  { name: 'carol', cluster: 'meadow', secondsPerStep: 0.25 },
]

/** This many equal peers, the first of which is the founder. */
export const equalDevices = (count: number, secondsPerStep = 0.1) =>
  Array.from({ length: count }, (_, i) => ({ name: `peer-${i}`, cluster: 'lake', secondsPerStep }))

export function simulate(
  options: Partial<SimulationOptions> & { changes?: Record<string, unknown> } = {},
): SimulatedSwarm {
  const { changes, ...rest } = options
  const thetas = new Map<string, Float32Array>()
  const stepped: SimulationOptions['stepped'] = (peer, before, after) => {
    const version = after.replica?.applied
    if (version !== undefined && (version !== before.replica?.applied || !before.ready)) {
      const held = peer.held(version)
      if (held !== undefined) thetas.set(`${peer.name} ${version}`, held.outer.theta)
    }
    rest.stepped?.(peer, before, after)
  }
  const run = runConfig({ startPeers: 3, ...changes })
  const swarm = new SimulatedSwarm({ run, devices: trio, ...rest, stepped })
  histories.set(swarm, thetas)
  return swarm
}

/** Every theta that the replicas of a swarm have held. They keep only the latest themselves. */
const histories = new WeakMap<SimulatedSwarm, ReadonlyMap<string, Float32Array>>()

export const thetaAt = (swarm: SimulatedSwarm, peer: string, version: number): Float32Array =>
  histories.get(swarm)?.get(`${peer} ${version}`) ?? assert.fail(`${peer} never held version ${version}`)

/** The toy task that a swarm trains on by default. */
export function toyOf({ task }: SimulatedSwarm): QuadraticTask {
  if (!(task instanceof QuadraticTask)) throw new Error('This swarm does not train the toy task.')
  return task
}

/** Names of the voters according to the committed ledger. */
export function votersOf({ invariants: { ledger } }: SimulatedSwarm): readonly string[] {
  return ledger.configuration.voters.map((id) => memberOf(ledger, id).name)
}

/** A trace that appends every line to `lines`. */
export function record(lines: TraceLine[]): (line: TraceLine) => void {
  return (line) => lines.push(line)
}

/** How each peer ended; null if it is still running. */
export function outcomes(swarm: SimulatedSwarm): Record<string, string | null> {
  return Object.fromEntries([...swarm.peers.values()].map(({ name, outcome }) => [name, outcome]))
}

/** Workers whose contributions were applied after a given time. */
export function appliedSince(swarm: SimulatedSwarm, atMs: number): Set<string> {
  return new Set(
    swarm
      .of('applied')
      .filter(({ at }) => at >= atMs)
      .map(({ worker }) => worker),
  )
}

/** A swarm with a recipe, and the entries that its leaders have written. */
export function withRecipe(changes: Record<string, unknown>, options: Partial<SimulationOptions> = {}) {
  const log = new Map<number, Entry>()
  const swarm = simulate({
    changes: { recipe: 'auto', given: ['inner.learningRate'], ...changes },
    trace: ({ effects }) => {
      for (const effect of effects)
        if (effect.type === 'persist') for (const entry of effect.entries) log.set(entry.index, entry)
    },
    ...options,
  })
  const entries = <Kind extends Entry['kind']>(kind: Kind) =>
    [...log.values()].filter((entry): entry is EntryOf<Kind> => entry.kind === kind)
  return { swarm, entries }
}
