// A run whose peers are killed, paused and cut off on purpose, with a verdict on the promises of the protocol.

import { freePorts } from '../../lab/faults/ports.js'
import { FaultyNetwork } from '../../lab/faults/proxy.js'
import { FaultRunner } from '../../lab/faults/runner.js'
import { cutsIn, type Fault } from '../../lab/faults/schedule.js'
import { hasPassed, judge, type Verdict } from '../../lab/faults/verdict.js'
import { addRecord, readRecords } from '../../peer/history/event-file.js'
import type { PeerOptions } from '../../peer/options/peer-options.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { FaultRecord } from '../../protocol/records.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { clean } from '../../views/format/format.js'
import type { Supervisor } from './supervisor.js'

export interface FaultyRunOptions {
  readonly swarm: SwarmFile
  readonly folder: string
  readonly schedule: readonly Fault[]
  readonly show: (record: FaultRecord) => void
}

export class FaultyRun {
  #runner: FaultRunner | null = null
  #crashes: () => readonly string[] = () => []
  #writing: Promise<void> = Promise.resolve()

  private constructor(
    private readonly options: FaultyRunOptions,
    private readonly ports: ReadonlyMap<string, number>,
    /** Null if the schedule has no network faults. */
    private readonly network: FaultyNetwork | null,
  ) {}

  /** Opens proxies between the peers if the schedule has network faults. */
  static async prepare(options: FaultyRunOptions): Promise<FaultyRun> {
    const { swarm, schedule } = options
    const ofNetwork = schedule.some(({ kind }) => kind !== 'kill' && kind !== 'pause')
    const ports = ofNetwork ? await freePorts(swarm.peers.map(({ name }) => name)) : new Map<string, number>()
    return new FaultyRun(options, ports, ofNetwork ? await FaultyNetwork.open(ports) : null)
  }

  /** The options that make a peer connect only through the proxies, if there are any. */
  optionsFor(peer: string): Partial<PeerOptions> {
    if (this.network === null) return {}
    const listen = [`/ip4/127.0.0.1/tcp/${this.ports.get(peer)}`]
    return { listen, bootstrap: this.network.addressesFor(peer), announce: [], mdns: false }
  }

  /** Connects the faults to the running processes. */
  attend(supervisor: Supervisor): void {
    const { swarm, schedule } = this.options
    const clusterOf = new Map(swarm.peers.map(({ name, cluster }) => [name, cluster]))
    this.#crashes = () => supervisor.crashes
    this.#runner = new FaultRunner({
      schedule,
      network: this.network,
      subjects: {
        up: () => supervisor.up(),
        leader: () => supervisor.leader(),
        clusterOf: (peer) => clusterOf.get(peer) ?? '',
        kill: (peer) => supervisor.kill(peer),
        restart: (peer) => supervisor.restart(peer),
        pause: (peer) => supervisor.pause(peer),
        resume: (peer) => supervisor.resume(peer),
      },
      tell: (what, peers, forMs) => this.#tell(what, peers, forMs),
    })
    // A paused peer would outlive this process and stay paused for ever.
    process.once('exit', () => this.calm())
  }

  /** Receives the records of the peers. */
  heard(record: EventRecord): void {
    this.#runner?.heard(record, this.options.swarm)
  }

  /** Stops making faults. */
  calm(): void {
    this.#runner?.stop()
  }

  /** Called after every peer has ended. Returns the verdict in words, and whether all promises were kept. */
  async end(): Promise<{ readonly lines: readonly string[]; readonly kept: boolean }> {
    this.#runner?.stop()
    await this.network?.close()
    await this.#writing
    const verdict = judge(await readRecords(runPaths(this.options.folder).events))
    const crashes = this.#crashes()
    const { faults } = this.options.swarm
    const asked = faults === undefined ? 0 : faults.kills + faults.pauses + cutsIn(faults)
    return {
      lines: [...verdictLines(verdict, asked), ...crashes.map(crashLine)],
      kept: hasPassed(verdict) && crashes.length === 0,
    }
  }

  #tell(what: FaultRecord['what'], peers: readonly string[], forMs: number): void {
    const time = new Date().toISOString()
    const record: FaultRecord = { time, peer: peers[0], type: 'fault', what, peers, forSeconds: forMs / 1000 }
    this.options.show(record)
    const { events } = runPaths(this.options.folder)
    this.#writing = this.#writing.then(() => addRecord(events, record))
  }
}

/** @param planned number of configured faults, without the random failures of devices */
function verdictLines(verdict: Verdict, planned: number): string[] {
  const { checked, faults, versions, leaders, contributions } = verdict
  const made = Object.values(faults).reduce((sum, count) => sum + count, 0)
  const kinds = Object.entries(faults).map(([kind, count]) => `${kind} ${count}`)
  const of = made < planned ? ` of ${planned}` : ''
  return [
    `faults injected ${made}${of}${kinds.length === 0 ? '' : `: ${kinds.join(', ')}`}`,
    `result          ${versions} versions from ${contributions} contributions, with ${leaders} leaders`,
    ...checked.flatMap(({ promise, broken }) => [
      `${broken.length === 0 ? 'kept  ' : 'BROKEN'}          ${promise}`,
      ...broken.slice(0, MAX_VIOLATIONS).map((what) => `                - ${clean(what)}`),
      ...(broken.length > MAX_VIOLATIONS
        ? [`                - and ${broken.length - MAX_VIOLATIONS} more`]
        : []),
    ]),
  ]
}

const crashLine = (words: string): string => `BROKEN          a peer crashed by itself: ${clean(words)}`

/** Maximum number of violations listed per promise; the first ones usually tell the most. */
const MAX_VIOLATIONS = 5
