// Network settings that a peer chooses before it starts.
import type { AdmissionPolicy } from '../protocol/ports/admission.js'
import type { MeshHandlers, SharedLink } from '../protocol/ports/mesh.js'
import type { Attempt } from '../protocol/ports/paths.js'
import type { LinkConfig } from '../protocol/swarmfile/schema.js'
import type { Caps } from './flow/budget.js'
import type { ReachOptions } from './reach/reach.js'

export interface MeshOptions {
  /** This peer's identity, from `generateIdentity`. A restarted peer needs the same one. */
  readonly privateKey: Uint8Array
  /** Multiaddrs to listen on; port 0 takes any free port. */
  readonly listen: readonly string[]
  /** Multiaddrs to advertise; by default those listened on. With none, those of other peers are not shared either. */
  readonly announce?: readonly string[] | null
  /** Multiaddrs to dial until they answer. */
  readonly bootstrap?: readonly string[]
  /** Is given a function that adds such an address later. */
  readonly onBootstrap?: (add: (address: string) => void) => void
  /** Whether to find peers on the local network. */
  readonly mdns: boolean
  readonly handlers: MeshHandlers
  /** Key of a private network, as in a swarm.key file. Peers with a different key, or none, cannot connect. */
  readonly psk?: Uint8Array | null
  /** Decides who may join; without one, any peer that connects may. */
  readonly admissionPolicy?: AdmissionPolicy | null
  /** Links to emulate between clusters. */
  readonly links: readonly LinkConfig[]
  /** Set if other peers share the emulated links; by default this peer has them to itself. */
  readonly sharedLine?: SharedLink | null
  /** This peer's own cluster, if known before it enters a run. */
  readonly cluster: string
  /** Limits on this peer's total traffic; none by default. */
  readonly caps?: Caps
  /** Folder for unfinished large downloads, so that a restarted peer can resume them; null for none. */
  readonly partial?: string | null
  /** How to reach peers on other networks, and be reached; by default only the local network is used. */
  readonly reach?: ReachOptions | null
  /** Relays to reach others through, if `reach` is not set. */
  readonly relays?: readonly string[]
  /** Called after every attempt to dial an address. */
  readonly attempted?: (attempt: Attempt) => void
  /** Called if an earlier process runs with the same key. Its IP address is null if it is behind a relay. */
  readonly alreadyRunning?: (ip: string | null) => void
  readonly log: (message: string) => void
}
