// The swarm of `skein bench failover`, which runs as real processes.
import { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { parseSwarmFile } from '../../protocol/swarmfile/parse.js'
import { PEER_PROCESS } from '../context.js'
import { encodePlan, localPeer } from '../launch/peer-plan.js'
import { addNetworkOptions } from '../options/network-options.js'
import { addRunOptions, type RunOptions } from '../options/run-options.js'
import { startChild } from '../supervisor/child-process.js'
import { Supervisor, type SupervisorOptions } from '../supervisor/supervisor.js'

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

/** @param script the skein command, which the peers run */
export function benchSupervisor(
  script: string,
  folder: string,
  listeners: Pick<SupervisorOptions, 'record' | 'note'>,
): Supervisor {
  // JSON is YAML.
  const swarm = parseSwarmFile(JSON.stringify(failoverSwarm), 'bench.yaml')
  const defaults = addNetworkOptions(addRunOptions(new Command()), '').opts<RunOptions>()
  return new Supervisor({
    peers: benchPeers,
    founder: benchPeers[0],
    startPeers: benchPeers.length,
    start: (name, bootstrap, resume, listener) => {
      const options = { ...defaults, engine: 'onnx-cpu', threads: 1, resume }
      const plan = { swarm, options, typedStop: [], beganMs: Date.now() }
      const peer = { ...localPeer(plan, name, benchPeers, bootstrap), folder }
      const input = encodePlan({ kind: 'child', peer })
      return startChild(script, [PEER_PROCESS, name], listener, null, { input })
    },
    ...listeners,
  })
}

/** Runs until `finished` settles, then stops all peers. @throws UserError if the swarm fails or ends early */
export async function runUntil(supervisor: Supervisor, finished: Promise<void>): Promise<void> {
  const stop = () => supervisor.interrupt(1)
  void finished.then(stop, stop)
  const end = await supervisor.run()
  // Checked first, because `finished` may never settle if the swarm failed.
  if (end.kind === 'failed') throw end.error
  if (end.kind === 'stopped') return finished
  throw new UserError(
    'training',
    'the swarm ended before the measurement was complete',
    'report this as a bug, with the command you ran',
  )
}
