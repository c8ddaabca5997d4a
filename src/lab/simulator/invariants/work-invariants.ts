// Invariants of work: every local step belongs to one round, and every round gets one verdict.

import type { AssignmentId, PeerId, Version } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import type { Effect } from '../../../protocol/core/events.js'
import type { AdmitEntry, Assignment, Verdict } from '../../../protocol/core/ledger/entries.js'
import type { LedgerState, Shard } from '../../../protocol/core/ledger/ledger.js'
import { batchShareOf, type Interval, intervalsOf } from '../../../protocol/inner/round-plan.js'
import { violated } from './invariant-violation.js'

/** Keeps track of every committed assignment and verdict. */
export class WorkInvariants {
  readonly #given = new Map<AssignmentId, Assignment>()
  readonly #verdictOf = new Map<AssignmentId, Verdict>()
  readonly #openOf = new Map<PeerId, readonly AssignmentId[]>()
  readonly #merges = new MergeInvariants()
  /** The round of each local step, by the index of a shard or by its owner. Steps of failed rounds are removed. */
  readonly #steps = new Map<number | PeerId, Map<number, AssignmentId>>()
  /** The fewest steps in a round of each site. */
  readonly #owners = new Map<PeerId, number>()
  readonly #sites = new Map<PeerId, PeerId>()

  /** @param unit the least part of a batch that can be assigned */
  constructor(private readonly unit: number) {}

  /** @param leastSteps set if the peer has a dataset of its own */
  admitted({ peer, through }: AdmitEntry, leastSteps: number | undefined): void {
    if (leastSteps !== undefined) this.#sites.set(peer, through?.limits?.site ?? peer)
    if (leastSteps !== undefined) this.#owners.set(peer, leastSteps)
    else if (this.#owners.has(peer)) violated(`${peer} was admitted again without its dataset`)
  }

  #shardOf({ worker, shard }: Assignment): number | PeerId {
    return this.#sites.get(worker) ?? shard
  }

