// Checks the invariants of the protocol after every event of a simulation, which ends as
// soon as one is violated.

import type { Hash, Index, PeerId, Term, Version } from '../../../base/ids.js'
import { applyEntry } from '../../../protocol/core/ledger/apply-entry.js'
import { allVoters } from '../../../protocol/core/ledger/configuration.js'
import { type Entry, type EntryOf, payloadsOf, verdictsOf } from '../../../protocol/core/ledger/entries.js'
import type { Configuration, LedgerState } from '../../../protocol/core/ledger/ledger.js'
import { entryAt, lastPoint, termAt } from '../../../protocol/core/ledger/log.js'
import type { Message } from '../../../protocol/core/messages.js'
import type { PeerState, Replica } from '../../../protocol/core/state.js'
import { shareUnit } from '../../../protocol/inner/round-plan.js'
import { leastSteps } from '../../../protocol/outer/site-shares.js'
import { type Snapshot, VersionBroken } from '../../../protocol/outer/snapshot.js'
import { maxBatchParts } from '../../../protocol/recipe/shared-steps.js'
import type { RunConfig } from '../../../protocol/swarmfile/run-schema.js'
import type { VirtualDisk } from '../disk.js'
import type { OuterSteps } from '../outer-steps.js'
import type { SimulatedPeer } from '../peer.js'
import { checkPeerBounds, checkReplicaBounds } from './bounds.js'
import { violated } from './invariant-violation.js'
import { isMajorityOf, LeaderInvariants } from './leader-invariants.js'
import { WorkInvariants } from './work-invariants.js'

/** The content of a disk that matters for committing entries. */
type DiskContent = Pick<VirtualDisk, 'log' | 'payloads'>

/** Sees every state of a swarm, and records every committed entry. */
export class Invariants {
  readonly work: WorkInvariants
  readonly #leaders: LeaderInvariants
  readonly #digestOf = new Map<Version, Hash>()
  readonly #versionOf = new Map<string, Version>()
  /** The last entry of each peer's committed log that has been compared. */
  readonly #comparedOf = new Map<string, Index>()
  readonly #committed: Entry[] = []
  /** The term in which each entry was committed, which may be later than its own. */
  readonly #committedIn: Term[] = []
  readonly #seen = new Map<string, PeerState>()
  /** The content of wiped disks. */
  readonly #lost = new Map<PeerId, DiskContent>()
  /** The state according to the committed ledger; `#outer` is null once a version cannot be computed. */
  #ledger: LedgerState
  #outer: Snapshot | null

  constructor(
    /** The initial snapshot of the run. */
    first: Snapshot,
    private readonly outerSteps: OuterSteps,
    private readonly peers: ReadonlyMap<PeerId, SimulatedPeer>,
    private readonly run: RunConfig,
  ) {
    const mayShareSteps = run.recipe !== undefined && (run.outer.aggregate || run.data.at === 'home')
    this.work = new WorkInvariants(run.inner.split ? shareUnit : mayShareSteps ? 1 / maxBatchParts : 1)
    this.#leaders = new LeaderInvariants(peers)
    this.#ledger = first.ledger
    this.#outer = first
    this.#digestOf.set(first.ledger.version, first.stateDigest)
  }

  /** The committed ledger, from its first entry. */
  get committed(): readonly Entry[] {
    return this.#committed
  }

  /** The state after the committed ledger. */
  get ledger(): LedgerState {
    return this.#ledger
  }

  check(peer: SimulatedPeer, state: PeerState): void {
    const { name } = peer
    const before = this.#seen.get(name)
    this.#seen.set(name, state)
    this.#leaders.checkTerm(peer, state, before, this.#ledger)
    if (state.replica !== null && state.leader !== before?.leader)
      this.#leaders.checkFollowed(name, state, this.#ledger)
    if (state.replica !== null && state.replica !== before?.replica)
      this.#checkReplica(peer, state.replica, before?.replica ?? null)
    if (state.replica !== null && state.lead === null) this.#leaders.checkMatched(name, state, state.replica)
    if (state.replica === null) this.#forgetHeld(name)
    if (state.lead !== null && state.lead !== before?.lead)
      this.#leaders.checkLead(name, state, state.lead, before, (term) => this.#newestBefore(term))
    checkPeerBounds(name, state)
  }

  /** Called when a peer loses its memory, after which it may hold an older version again. */
  forget(name: string): void {
    this.#forgetHeld(name)
    this.#seen.delete(name)
  }

