// Forms the group in which a team's engines add up their gradients, and keeps it for as long as the members are the same.
//
// torch.distributed neither encrypts nor authenticates. So each member first proves that it has the same owner, and what
// the ranks need to find each other travels over the peers' own connections.

import type { AssignmentId, PeerId } from '../../base/ids.js'
import { meeting, type StoreEntries } from '../../protocol/ports/group.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import type { GroupOffer } from '../../protocol/wire/shared-steps.js'

export interface GroupParts {
  readonly trainer: Pick<Trainer, 'info' | 'meet'>
  /** What only a peer with this machine's team key can say. Its connection shows that it is that peer. */
  proofOf(peer: PeerId): string
  /** This machine's address towards these members; null unless it reaches all of them within its cluster's network. */
  addressTowards(peers: readonly PeerId[]): string | null
  now(): number
  warn(message: string): void
}

/** How a member talks to the others while they meet. */
export interface Meeting {
  readonly team: AssignmentId
  /** The offer of each member, in the team's order. */
  readonly offers: ReadonlyMap<PeerId, GroupOffer | undefined>
  readonly limitMs: number
  /** Sends entries to the others, and returns those that have arrived since. Null once a member has left. */
  relay(entries: StoreEntries): StoreEntries | null
}

/** Members that could not connect try again after this time, and then after four times as long. */
const firstRetryMs = 60_000

export class TeamGroups {
  #formed: { readonly members: string; readonly by: AssignmentId } | null = null
  #blocked: { readonly members: string; readonly at: number; readonly forMs: number } | null = null
  #address = ''

  constructor(
    private readonly self: PeerId,
    private readonly parts: GroupParts,
  ) {}

  /** Undefined if this machine cannot be in a group with these members now. */
  offerTo(members: readonly PeerId[]): GroupOffer | undefined {
    const { group } = this.parts.trainer.info
    const address = this.parts.addressTowards(members.filter((id) => id !== this.self))
    if (group === undefined || address === null || this.isBlockedFor(members)) return
    this.#address = address
    const formed = this.#formed?.members === members.join() && { formedBy: this.#formed.by }
    return { ...group, proof: this.parts.proofOf(this.self), ...formed }
  }

  /** Whether these members could not connect, and it is too early to try again. */
  isBlockedFor(members: readonly PeerId[]): boolean {
    const blocked = this.#blocked
    return blocked?.members === members.join() && this.parts.now() < blocked.at + blocked.forMs
  }

  /** Whether these offers make a group. All members see the same offers, so they agree. */
  accepts(offers: Meeting['offers']): boolean {
    const backend = offers.get(this.self)?.backend
    return [...offers].every(([id, one]) => one?.proof === this.parts.proofOf(id) && one.backend === backend)
  }

  /** Whether all of these members are still in the group of an earlier round. */
  isFormedFor(offers: Meeting['offers']): boolean {
    return this.#formed !== null && [...offers.values()].every((one) => one?.formedBy === this.#formed?.by)
  }

  /** Resolves to whether the engine is in a new group with these members. */
  async form({ team, offers, limitMs, relay }: Meeting): Promise<boolean> {
    const [members, all] = [[...offers.keys()].join(), [...offers.values()] as GroupOffer[]]
    this.#formed = null
    const { trainer, warn } = this.parts
    const plan = {
      ranks: all.map(({ ranks }) => ranks),
      place: [...offers.keys()].indexOf(this.self),
      address: this.#address,
      seconds: limitMs / 1000,
    }
    const reply = await meeting((request) => trainer.meet!(request), plan, relay)
    if (!reply.isOver) return false
    if (reply.failure === null) {
      this.#formed = { members, by: team }
      return true
    }
    const before = this.#blocked?.members === members ? this.#blocked : null
    this.#blocked = {
      members,
      at: this.parts.now(),
      forMs: before === null ? firstRetryMs : 4 * before.forMs,
    }
    if (before === null)
      warn(
        `This machine could not connect to its team with ${all[0].backend} at ${plan.address} (${reply.failure}). They exchange their gradients over skein's connections, which is slower. Open all TCP ports between them, or name their network's interface in NCCL_SOCKET_IFNAME.`,
      )
    return false
  }

  /** A group that has failed is formed anew. */
  forget(): void {
    this.#formed = null
  }
}
