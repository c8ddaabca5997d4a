// One peer's part of a launch plan: its final options, and all else that its process needs.

import { pack, unpack } from 'msgpackr'
import { ticketForFounder } from '../../peer/join/founding.js'
import { requestedEnd } from '../../peer/options/deadline.js'
import { atOwnPorts } from '../../peer/options/listening.js'
import type { PeerOptions } from '../../peer/options/peer-options.js'
import { resolveOptions } from '../../peer/options/resolve.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import { withoutLayout } from '../../protocol/swarmfile/data-layout.js'
import { emulated } from '../../protocol/swarmfile/devices.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import { parsePeerSettings } from '../../protocol/swarmfile/peer-settings.js'
import type { PeerConfig, SwarmFile } from '../../protocol/swarmfile/schema.js'
import { type RunOptions, threadsFor } from '../options/run-options.js'
import { readTargets, type Target } from '../options/targets.js'
import type { WebOptions } from '../supervisor/live-page.js'
import type { LaunchPlan } from './launch-plan.js'

export type PeerPlan = {
  readonly peer: PeerOptions
} /** A child of `up`. After a crash in a new run, it has yet to adopt the stored configuration. */ & (
  | { readonly kind: 'child'; readonly restarted?: Pick<LaunchPlan, 'typedStop'> }
  /** A child of `join --stay`, which shows its run on their common terminal. */
  | { readonly kind: 'stay'; readonly view: ViewOptions }
  /** A peer on a host, which chooses its own folder and threads. */
  | {
      readonly kind: 'host'
      readonly run: string
      /** The run's recovery generation. */
      readonly generation: number
      readonly threads?: number
      /** The source of a custom model. */
      readonly model?: Uint8Array
    }
)

type SwarmPlan = Pick<LaunchPlan, 'swarm' | 'options' | 'typedStop' | 'beganMs'>

export type ViewOptions = WebOptions & Pick<RunOptions, 'json' | 'follow'>

/** A plan holds secrets, so it travels on standard input, which other users cannot read. */
export const encodePlan = (plan: PeerPlan): string => pack(plan).toString('base64')
export const decodePlan = (text: string): PeerPlan => unpack(Buffer.from(text, 'base64'))

/** Flags for Node and variables for glibc that save 60 to 85 MB per peer. PyTorch would inherit the latter, and be slower. */
export const processSettings = ({ run }: SwarmFile): { flags: string[]; env: Record<string, string> } => ({
  flags: ['--max-semi-space-size=4'],
  env: isExternal(run) ? {} : { MALLOC_ARENA_MAX: process.env.MALLOC_ARENA_MAX ?? '1' },
})

/**
 * The options of a peer that the swarm file lists.
 *
 * @param contacts tickets and addresses besides those of the plan
 * @throws UserError if options contradict each other
 */
export function listedPeer(
  { swarm, options, typedStop, beganMs }: SwarmPlan,
  own: PeerConfig,
  contacts: readonly string[] = [],
): Omit<PeerOptions, 'folder'> {
  const { bootstrap = [], ticket = [], resume } = options
  const { addresses, run, invitation } = readTargets([swarm.bootstrap, bootstrap, contacts, ticket].flat())
  const founder = own === swarm.peers[0]
  if (founder && !resume && run !== null) throw ticketForFounder(own.name)
  return {
    ...resolveOptions(options, own),
    ...emulated(swarm, own, resume ? Date.now() - beganMs : 0),
    ...(options.command !== undefined && { isStopTyped: typedStop.length > 0 }),
    ...{ swarm, name: own.name, founder, bootstrap: addresses, run, invitation },
    threads: threadsFor(options.threads, swarm.peers.filter(({ local }) => local).length),
    mdns: true,
    relays: [...swarm.relays, ...options.relay],
    teamKey: process.env.SKEIN_TEAM_KEY || undefined,
    role: 'replica',
    verbose: options.verbose,
  }
}

/** The options of one of the `local` peers of `up`, which share this machine's ports and cores. */
export function localPeer(
  plan: SwarmPlan,
  name: string,
  local: readonly string[],
  contacts?: readonly string[],
) {
  const { swarm } = plan
  const options = withoutLayout(atOwnPorts(plan.options, local.indexOf(name), local.length))
  const peer = listedPeer({ ...plan, options }, swarm.peers.find((one) => one.name === name)!, contacts)
  // These peers get each other's addresses from `up`, and anyone else has a ticket with addresses.
  const mdns = !peer.listen.every(isLoopbackOnly) || swarm.run.membership !== 'ticket'
  return { ...peer, mdns, threads: threadsFor(options.threads, local.length), localPeers: local.length }
}

/** The options of a peer without a swarm file, except for its name and folder. @throws UserError */
export function joiningPeer(
  options: RunOptions & Pick<PeerOptions, 'role'>,
  { addresses, run, invitation }: Omit<Target, 'name'>,
): Omit<PeerOptions, 'name' | 'folder'> {
  const own = parsePeerSettings(options.set)
  const shared = resolveOptions(options, own)
  return {
    ...shared,
    ...{ swarm: null, founder: false, bootstrap: addresses, run, invitation },
    for: null,
    until: requestedEnd(shared, Date.now()),
    slowdown: own.slowdown,
    threads: threadsFor(options.threads, 1),
    // Nothing leaves this machine if the peer and the run that it calls are only on it.
    mdns: addresses.length === 0 || ![...shared.listen, ...addresses].every(isLoopbackOnly),
    teamKey: process.env.SKEIN_TEAM_KEY || undefined,
    role: options.role,
    verbose: options.verbose,
  }
}