  #forgetHeld(name: string): void {
    this.#versionOf.delete(name)
    this.#comparedOf.delete(name)
  }

  /** Called before a disk is wiped. Its content still counts for entries that it acknowledged. */
  wiped({ id, name, disk: { log, payloads } }: SimulatedPeer): void {
    this.forget(name)
    this.#lost.set(id, { log, payloads: new Map(payloads) })
  }

  /** Votes and acknowledgements must be durable before they are sent, including the payloads involved. */
  sent(peer: SimulatedPeer, message: Message): void {
    if (message.type === 'vote' && message.granted && !message.pre) this.#leaders.voted(peer, message.term)
    if (message.type === 'appended' && message.ok && !this.#holds(peer.disk, message.index))
      violated(
        `${peer.name} acknowledges entry ${message.index}, which is not durable there with its payload`,
      )
  }

  /** Names of peers whose state has a flipped bit or was computed from one that had. */
  get corrupted(): readonly string[] {
    return [...this.peers.values()].flatMap(({ name, memory }) => {
      const replica = memory?.driver.state.replica
      const held = replica == null ? undefined : memory?.snapshots.get(replica.applied)
      return held !== undefined && this.outerSteps.isCorrupt(held.outer) ? [name] : []
    })
  }

  /** All replicas that have computed the newest version have the same one. */
  checkAgreement(): void {
    const digests = new Map<Hash, string>()
    for (const { name, memory } of this.peers.values()) {
      const replica = memory?.driver.state.replica
      if (replica?.applied === this.#ledger.version) digests.set(replica.stateDigest, name)
    }
    if (digests.size > 1)
      violated(`${[...digests.values()].join(' and ')} hold different versions ${this.#ledger.version}`)
  }

  /** Whether a disk has the log up to an entry, including its payloads. */
  #holds(disk: VirtualDisk, index: Index): boolean {
    const { log, payloads } = disk
    if (index > lastPoint(log).index) return false
    return log.log.every(
      (entry) => entry.index > index || payloadsOf(entry).every((payload) => payloads.has(payload)),
    )
  }

  #checkReplica(peer: SimulatedPeer, replica: Replica, before: Replica | null): void {
    const { name } = peer
    const { ledger, applied, healing } = replica
    checkReplicaBounds(name, replica, before)
    this.#compare(peer, replica, before)
    if (healing !== null) {
      this.#versionOf.delete(name)
      return
    }
    if (replica.stateDigest !== this.#digestOf.get(applied) && !this.outerSteps.explains(replica.stateDigest))
      violated(`${name} holds a version ${applied} that differs from the one that results from the ledger`)
    if (applied < (this.#versionOf.get(name) ?? 0)) violated(`the version of ${name} fell to ${applied}`)
    this.#versionOf.set(name, applied)
    if (applied > ledger.version) violated(`${name} holds version ${applied} before its entry is committed`)
  }

  /** The last entry that was committed in an earlier term. */
  #newestBefore(term: Term): Entry | undefined {
    return this.#committed[this.#committedIn.findLastIndex((committedIn) => committedIn < term)]
  }

  /** All replicas commit the same entries in the same order. */
  #compare(peer: SimulatedPeer, replica: Replica, before: Replica | null): void {
    const { name } = peer
    const { index } = replica.ledger
    const from = Math.max(this.#comparedOf.get(name) ?? 0, replica.base.index)
    if (index < (this.#comparedOf.get(name) ?? 0)) violated(`the ledger of ${name} fell to entry ${index}`)
    for (let i = from + 1; i <= index; i++) {
      const entry = entryAt(replica, i)
      if (entry === undefined) continue
      const known = this.#committed[i - 1]
      if (known === undefined) this.#commit(peer, entry, before?.configuration ?? replica.configuration)
      else if (known !== entry && JSON.stringify(known) !== JSON.stringify(entry))
        violated(
          `entry ${i} differs between replicas:\n${JSON.stringify(known)}\n${JSON.stringify(entry)} (${name})`,
        )
    }
    this.#comparedOf.set(name, index)
  }

  /**
   * Called when an entry is committed for the first time. A majority of the voters must have it
   * and its payload on disk.
   *
   * @param configuration the newest one in the log of the peer that commits
   */
  #commit({ name, memory }: SimulatedPeer, entry: Entry, configuration: Configuration): void {
    const { index } = entry
    if (index !== this.#committed.length + 1)
      violated(`${name} commits entry ${index} before its predecessors`)
    const leads = memory?.driver.state.lead?.term
    if (leads !== undefined && leads < this.#ledger.term)
      violated(`${name}, whose term ${leads} is over, commits entry ${index} in term ${this.#ledger.term}`)
    this.#ledger = applyEntry(this.#ledger, entry)
    const holders = allVoters(configuration).filter((voter) =>
      [this.peers.get(voter)?.disk, this.#lost.get(voter)].some(
        (disk) => disk !== undefined && holdsEntry(disk, entry),
      ),
    )
    if (!isMajorityOf(configuration, holders))
      violated(
        `entry ${index} (${entry.kind}) is committed by ${name}, but of the voters only ${holders.join(', ')} have it on disk`,
      )
    this.#committed.push(entry)
    this.#committedIn.push(memory?.driver.state.term ?? entry.term)
    for (const verdict of verdictsOf(entry)) this.work.settled(verdict)
    if (entry.kind === 'apply') this.#takeOuterStep(entry)
    if (entry.kind === 'admit') this.work.admitted(entry, entry.home && leastSteps(entry.home, this.run))
    if (entry.kind === 'assign') this.work.given(entry.assignment)
  }

  /** Computes the vectors that result from the ledger, which every holder of this version must have. */
  #takeOuterStep(entry: EntryOf<'apply'>): void {
    const before = this.#outer
    if (before === null) return
    const payload = this.#payload(entry, entry.payload)
    try {
      this.#outer = this.outerSteps.next(before, entry, this.#ledger, payload)
      this.#digestOf.set(this.#ledger.version, this.#outer.stateDigest)
    } catch (error) {
      if (!(error instanceof VersionBroken)) throw error
      this.#outer = null
    }
  }

  #payload({ index }: Entry, payload: Hash): Uint8Array {
    const holder = [...this.peers.values()].find(({ disk }) => disk.payloads.has(payload))
    return holder?.disk.payloads.get(payload) ?? violated(`no peer has payload ${payload} of entry ${index}`)
  }
}

/** Whether a disk has this entry with its payload, or a later snapshot. */
function holdsEntry({ log, payloads }: DiskContent, entry: Entry): boolean {
  if (entry.index <= log.base.index) return true
  if (termAt(log, entry.index) !== entry.term) return false
  return payloadsOf(entry).every((payload) => payloads.has(payload))
}