  #stepsOf(shard: number | PeerId): Map<number, AssignmentId> {
    return this.#steps.getOrInsertComputed(shard, () => new Map())
  }

  /**
   * A step of a shard is assigned again only after its first round failed. The rounds of
   * a worker form a chain.
   */
  given(assignment: Assignment): void {
    const { id, worker, after } = assignment
    const shard = this.#shardOf(assignment)
    if (
      assignment.merge === undefined &&
      assignment.steps * batchShareOf(assignment) < (this.#owners.get(worker) ?? 0)
    )
      violated(`${id} of ${worker} has fewer tokens than a site's round must have`)
    this.#checkSite(assignment)
    const open = this.#openOf.get(worker) ?? []
    if ((open.at(-1) ?? null) !== after)
      violated(`${worker} is assigned ${id} after ${after}, but ${open.join() || 'nothing'} is open`)
    this.#openOf.set(worker, [...open, id])
    this.#given.set(id, assignment)
    for (const step of this.#positionsIn(intervalsOf(assignment))) {
      const other = this.#stepsOf(shard).get(step)
      if (other !== undefined)
        violated(`step ${step} of shard ${shard} is assigned to both ${other} and ${id}`)
      this.#stepsOf(shard).set(step, id)
    }
  }

  settled(entry: Verdict): void {
    const { assignment: id, worker, index } = entry
    const first = this.#verdictOf.get(id)
    if (first !== undefined)
      violated(`assignment ${id} has two verdicts: entries ${first.index} and ${index}`)
    const given = this.#given.get(id)
    if (given === undefined) return violated(`assignment ${id} was never made`)
    if (given.worker !== worker)
      violated(`the verdict on ${id} names ${worker}; it was assigned to ${given.worker}`)
    this.#verdictOf.set(id, entry)
    this.#openOf.set(
      worker,
      (this.#openOf.get(worker) ?? []).filter((open) => open !== id),
    )
    this.#merges.settled(entry, given)
    const taken = entry.kind === 'apply' ? (entry.steps * batchShareOf(given)) / this.unit : 0
    for (const step of this.#positionsIn(intervalsOf(given)).slice(taken))
      this.#stepsOf(this.#shardOf(given)).delete(step)
  }

  /** The rounds that a site has open are those of one team, which has no machine of another site. */
  #checkSite({ id, worker, head = worker, merge, sharing }: Assignment): void {
    const site = this.#sites.get(worker)
    if (site === undefined || merge !== undefined) return
    if (this.#sites.get(head) !== site) violated(`the head of ${id} belongs to another site`)
    if (sharing?.members.some((one) => this.#sites.get(one.id) !== site))
      violated(`${id} shares its steps with another site`)
    const open = [...this.#sites].flatMap(([peer, its]) => (its === site && this.#openOf.get(peer)) || [])
    for (const other of open.flatMap((one) => this.#given.get(one) ?? []))
      if (other.merge === undefined && other.head !== head)
        violated(`${id} and ${other.id} are separate contributions of one site`)
  }

  /** Nothing of a machine's part leaves its site. */
  checkPrivacy(effect: Effect): void {
    const sent = effect.type === 'send' ? effect.message : effect
    if (sent.type !== 'publish-contribution' && sent.type !== 'offer') return
    const { assignment, staysInSite, loss, parts = [] } = sent.manifest
    const round = this.#given.get(assignment)
    if (round === undefined || !this.#sites.has(round.worker)) return
    if (round.head !== undefined || staysInSite) violated(`part ${assignment} leaves its site`)
    if (parts.some((part) => !Object.is(part.loss, loss)))
      violated(`${assignment} has the losses of its parts`)
    if ([sent.manifest, ...parts].some(({ shared }) => shared?.agreement))
      violated(`${assignment} has the cosine similarities of its parts`)
  }

  /** A worker may delete a contribution only when its verdict is committed. */
  forgotten(assignment: AssignmentId, outcome: Verdict['kind']): void {
    const verdict = this.#verdictOf.get(assignment)
    if (verdict?.kind !== outcome)
      violated(
        `contribution ${assignment} was deleted as '${outcome}', but its verdict is ${verdict?.kind ?? 'not committed'}`,
      )
  }

  /**
   * Every step of a shard up to the last assigned one has been trained (maybe apart), is being trained, or
   * waits to be assigned again.
   */
  checkIntervals({ shards }: LedgerState): void {
    const common = shards.filter(({ owner }) => owner === undefined)
    for (const [index, { owner, reserved, returned }] of shards.entries()) {
      const shard = owner ?? index
      const steps = this.#stepsOf(shard)
      const waiting = new Set(this.#positionsIn(returned))
      let unassigned = 0
      for (let step = 0; step < reserved; step += this.unit) {
        const isAssigned = steps.has(step)
        const isWaiting = waiting.has(step)
        if (isAssigned && isWaiting)
          violated(`step ${step} of shard ${shard} is assigned and waiting at once`)
        if (!isAssigned && !isWaiting) unassigned += this.unit
      }
      const lost = unassigned - (typeof shard === 'number' ? this.#merges.stepsOn(shard, common) : 0)
      if (lost !== 0) violated(`${lost} steps of shard ${shard} are lost`)
      for (const step of steps.keys())
        if (step >= reserved) violated(`step ${step} of shard ${shard} is not reserved`)
    }
  }

  #positionsIn(intervals: readonly Interval[]): number[] {
    const { unit } = this
    const positions: number[] = []
    for (const { position, steps } of intervals)
      for (let i = 0; i < Math.floor(steps / unit); i++) positions.push(position + i * unit)
    return positions
  }
}

class MergeInvariants {
  #latest: Version = 0
  /** The steps that each merge has added to the run. */
  readonly #counted: number[] = []
  /** The most steps that any merge has named, by peer and by the version at which it lost its leader. */
  readonly #taken = new Map<string, number>()

  settled(entry: Verdict, { id, base }: Assignment): void {
    if (entry.kind !== 'apply' || entry.apart === undefined) return
    if (base < this.#latest)
      violated(`merge ${id} starts from version ${base}, before the merge of version ${this.#latest}`)
    this.#latest = entry.version
    if (entry.apart.steps === 0) violated(`merge ${id} brings nothing that the run did not have`)
    this.#counted.push(entry.apart.steps)
    for (const { peer, since, steps } of entry.apart.stints ?? [])
      this.#taken.set(`${peer} ${since}`, Math.max(steps, this.#taken.get(`${peer} ${since}`) ?? 0))
    const [counted, taken] = [sum(this.#counted), sum([...this.#taken.values()])]
    if (counted > taken)
      violated(`with merge ${id} the run counts ${counted} steps apart, but ${taken} were taken`)
  }

  /** How far merges have moved a shard along its schedule. */
  stepsOn(shard: number, shards: readonly Shard[]): number {
    const size = sum(shards.map((one) => one.size))
    return sum(this.#counted.map((steps) => Math.floor((steps * shards[shard].size) / size)))
  }
}
