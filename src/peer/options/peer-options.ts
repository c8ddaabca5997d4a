// The options for starting one peer, and how it ended: the contract between the node and the commands.

import type { RunId } from '../../base/ids.js'
import type { CertificateFiles } from '../../network/reach/certificate.js'
import type { Role } from '../../protocol/core/ledger/entries.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { SharedLink } from '../../protocol/ports/mesh.js'
import type { PaceChange } from '../../protocol/ports/trainer.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { Invitation } from '../../protocol/wire/certificates.js'
import type { TableOptions } from './table.js'

/** Rows of the table that a peer gets in another form. */
type Resolved = 'psk' | 'announce' | 'tlsCertificate' | 'tlsKey' | 'relay' | 'device'

export interface PeerOptions extends Omit<TableOptions, Resolved> {
  /** The swarm file after defaults and overrides; null for a peer that joins a run with no file. */
  readonly swarm: SwarmFile | null
  /** This peer's name, which must be unique in the run. */
  readonly name: string
  /** Whether this peer founds the run, as the first in the file does. Others wait until they find it. */
  readonly founder: boolean
  /** Addresses to dial, in addition to peers found by mDNS. */
  readonly bootstrap: readonly string[]
  /** Is given a function that adds such an address later. */
  readonly onBootstrap?: (add: (address: string) => void) => void
  /** The only run that this peer will join, according to its ticket. */
  readonly run: RunId | null
  /** The ticket's invitation, which admits this peer. */
  readonly invitation: Invitation | null
  /** For a machine that stays: the id of the stage that it has checked. The peer stops when a later one begins. */
  readonly checkedStage?: RunId
  /** The key of a private network, in the format of swarm.key files; null for none. */
  readonly psk: Uint8Array | null
  /** The secret of the machines that its owner has started together with this one. */
  readonly teamKey?: string
  /** The addresses to announce to other peers; null for those it listens on. */
  readonly announce: readonly string[] | null
  /** The threads that were asked for a user's program, which otherwise chooses its own. */
  readonly programThreads?: number
  /** The GPU that was asked for; null if none or several were. */
  readonly device: number | null
  /** The GPUs that were asked for, if there are several. */
  readonly devices?: readonly number[] | 'all'
  /** The user's program that trains, with its arguments. */
  readonly command?: readonly string[]
  /** Whether the swarm's stop rule was typed just now, so that it holds whatever that program says. */
  readonly isStopTyped?: boolean
  readonly slowdown: number
  /** The emulated duration of a step, whatever it takes on this machine; by default `slowdown` decides. */
  readonly stepMs?: number
  /** Changes in the emulated device's speed; none by default. */
  readonly paceChanges?: readonly PaceChange[]
  /** The run folder, shared by the run's peers on this machine. */
  readonly folder: string
  readonly threads: number
  /** How many peers `up` starts on this machine. */
  readonly localPeers?: number
  /** How many training peers `up` expects on all machines, including those of `--hosts`. */
  readonly machines?: number
  /** An emulated line shared with other peers on this machine; by default the peer has its own. */
  readonly sharedLine?: SharedLink | null
  readonly mdns: boolean
  /** Relays that connect this peer with others, in addition to those contained in `bootstrap`. */
  readonly relays: readonly string[]
  /** The certificate for listening on secure WebSockets; null for a self-signed one. */
  readonly certificate: CertificateFiles | null
  readonly role: Role
  readonly verbose: boolean
}

/** How a peer ended. */
export type PeerOutcome =
  | { readonly kind: 'finished'; readonly reason: string }
  /**
   * Asked to stop (Ctrl-C): its state is saved, and `--resume` continues from there. `isOnTime` is set if a peer
   * without a swarm file left at the time given by `for` or `until`.
   */
  | { readonly kind: 'stopped'; readonly isOnTime?: true }

/** Why a peer has finished although its run has not. */
export const loopEnded = "this peer's loop has ended"

/** The reason for stopping all of a run's peers at once, so that none continues without the others. */
export const allStop = new DOMException('The whole run stops.', 'AbortError')

/** Starts a peer and runs it to its end. Rejects with a `UserError` if the user can fix the problem. */
export type RunPeer = (
  options: PeerOptions,
  report: (record: EventRecord) => void,
  stop: AbortSignal,
) => Promise<PeerOutcome>
