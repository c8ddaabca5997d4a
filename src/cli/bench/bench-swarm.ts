// Runs the swarm of `skein bench failover` as real processes, in a temporary folder.
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { readRecords } from '../../peer/history/event-file.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { RunRecord } from '../../protocol/records.js'
import { parseSwarmFile } from '../../protocol/swarmfile/parse.js'
import { PEER_PROCESS } from '../context.js'
import { encodePlan, localPeer } from '../launch/peer-plan.js'
import { addNetworkOptions } from '../options/network-options.js'
import { addRunOptions, type RunOptions } from '../options/run-options.js'
import { startChild } from '../supervisor/child-process.js'
import { Supervisor, type SwarmEnd } from '../supervisor/supervisor.js'

/** The peers of the swarm. All of them are voters. */
export const benchPeers = ['anser', 'branta', 'cygnus', 'fulmar', 'petrel'] as const

/** Rounds take one to two seconds, mostly asleep, so that the processes do not compete for the processor. */
export const failoverSwarm = {
  name: 'bench',
  run: {
    model: { preset: 'nano' },
    recipe: 'off',
    inner: { batch: 2 },
    outer: { bufferSize: benchPeers.length, momentum: 0.5 },
    localSteps: 60,
    startPeers: benchPeers.length,
    replicas: benchPeers.length,
    stop: { versions: 1_000_000 },
    checkpoints: { everyVersions: 50 },
    validation: { everyVersions: 1000 },
  },
  clusters: [{ name: 'north' }, { name: 'south' }],
  peers: benchPeers.map((name, at) => ({ name, cluster: at < 3 ? 'north' : 'south', slowdown: 10 })),
}

export interface BenchSwarmOptions {
  /** Path of the skein command, which the peers run. */
  readonly script: string
  readonly record: (record: EventRecord) => void
  readonly note: (text: string) => void
}

export class BenchSwarm {
  readonly supervisor: Supervisor
  readonly #folder = mkdtempSync(join(tmpdir(), 'skein-bench-'))

  constructor({ script, record, note }: BenchSwarmOptions) {
    // JSON is YAML.
    const swarm = parseSwarmFile(JSON.stringify(failoverSwarm), 'bench.yaml')
    const options = {
      ...addNetworkOptions(addRunOptions(new Command()), '').opts<RunOptions>(),
      engine: 'onnx-cpu',
      threads: 1,
    }
    this.supervisor = new Supervisor({
      peers: benchPeers,
      founder: benchPeers[0],
      startPeers: benchPeers.length,
      start: (name, bootstrap, resume, listener) => {
        const plan = { swarm, options: { ...options, resume }, typedStop: [], beganMs: Date.now() }
        const peer = { ...localPeer(plan, name, benchPeers, bootstrap), folder: this.#run }
        return startChild(script, [PEER_PROCESS, name], listener, null, {
          input: encodePlan({ kind: 'child', peer }),
        })
      },
      record,
      note,
    })
  }

  /** Runs until `finished` settles, then stops all peers. @throws UserError if the swarm fails or ends early */
  async run(finished: Promise<void>): Promise<readonly RunRecord[]> {
    const stop = () => this.supervisor.interrupt(1)
    void finished.then(stop, stop)
    const end = await this.supervisor.run()
    // Checked first, because `finished` may never settle if the swarm failed.
    checkEnd(end)
    await finished.catch(() => {})
    return readRecords(runPaths(this.#run).events)
  }

  /** Deletes everything that the peers wrote. */
  async remove(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true })
  }

  get #run(): string {
    return join(this.#folder, 'run')
  }
}

function checkEnd(end: SwarmEnd): void {
  if (end.kind === 'failed') throw end.error
  if (end.kind === 'stopped') return
  throw new UserError(
    'training',
    'the swarm ended before the measurement was complete',
    'report this as a bug, with the command you ran',
  )
}
