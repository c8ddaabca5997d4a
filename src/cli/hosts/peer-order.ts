// What a host is told in order to start its peer. Paths of this machine mean nothing there, and are left out.

import { readFileSync } from 'node:fs'
import { isHubReference } from '../../data/hub/reference.js'
import { isOwnCorpus, portableRun } from '../../peer/join/founding.js'
import { resolveOptions } from '../../peer/options/resolve.js'
import { layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { emulated } from '../../protocol/swarmfile/devices.js'
import { isExternal, isLoop } from '../../protocol/swarmfile/external.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { PeerConfig, SwarmFile } from '../../protocol/swarmfile/schema.js'
import { readTicket } from '../../protocol/wire/ticket.js'
import { encodePlan, processSettings } from '../launch/peer-plan.js'
import type { RunOptions } from '../options/run-options.js'
import type { PeerPlace } from './host-files.js'

/** How a peer finds the others. */
export interface Contact {
  readonly ticket: string
  readonly bootstrap: readonly string[]
  readonly listen: readonly string[]
}

export interface PeerOrder extends PeerPlace, ReturnType<typeof processSettings> {
  /** The encoded plan of the peer. */
  readonly plan: string
  readonly cwd: string
}

export interface HostedPeer {
  readonly name: string
  readonly cluster?: string
  readonly isHolder: boolean
}

/** The dataset and the model that a peer has to read on its host, because members do not send them. */
function ownInputs(
  { run, peers }: SwarmFile,
  { name, isHolder }: HostedPeer,
): { corpus?: string; model?: string } {
  if (isHolder) return {}
  const own = peers.find((peer) => peer.name === name)
  return {
    ...(isPrivate(run) && !isLoop(run) && { corpus: own?.corpus ?? run.data.corpus }),
    ...(run.model.kind === 'transformers' && { model: run.warmStart }),
  }
}

/** The paths that have to exist on a peer's host. */
export const neededPaths = (swarm: SwarmFile, peer: HostedPeer): readonly string[] =>
  Object.values(ownInputs(swarm, peer)).filter((path) => path !== undefined && isOwnCorpus(path))

interface RunHistory {
  /** How long the run has trained, for devices whose speed changes. */
  readonly ageMs: number
  /** The number of its forced recoveries. */
  readonly generation: number
  readonly teamKey: string
}

export function orderFor(
  swarm: SwarmFile,
  options: RunOptions,
  peer: HostedPeer,
  { ticket, bootstrap, listen }: Contact,
  { ageMs, generation, teamKey }: RunHistory,
): PeerOrder {
  const { name, cluster, isHolder } = peer
  const { run, peers } = swarm
  const own: PeerConfig = peers.find((one) => one.name === name) ?? {
    name,
    cluster: '',
    slowdown: 1,
    listen: [],
    local: false,
  }
  const { corpus, model } = ownInputs(swarm, peer)
  const warmStart = isHubReference(run.warmStart ?? '') ? run.warmStart : model
  const layout = isPrivate(run) ? layoutOf(run.data) : {}
  const { threads, microBatch = own.microBatch, maxMemory, int8, engine, device, command } = options
  const { maxUpload, maxDownload, allowSleep, stopAfter, until } = options
  const given = {
    ...{ cluster, maxUpload, maxDownload, allowSleep, stopAfter, until, psk: options.psk },
    relay: [...swarm.relays, ...options.relay],
    ...(!isHolder && { threads, microBatch, maxMemory, int8, engine, device, command, corpus, ...layout }),
    ...(isExternal(run) && model !== undefined && !isHubReference(model) && { model }),
  }
  const { run: id, invitation } = readTicket(ticket)
  const place = { name, run: `${swarm.name}-${id.slice(0, 8)}` }
  const plan = encodePlan({
    kind: 'host',
    run: place.run,
    generation,
    threads: isHolder ? undefined : threads,
    model: run.model.module === undefined ? undefined : readFileSync(run.model.module),
    peer: {
      ...resolveOptions(given, { listen }),
      ...emulated({ ...swarm, peers: [...peers, own] }, own, ageMs),
      ...{ name, bootstrap, run: id, invitation, founder: false, mdns: true, folder: '', threads: 1 },
      role: isHolder ? 'holder' : 'replica',
      verbose: options.verbose,
      teamKey,
      swarm: { ...swarm, run: { ...run, data: { ...portableRun(run).data, ...layout }, warmStart } },
    },
  })
  return { ...place, plan, cwd: process.cwd(), ...processSettings(swarm) }
}
