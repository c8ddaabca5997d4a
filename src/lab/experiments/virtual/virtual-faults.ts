// Injects faults in virtual time, on the same schedule as in a real run of the file.

import type { EventRecord } from '../../../protocol/core/reports.js'
import type { FaultRecord } from '../../../protocol/records.js'
import type { SwarmFile } from '../../../protocol/swarmfile/schema.js'
import { FaultRunner } from '../../faults/runner.js'
import { cutsIn, faultsOf } from '../../faults/schedule.js'
import type { SimulatedSwarm } from '../../simulator/swarm.js'
import { timeAt } from './virtual-records.js'

/**
 * A peer that restarts while the others are finishing finds nobody to connect to. It is
 * given up after this time.
 */
const strandedMs = 60_000

export class VirtualFaults {
  readonly #runner: FaultRunner

  constructor(
    private readonly file: SwarmFile,
    private readonly swarm: SimulatedSwarm,
    record: (record: FaultRecord) => void,
  ) {
    const { clock } = swarm
    const clusterOf = new Map(file.peers.map(({ name, cluster }) => [name, cluster]))
    this.#runner = new FaultRunner({
      schedule: faultsOf(file),
      network: networkOf(file, swarm),
      subjects: {
        // No faults at the end of a run: a leader that crashed now would be alone after its restart, because
        // the others exit once they have reported.
        up: () => (this.#isEnding() ? [] : this.#up()),
        leader: () => swarm.leader(),
        clusterOf: (peer) => clusterOf.get(peer) ?? '',
        kill: (peer) => swarm.crash(peer),
        restart: (peer) => swarm.start(peer),
        pause: (peer) => swarm.pause(peer),
        resume: (peer) => swarm.resume(peer),
      },
      tell: (what, peers, forMs) =>
        record({
          time: timeAt(clock.now),
          peer: peers[0],
          type: 'fault',
          what,
          peers,
          forSeconds: forMs / 1000,
        }),
      later: (ms, run) => clock.after(ms, run),
    })
  }

  /** Receives the records of all peers. */
  heard(record: EventRecord): void {
    this.#runner.heard(record, this.file)
    if (record.type === 'run-finished')
      this.swarm.clock.after(strandedMs, () => {
        for (const name of this.#up()) this.swarm.crash(name)
      })
  }

  #isEnding(): boolean {
    return this.file.peers.some(({ name }) => {
      const { memory, outcome } = this.swarm.peer(name)
      return outcome === 'finished' || (memory !== null && memory.driver.state.finishing !== null)
    })
  }

  #up(): readonly string[] {
    return this.file.peers.flatMap(({ name }) => {
      const peer = this.swarm.peer(name)
      return peer.running && !peer.isPaused ? [name] : []
    })
  }
}

function networkOf({ faults }: SwarmFile, swarm: SimulatedSwarm) {
  if (faults === undefined || cutsIn(faults) === 0) return null
  const change = (from: string, to: string, { flow }: { readonly flow?: string }) => {
    const way = [swarm.peer(from), swarm.peer(to)] as const
    if (flow === 'open') swarm.network.unblock(...way)
    else swarm.network.block(...way)
  }
  return { change }
}
