// Starts the peers of `skein up`, each as a child process or on its host.

import { teamKeyIn } from '../../peer/join/team-key.js'
import { requestedEnd } from '../../peer/options/deadline.js'
import { LinkQueues } from '../../protocol/swarmfile/link-queues.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { type CommandContext, PEER_PROCESS } from '../context.js'
import type { HostedRun } from '../hosts/hosted-run.js'
import type { RunOptions } from '../options/run-options.js'
import { startChild } from '../supervisor/child-process.js'
import type { FaultyRun } from '../supervisor/faulty-run.js'
import { withSharedLinks } from '../supervisor/shared-links.js'
import type { SupervisorOptions } from '../supervisor/supervisor.js'
import type { LaunchOptions, LaunchPlan } from './launch-plan.js'
import { encodePlan, localPeer, processSettings } from './peer-plan.js'

/** A launch plan whose folder and machines are settled. */
export interface Launch {
  readonly plan: LaunchPlan
  /** The options for the peers on this machine. */
  readonly here: LaunchOptions
  readonly folder: string
  /** The names of the peers on this machine. */
  readonly local: readonly string[]
  readonly hosts: HostedRun | null
  readonly faulty: FaultyRun | null
}

export function peerStarter(
  { io, script }: CommandContext,
  { plan, here, folder, local, hosts, faulty }: Launch,
): SupervisorOptions['start'] {
  const { swarm, options } = plan
  const hosted = hosts?.peers ?? []
  const lines = new LinkQueues(swarm.links)
  const endingOf = deadlineOptions(options, swarm, local)
  const echo = options.verbose ? (text: string) => void io.stderr.write(text) : null
  return (name, bootstrap, again, listener) => {
    if (hosts?.has(name)) return hosts.start(name, { ...options, ...endingOf(name, again) }, listener)
    const own = { ...here, ...endingOf(name, again), resume: options.resume || again }
    const contacts = [...bootstrap, ...(hosts?.addressesToDial ?? [])]
    const workers = [...swarm.peers, ...hosted.filter(({ isHolder }) => !isHolder)]
    const input = encodePlan({
      kind: 'child',
      peer: {
        ...localPeer({ ...plan, options: own }, name, local, contacts),
        folder,
        teamKey: teamKeyIn(folder),
        machines: new Set(workers.map((peer) => peer.name)).size,
        ...faulty?.optionsFor(name),
      },
      ...(again && !options.resume && { restarted: { typedStop: plan.typedStop } }),
    })
    return withSharedLinks(lines, name, listener, (all) =>
      startChild(script, [PEER_PROCESS, name], all, echo, { ...processSettings(swarm), input }),
    )
  }
}

/**
 * `--for` and `--until` for each start of a peer. A new run has its end from the founder. Otherwise all peers ask for
 * the same instant, however late they start.
 */
function deadlineOptions(options: RunOptions, { peers: [founder] }: SwarmFile, local: readonly string[]) {
  const founds = !options.resume && local.includes(founder.name)
  const until = founds ? undefined : (requestedEnd(options, Date.now()) ?? undefined)
  return (name: string, again: boolean) =>
    founds && name === founder.name && !again ? {} : { for: undefined, until }
}
