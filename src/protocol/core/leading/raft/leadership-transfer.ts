// Hands leadership to another voter before this leader leaves, is revoked or stops being a voter.

import type { PeerId } from '../../../../base/ids.js'
import { isVoter } from '../../ledger/configuration.js'
import { lastPoint } from '../../ledger/log.js'
import { type StepContext, send } from '../../step-context.js'
import { stepDown } from '../../terms.js'
import { nameOf } from './proposals.js'
import { progressOf } from './replication.js'

/**
 * Returns the connected voter with the most complete log, or null if no voter can take over.
 *
 * @param except voters that are about to be removed too
 */
export function successorOf(ctx: StepContext, except: readonly PeerId[] = []): PeerId | null {
  const { lead, replica, setup, connected } = ctx.state
  if (lead === null || replica === null) return null
  const { voters, next } = replica.configuration
  const eligible = voters.filter(
    (voter) =>
      voter !== setup.self.id &&
      !except.includes(voter) &&
      (next === null || next.includes(voter)) &&
      connected.includes(voter) &&
      lead.proposed.members.get(voter)?.present === true,
  )
  const matchIndex = (voter: PeerId) => progressOf(ctx, voter).match
  return eligible.sort((a, b) => matchIndex(b) - matchIndex(a))[0] ?? null
}

/**
 * Steps down, and tells the successor to start an election at once. Voters grant such a vote even though they have just
 * heard from this leader.
 *
 * @param reason why this peer steps down
 */
export function transferLeadership(ctx: StepContext, successor: PeerId, reason: string): void {
  const { generation, term, replica } = ctx.state
  if (replica === null) return
  const { match } = progressOf(ctx, successor)
  send(ctx, successor, { type: 'take-over', epoch: generation, term })
  const behind = lastPoint(replica).index - match
  const note = behind > 0 ? `, which still lacks ${behind} ${behind === 1 ? 'entry' : 'entries'}` : ''
  stepDown(ctx, `${reason}; handing over to ${nameOf(ctx, successor)}${note}`)
}

/**
 * Hands over once a change of voters is committed, if the change removed this leader or the leader is being stopped. It
 * has to lead until then (Raft dissertation, section 4.2.2). If the run has finished meanwhile, the leader stays to
 * conclude it.
 */
export function transferIfReplaced(ctx: StepContext): void {
  const { lead, replica, setup, leaving } = ctx.state
  if (lead === null || replica === null || lead.proposed.finished !== null) return
  const { configuration, ledger } = replica
  const votes = isVoter(configuration, setup.self.id)
  if (configuration.index > ledger.index || (votes && !leaving)) return
  const reason = votes && leaving ? leaving : 'it is no longer a voter'
  const successor = successorOf(ctx)
  if (successor !== null) transferLeadership(ctx, successor, reason)
  else if (!votes) stepDown(ctx, reason)
}
