// Tells how the leader and the voters change in a storm, from each peer's state before and after an event.

import { isVoter } from '../../../protocol/core/ledger/configuration.js'
import type { PeerState } from '../../../protocol/core/state.js'
import type { TraceLine } from '../options.js'

export const roles = [
  'founded',
  'elected after silence',
  'elected after a lost connection',
  'elected where nobody led',
  'elected by transfer',
  'deposed by a newer term',
  'deposed without its voters',
  'deposed by its user',
  'deposed to be revoked',
  'deposed as it votes no more',
  'deposed by the majority’s state',
  'voters grew',
  'voter replaced that was gone',
  'voter replaced that left',
  'voters shrank',
  'both sets agreed',
  'healed after another digest',
] as const

type Role = (typeof roles)[number]

export class RoleChanges {
  readonly #states = new Map<string, PeerState>()
  /** What each candidate's election will count as. */
  readonly #candidacies = new Map<string, Role | null>()

  /** The changes that one event of a peer has caused. */
  after(line: TraceLine, state: PeerState): readonly Role[] {
    const { peer, event } = line
    const before = event.type === 'started' ? state : (this.#states.get(peer) ?? state)
    this.#states.set(peer, state)
    const mayCampaign = event.type === 'started' || (event.type === 'timer' && event.name === 'election')
    if (mayCampaign) this.#candidacies.set(peer, candidacyOf(before))
    if (received(line, 'take-over')) this.#candidacies.set(peer, 'elected by transfer')
    return [
      before.lead === null && state.lead !== null ? this.#candidacies.get(peer) : null,
      reported(line, 'deposed') ? depositionOf(line, before, state) : null,
      voterChangeOf(before, state),
      received(line, 'heal') && recovers(line) ? ('healed after another digest' as const) : null,
    ].flatMap((role) => role ?? [])
  }
}

const received = ({ event }: TraceLine, type: 'take-over' | 'heal'): boolean =>
  event.type === 'message' && event.message.type === type

const reportsIn = ({ effects }: TraceLine) =>
  effects.flatMap((effect) => (effect.type === 'report' ? [effect.report] : []))

const reported = (line: TraceLine, type: 'deposed'): boolean =>
  reportsIn(line).some((one) => one.type === type)

const recovers = (line: TraceLine): boolean =>
  reportsIn(line).some((one) => one.type === 'refused' && one.what === 'own outer state')

function candidacyOf({ replica, leader, connected, setup }: PeerState): Role | null {
  if (replica?.ledger.index === 0 && replica.log.length === 0) return 'founded'
  if (leader === null) return 'elected where nobody led'
  if (leader === setup.self.id) return null
  return connected.includes(leader) ? 'elected after silence' : 'elected after a lost connection'
}

function depositionOf(line: TraceLine, before: PeerState, after: PeerState): Role {
  const { replica, setup, leaving, term } = after
  if (term > before.term) return 'deposed by a newer term'
  if (recovers(line)) return 'deposed by the majority’s state'
  if (replica !== null && !isVoter(replica.configuration, setup.self.id)) return 'deposed as it votes no more'
  const handsOver = line.effects.some((one) => one.type === 'send' && one.message.type === 'take-over')
  if (!handsOver) return 'deposed without its voters'
  return leaving ? 'deposed by its user' : 'deposed to be revoked'
}

/** The change of voters that a leader has just proposed, if any. */
function voterChangeOf(before: PeerState, { lead, replica }: PeerState): Role | null {
  if (
    lead === null ||
    replica === null ||
    replica.configuration.index === before.replica?.configuration.index
  )
    return null
  const { voters, next } = replica.configuration
  if (next === null) return before.replica?.configuration.next ? 'both sets agreed' : null
  if (next.length !== voters.length) return next.length > voters.length ? 'voters grew' : 'voters shrank'
  const replaced = voters.filter((id) => !next.includes(id)).map((id) => lead.proposed.members.get(id))
  if (replaced.some((member) => member?.left)) return 'voter replaced that left'
  return replaced.some((member) => !member?.present) ? 'voter replaced that was gone' : null
}
