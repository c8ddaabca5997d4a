// A simulated federated run in which one site has several machines.

import type { SimulationOptions } from '../../../src/lab/simulator/options.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { toyFigures, toySite } from '../../../src/lab/simulator/toy-trainer.js'
import { memberOf } from '../../../src/protocol/core/ledger/ledger.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

export interface Setting extends Partial<Omit<SimulationOptions, 'run'>> {
  readonly run?: object
  readonly data?: object
  readonly changes?: Readonly<Record<string, Partial<Device>>>
}

export const lab = ['lab-1', 'lab-2', 'lab-3']

/** Two sites in one cluster: the clinic has one machine and leads, and the lab has three, the last twice as fast. */
export function sites({ run: own, data, changes = {}, ...options }: Setting = {}) {
  const run = runSchema.parse({
    recipe: 'auto',
    given: ['inner.learningRate'],
    startPeers: 2,
    stop: { epochs: 4 },
    inner: { learningRate: 0.01, warmupSteps: 0 },
    data: { at: 'home', shards: 1, ...data },
    ...own,
  })
  const devices = [
    { name: 'clinic', secondsPerStep: 0.02, siteData: toySite(run, 0, 100) },
    ...lab.map((name, at) => ({
      name,
      secondsPerStep: at === 2 ? 0.05 : 0.1,
      siteData: toySite(run, 1, 300),
      site: at === 0 ? undefined : lab[0],
    })),
  ].map((device) => ({ ...device, cluster: 'one', ...changes[device.name] }))
  return new SimulatedSwarm({ run, devices, figures: { ...toyFigures(run), examples: 40 }, ...options })
}

export const stepsOf = (swarm: SimulatedSwarm, name: string) =>
  memberOf(swarm.invariants.ledger, swarm.peer(name).id).steps
