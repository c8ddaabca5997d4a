// An election among three voters: requests from candidates and the voters' answers.
import assert from 'node:assert/strict'
import type { PeerId } from '../../../src/base/ids.js'
import type { AskVote, Heartbeat, Vote } from '../../../src/protocol/core/messages.js'
import { type Driven, founder, ledgerOf, other, third } from './driven.js'

export const three = [founder, other, third]
/** The last entry of all three logs. */
export const end = { index: ledgerOf(three).index, term: 1 }

export const ask = (term: number, changes: Partial<AskVote> = {}): AskVote => {
  return { type: 'ask-vote', epoch: 0, term, pre: false, transfer: false, last: end, ...changes }
}
export const grant = (term: number, changes: Partial<Vote> = {}): Vote => {
  return { type: 'vote', epoch: 0, term, pre: false, granted: true, reason: '', ...changes }
}
export const heartbeat = (term: number): Heartbeat => {
  return { type: 'heartbeat', epoch: 0, term, index: 0, version: 0, beat: 0, elapsedMs: 0, replicasAt: 0 }
}
/** What a voter keeps on disk: its term and its vote. */
export const hardOf = ({ state: { term, vote } }: Driven) => [term, vote]
/** Whether the voter granted its latest vote to this candidate, and why. */
export const answer = (driven: Driven, to: PeerId): [boolean, string] => {
  const vote = driven.sent(to, 'vote').at(-1) ?? assert.fail(`no answer to ${to}`)
  return [vote.granted, vote.reason]
}
