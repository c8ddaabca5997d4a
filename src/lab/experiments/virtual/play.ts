// Plays the run of a swarm file in virtual time, with its faults, from the start of its peers to their final records.

import type { EventRecord } from '../../../protocol/core/reports.js'
import type { FaultRecord } from '../../../protocol/records.js'
import type { SwarmFile } from '../../../protocol/swarmfile/schema.js'
import { faultsOf } from '../../faults/schedule.js'
import { VirtualClock } from '../../simulator/clock.js'
import type { SimulatedSwarm } from '../../simulator/swarm.js'
import { VirtualFaults } from './virtual-faults.js'
import { reportFinalAccounts, type VirtualSwarm, virtualSwarm } from './virtual-swarm.js'

interface PlayOptions extends Omit<VirtualSwarm, 'clock'> {
  /** Called after each record of a peer, to steer the run. */
  readonly steer?: (record: EventRecord, swarm: SimulatedSwarm) => void
  readonly recordFault?: (record: FaultRecord) => void
  readonly signal?: AbortSignal
}

/** More than enough for the founder to become leader. */
const founderHeadStartMs = 1_000
/** Far more than the last downloads take on the slowest link. */
const lingerMs = 3_600_000

export async function play(file: SwarmFile, options: PlayOptions): Promise<void> {
  const { record, steer, recordFault = () => {}, signal, ...parts } = options
  const clock = new VirtualClock()
  let finishedAt = Number.POSITIVE_INFINITY
  const heard = (one: EventRecord) => {
    record(one)
    steer?.(one, swarm)
    if (one.type === 'run-finished') finishedAt = clock.now
    faults?.heard(one)
  }
  const swarm = virtualSwarm(file, { ...parts, clock, record: heard })
  const faults = faultsOf(file).length === 0 ? null : new VirtualFaults(file, swarm, recordFault)
  startAll(file, swarm)
  // Some peers never end, because the run finished before they could join.
  await clock.run(undefined, () => clock.now > finishedAt + lingerMs, signal)
  reportFinalAccounts(file, swarm, { clock, record })
}

/**
 * Starts the founder, and the others once it leads, as `skein up` does. The first peers to join become
 * replicas, so peers are spaced out enough to join in the order of the file, whatever their latency.
 */
function startAll({ peers, links }: SwarmFile, swarm: SimulatedSwarm): void {
  const [founder, ...others] = peers
  const intervalMs = 1 + Math.max(0, ...links.map(({ latencyMs }) => latencyMs))
  swarm.start(founder.name)
  for (const [at, { name }] of others.entries())
    swarm.clock.after(founderHeadStartMs + at * intervalMs, () => swarm.start(name))
}
