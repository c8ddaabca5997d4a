// The machines of a team in one process, whose messages arrive at once unless a test holds them back.
import { assignmentId, type PeerId, peerId } from '../../../src/base/ids.js'
import { type StepExchange, StepExchanges } from '../../../src/peer/runtime/step-exchange.js'
import { type GroupParts, TeamGroups } from '../../../src/peer/runtime/team-groups.js'
import type { World } from '../../../src/peer/runtime/world.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import type { StepChannel } from '../../../src/protocol/ports/mesh.js'
import type { StepMessage } from '../../../src/protocol/wire/shared-steps.js'

export class LocalTeam {
  readonly ids: readonly PeerId[]
  readonly sent: { from: PeerId; to: PeerId; message: StepMessage }[] = []
  readonly disconnected = new Set<PeerId>()
  readonly hear = new Map<PeerId, Parameters<StepChannel['listen']>[0]>()
  readonly #exchanges: readonly StepExchanges[]

  constructor(
    size: number,
    world: Pick<World, 'now' | 'later' | 'yieldToEventLoop'>,
    private readonly times = { startMs: 2_000, waitMs: 500 },
    isOfSite?: (peer: PeerId) => boolean,
    /** What each member needs for a group. With this, the leader expects one. */
    private readonly groupParts?: (member: number) => GroupParts,
  ) {
    this.ids = Array.from({ length: size }, (_, i) => peerId(`member-${i}`))
    this.#exchanges = this.ids.map((self, member) => {
      const steps: StepChannel = {
        listen: (hear) => void this.hear.set(self, hear),
        send: (to, message) => {
          if (this.disconnected.has(to)) return false
          this.sent.push({ from: self, to, message })
          queueMicrotask(() => this.hear.get(to)?.(self, message))
          return true
        },
      }
      const groups = groupParts && new TeamGroups(self, groupParts(member))
      return new StepExchanges({ mesh: { self, steps, call: () => {} }, world, clip: 1, isOfSite, groups })
    })
  }

  /** Begins a member's round. */
  open(
    member: number,
    round: Pick<Assignment, 'shard' | 'position' | 'steps' | 'plan'>,
    { team = 1, ids = this.ids } = {},
  ): StepExchange {
    const sharing = { team: assignmentId(team), members: ids.map((id) => ({ id })), ...this.times }
    const group = this.groupParts && { mayGroup: true }
    return this.#exchanges[member].open({
      ...round,
      deadlineMs: 20_000,
      sharing: { ...sharing, ...group },
    } as unknown as Assignment)!
  }
}
