// A simulated fine-tune that machines of very different speeds join: adapters of 17M parameters, for 1,188 steps.

import { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { toyFigures } from '../../../src/lab/simulator/toy-trainer.js'
import { usualCosts } from '../../../src/protocol/outer/round-costs.js'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { runConfig } from './swarms.js'

export interface Machine {
  readonly secondsPerStep: number
  /** Seconds after the founder. */
  readonly joinsAt: number
  /** The delay of each contribution by other programs. */
  readonly busyMs?: number
}

const realParameters = 17e6
const dimensions = 256
/** A validation takes as long as this many steps. */
const validationSteps = 8

/** Seconds to download the outer state, which has 12 bytes per parameter. */
export const downloadSeconds = (megabits: number): number => (8 * 12 * realParameters) / (megabits * 1e6)

/**
 * Starts the machines `peer-0`, `peer-1` and so on. The first one founds the run.
 *
 * @param megabits per second of each machine's link
 */
export function fineTune(machines: readonly Machine[], megabits: number, steps = 1_188): SimulatedSwarm {
  const run = runConfig({
    recipe: 'auto',
    given: ['inner.learningRate'],
    inner: { learningRate: 0.002, minLearningRate: 0.001, warmupSteps: 4, split: true, overlap: true },
    compression: { codec: 'int4' },
    outer: { aggregate: true },
    startPeers: 1,
    stop: { epochs: 'auto' },
  })
  const overheads = usualCosts(realParameters)
  const link = { within: 'home', bytesPerSecond: (megabits * 1e6) / 8, latencyMs: 20 }
  const swarm = new SimulatedSwarm({
    run,
    dimensions,
    figures: { ...toyFigures(run), realParameters, examples: 100, epochPlan: { steps, auto: 1 } },
    lines: new LinkQueues([link], realParameters / dimensions),
    devices: machines.map(({ secondsPerStep, busyMs = 0 }, i) => ({
      name: `peer-${i}`,
      cluster: 'home',
      secondsPerStep,
      overheads: { ...overheads, contributingMs: overheads.contributingMs + busyMs },
      validationMs: 1000 * validationSteps * secondsPerStep,
    })),
  })
  for (const [i, { joinsAt }] of machines.entries())
    swarm.clock.after(1000 * joinsAt, () => swarm.start(`peer-${i}`))
  return swarm
}

/** Runs until the last peer has ended, and returns that time in seconds. */
export async function secondsToEnd(swarm: SimulatedSwarm): Promise<number> {
  const peers = [...swarm.peers.values()]
  await swarm.runUntil(() => peers.every(({ outcome }) => outcome === 'finished'), 3 * 3_600_000)
  return swarm.clock.now / 1000
}
