// Hands leadership to another voter before this leader leaves, is revoked or stops being a voter.

import type { PeerId } from '../../../base/ids.js'
import { isVoter } from '../ledger/configuration.js'
import { lastPoint } from '../ledger/log.js'
import { type StepContext, send } from '../step-context.js'
import { stepDown } from '../terms.js'
import { nameOf } from './proposals.js'
import { progressOf } from './replication.js'

/**
 * The connected voter with the most complete log.
 *
 * @param except voters that are about to go themselves
 */
export function successorOf(ctx: StepContext, except: readonly PeerId[] = []): PeerId | null {
  const { lead, replica, setup, connected } = ctx.state
  if (lead === null || replica === null) return null
  const { voters, next } = replica.configuration
  const able = voters.filter(
    (voter) =>
      voter !== setup.self.id &&
      !except.includes(voter) &&
      (next === null || next.includes(voter)) &&
      connected.includes(voter) &&
      lead.head.members.get(voter)?.present === true,
  )
  const complete = (voter: PeerId) => progressOf(ctx, voter).match
  return able.sort((a, b) => complete(b) - complete(a))[0] ?? null
}

/**
 * Lets the successor run for leader at once: voters will not object that the current leader is still alive.
 *
 * @param reason why this peer steps down
 */
export function transferLeadership(ctx: StepContext, successor: PeerId, reason: string): void {
  const { epoch, term, replica } = ctx.state
  if (replica === null) return
  const { match } = progressOf(ctx, successor)
  send(ctx, successor, { type: 'take-over', epoch, term })
  const behind = lastPoint(replica).index - match
  const note = behind > 0 ? `, which still lacks ${behind} ${behind === 1 ? 'entry' : 'entries'}` : ''
  stepDown(ctx, `${reason}; handing over to ${nameOf(ctx, successor)}${note}`)
}

/**
 * A leader that is being removed as a voter leads until its removal is committed, but no longer (Raft
 * dissertation, section 4.2.2). If the run ends meanwhile, it concludes it, as no one would be elected then.
 * A leader that was stopped during a change of voters hands over once that change is committed.
 */
export function transferIfReplaced(ctx: StepContext): void {
  const { lead, replica, setup, leaving } = ctx.state
  if (lead === null || replica === null || lead.head.finished !== null) return
  const { configuration, ledger } = replica
  const votes = isVoter(configuration, setup.self.id)
  if (configuration.index > ledger.index || (votes && !leaving)) return
  const reason = votes && leaving ? leaving : 'it is no longer a voter'
  const successor = successorOf(ctx)
  if (successor !== null) transferLeadership(ctx, successor, reason)
  else if (!votes) stepDown(ctx, reason)
}
