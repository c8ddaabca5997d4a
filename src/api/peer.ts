// Runs a peer inside your own program: one from a swarm file, or one that joins a run with a ticket.

import { computeThreads } from '../base/node/compute-threads.js'
import { UserError } from '../base/user-error.js'
import { ticketForFounder } from '../peer/join/founding.js'
import { checkDeadline } from '../peer/options/deadline.js'
import { checkEffects } from '../peer/options/idle-options.js'
import type { PeerOptions, PeerOutcome } from '../peer/options/peer-options.js'
import { resolveOptions } from '../peer/options/resolve.js'
import type { GivenOptions } from '../peer/options/table.js'
import { runPeer } from '../peer/run-peer.js'
import { onStopRequest } from '../peer/status/stop-requests.js'
import { chooseRunFolder } from '../peer/store/run-folder.js'
import { foundingDefaults } from '../peer/upgrade/founding-defaults.js'
import type { EventRecord } from '../protocol/core/reports.js'
import { layoutAssignments } from '../protocol/swarmfile/data-layout.js'
import { emulated } from '../protocol/swarmfile/devices.js'
import type { SwarmFile } from '../protocol/swarmfile/schema.js'
import { readTicket } from '../protocol/wire/ticket.js'
import { documentOf, type SwarmDescription, swarmOf } from './swarm.js'

/**
 * Options of `createPeer`. The inherited ones are as in `skein peer --help` and `skein join --help`. By default there is
 * one thread per performance core, and peers of a swarm listen on this machine only, others on all interfaces. `for: '8h'`
 * and `until: '07:00'` end the run or, without `swarm`, only this peer's part.
 */
export interface PeerRequest extends GivenOptions {
  /** The swarm that lists the peer; its first peer founds the run. Not needed to join with a ticket. */
  readonly swarm?: SwarmDescription
  /** Name of the peer, unique in the run. */
  readonly name: string
  /** A ticket printed by a peer of the run, or taken from its record `listening`. The founder needs none. */
  readonly ticket?: string
  /** A program that trains, with its arguments, as after `--`. The swarm's `run.model.kind` has to be `loop`. */
  readonly command?: readonly string[]
  /** Folder for checkpoints and events; the default is `runs/NAME`. The local peers of a run may share it. */
  readonly folder?: string
  /** Called for everything that happens, in order, with the same records as in events.jsonl. */
  readonly onRecord?: (record: EventRecord) => void
}

/** A peer running in this process. */
export interface Peer {
  /** Its name in the run. */
  readonly name: string
  /** Folder with its checkpoints and events. */
  readonly folder: string
  /** How it ended. Rejects with a UserError for problems that the user can fix. */
  readonly outcome: Promise<PeerOutcome>
  /** Saves its state and stops; use `resume` to continue from there. */
  stop(): Promise<PeerOutcome>
}

/**
 * Starts a peer in this process; it trains in a thread of its own.
 *
 * @throws UserError if the request is invalid; nothing has been started then
 */
export function createPeer(request: PeerRequest): Peer {
  const { name, onRecord = () => {} } = request
  const swarm =
    request.swarm === undefined ? null : swarmOf(request.swarm, undefined, layoutAssignments(request))
  const options = withFoundingDefaults(optionsOf(request, swarm), request)
  const stopping = new AbortController()
  const unwatch = onStopRequest(options.folder, [name], () => stopping.abort())
  const outcome = runPeer(options, onRecord, stopping.signal).finally(unwatch)
  return {
    name,
    folder: options.folder,
    outcome,
    stop: () => {
      stopping.abort()
      return outcome
    },
  }
}

function withFoundingDefaults(options: PeerOptions, request: PeerRequest): PeerOptions {
  if (!options.resume || request.swarm === undefined) return options
  const kept = foundingDefaults(options.folder, documentOf(request.swarm))
  return { ...options, swarm: swarmOf(request.swarm, undefined, [...layoutAssignments(request), ...kept]) }
}

function optionsOf(request: PeerRequest, swarm: SwarmFile | null): PeerOptions {
  const { name, ticket, resume = false } = request
  const invited = ticket === undefined ? null : readTicket(ticket)
  const own = swarm?.peers.find((peer) => peer.name === name)
  if (swarm !== null && own === undefined)
    throw new UserError(
      'usage',
      `the swarm has no peer named ${name}`,
      `choose one of ${swarm.peers.map((peer) => peer.name).join(', ')}`,
    )
  if (swarm === null && invited === null && !resume)
    throw new UserError(
      'usage',
      'a peer needs a swarm or a ticket',
      'set `swarm` to found a run, or `ticket` to join one',
    )
  const founder = own !== undefined && own === swarm?.peers[0]
  const listen = request.listen ??
    own?.listen ?? [swarm === null ? '/ip4/0.0.0.0/tcp/0' : '/ip4/127.0.0.1/tcp/0']
  const resolved = resolveOptions(request, { listen, microBatch: own?.microBatch, corpus: own?.corpus })
  checkDeadline(resolved, [], Date.now())
  checkEffects(request, resolved.listen, swarm?.run)
  if (founder && !resume && invited !== null) throw ticketForFounder(name)
  return {
    ...resolved,
    swarm,
    name,
    founder,
    bootstrap: [...(swarm?.bootstrap ?? []), ...(invited?.addresses ?? [])],
    run: invited?.run ?? null,
    invitation: invited?.invitation ?? null,
    ...(swarm === null || own === undefined ? { slowdown: 1 } : emulated(swarm, own)),
    folder: folderOf(request, founder, swarm?.name ?? invited?.name ?? name),
    threads: resolved.threads ?? computeThreads(),
    mdns: true,
    relays: [...(swarm?.relays ?? []), ...resolved.relays],
    role: 'replica',
    verbose: false,
  }
}

/** Only the founder of a new run needs an empty folder; the other peers of the swarm may share it. */
function folderOf({ folder, resume = false }: PeerRequest, founder: boolean, name: string): string {
  if (folder !== undefined && !founder) return folder
  return chooseRunFolder({ name, out: folder ?? null, resume }).folder
}
