// Safety rules of the protocol, and how to disable each of them by replacing one piece of compiled code.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'

export interface Mutant {
  /** The rule that no longer holds. */
  readonly rule: string
  /** Seed of a storm that detects this quickly, to be tried first. `SKEIN_UPDATE_SEEDS=1` replaces outdated ones. */
  readonly seed: number
  /** Compiled file of src/protocol/core, and a piece of code that occurs in it once. */
  readonly file: string
  readonly code: string
  readonly instead: string
  /** What the storm has to report, if one invariant in particular should detect this. */
  readonly reported?: RegExp
}

/** The mutant's compiled file, with its rule disabled. */
export function mutatedCode({ rule, file, code, instead }: Omit<Mutant, 'seed'>): string {
  const pieces = readFileSync(new URL(`../../../src/protocol/core/${file}`, import.meta.url), 'utf8').split(
    code,
  )
  const found = `dist/src/protocol/core/${file} has this code ${pieces.length - 1} times, not once: ${code}`
  assert.equal(pieces.length, 2, `${found}\nupdate the mutant of the rule "${rule}"`)
  return pieces.join(instead)
}

export const mutants: readonly Mutant[] = [
  {
    rule: 'a pause ends when its member continues',
    seed: 900014,
    file: 'leading/membership/pauses.js',
    code: 'paused === (member.paused ?? false)',
    instead: '!paused || member.paused',
  },
  {
    rule: 'a vote is durable before it is given',
    seed: 4,
    file: 'election.js',
    code: 'persistTerm(ctx, [{ to: from, message: answer() }])',
    instead: 'send(ctx, from, answer())',
  },
  {
    rule: 'there is one vote per term',
    seed: 11,
    file: 'election.js',
    code: 'vote !== null && vote !== from',
    instead: 'false',
  },
  {
    rule: 'only a candidate with a complete log gets a vote',
    seed: 160,
    file: 'election.js',
    code: '!isAtLeastAsUpToDate(ask.last, own)',
    instead: 'false',
  },
  {
    rule: 'only a voter can be a candidate',
    seed: 4,
    file: 'election.js',
    code: "if (!mayLead(ctx, from))\n        return refuse(ctx, 'candidate'",
    instead: "if (false) return refuse(ctx, 'candidate'",
  },
  {
    rule: 'a leader of an older term is refused',
    seed: 446,
    file: 'following/leader-claims.js',
    code: 'if (generation === state.generation && term < state.term)',
    instead: 'if (false)',
  },
  {
    rule: 'only a replica may claim to lead',
    seed: 4,
    file: 'terms.js',
    code: 'isVoter(replica.configuration, from)',
    instead: 'true',
  },
  {
    rule: 'entries of earlier terms are only committed together with one of the current term',
    seed: 42,
    file: 'leading/raft/replication.js',
    code: 'termAt(replica, reached) === lead.term ? reached : replica.ledger.index',
    instead: 'reached',
  },
  {
    rule: 'an entry is committed by a majority',
    seed: 4,
    file: 'ledger/configuration.js',
    code: '[Math.floor(set.length / 2)]',
    instead: '[0]',
  },
  {
    rule: 'while two sets vote, a majority of both is needed to commit',
    seed: 4,
    file: 'ledger/configuration.js',
    code: 'Math.min(reached(voters), reached(next))',
    instead: 'Math.max(reached(voters), reached(next))',
  },
  {
    rule: 'a leader only counts its own entries once they are durable',
    seed: 2,
    file: 'leading/raft/replication.js',
    code: 'voter === self ? lead.durable',
    instead: 'voter === self ? lead.proposed.index',
  },
  {
    rule: 'a payload is durable before the entry that names it is acknowledged',
    seed: 2,
    file: 'following/following.js',
    code: 'entries.findIndex((entry) => missingPayload(replica, entry) !== undefined)',
    instead: '-1',
  },
  {
    rule: 'entries are durable before they are acknowledged',
    seed: 2,
    file: 'following/following.js',
    code: "emit(ctx, { type: 'persist', hard: null, entries: taken, thenSend })",
    instead:
      "send(ctx, from, thenSend[0].message); emit(ctx, { type: 'persist', hard: null, entries: taken, thenSend: [] })",
  },
  {
    rule: 'entries that do not continue the log are refused',
    seed: 4,
    file: 'following/following.js',
    code: 'termAt(replica, prev.index) !== prev.term',
    instead: 'false',
  },
  {
    rule: 'entries that contradict the leader are replaced',
    seed: 554,
    file: 'following/following.js',
    code: 'termAt(replica, index) !== term)',
    instead: 'termAt(replica, index) === null)',
  },
  {
    rule: 'in a new term, only committed entries are sure to match the log of the leader',
    seed: 331,
    file: 'terms.js',
    code: 'changeReplica(ctx, { matched: replica.ledger.index, waiting: null })',
    instead: '0',
  },
  {
    rule: 'a voter has caught up before it votes',
    seed: 20,
    file: 'leading/raft/configuring.js',
    code: 'proved: here && steady && hasCaughtUp(ctx, id)',
    instead: 'proved: true',
  },
  {
    rule: 'an assignment is settled once',
    seed: 2,
    file: 'ledger/apply-entry.js',
    code: 'state.open.delete(id)',
    instead: 'state.open',
  },
  {
    rule: 'only its own worker can give up a round',
    seed: 29,
    file: 'leading/arrivals.js',
    code: 'if (lead.proposed.open.get(id)?.worker !== from)',
    instead: 'if (lead.proposed.open.get(id) === undefined)',
  },
  {
    rule: 'a payload is kept while an entry names it',
    seed: 2,
    file: 'following/payloads.js',
    code: '!named.has(payload)',
    instead: 'true',
  },
  {
    rule: 'a majority of the voters decides which state is right',
    seed: 38,
    file: 'following/agreement.js',
    code: 'isMajority(all, votersWith(inquiry, digest))',
    instead: 'votersWith(inquiry, digest).includes(setup.self.id)',
  },
  {
    rule: 'payloads that nothing names are deleted',
    seed: 217,
    file: 'following/payloads.js',
    code: 'dropped.length === 0',
    instead: 'true',
  },
  {
    rule: 'a worker asks for a turn to merge what it trained without a leader',
    seed: 97,
    file: 'apart/returning.js',
    code: 'hasTurn || isWaiting ? {} : { apart: true }',
    instead: '{}',
  },
  {
    rule: 'workers merge one at a time',
    seed: 2,
    file: 'apart/merge-turns.js',
    code: 'isTurnOpen(proposed) || replica.applied',
    instead: 'replica.applied',
  },
  {
    rule: 'a turn to merge starts from the newest version',
    seed: 2,
    file: 'apart/merge-turns.js',
    code: ' || replica.applied < proposed.version',
    instead: '',
  },
  {
    rule: 'the ledger remembers what it has merged',
    seed: 2,
    file: 'ledger/apply-entry.js',
    code: 'unionOfStints(state.merged ?? [], apart.stints)',
    instead: '[]',
  },
  {
    rule: 'a worker gives up its own model once the run has it',
    seed: 97,
    file: 'apart/returning.js',
    code: '{ apart: null, rejoined }',
    instead: '{ rejoined }',
  },
  {
    rule: 'steps taken without a leader advance the schedule',
    seed: 2,
    file: 'ledger/apply-entry.js',
    code: 'Math.floor((apart.steps * sizes[i]) / size)',
    instead: '0',
  },
  {
    rule: 'returned data that a round does not take stays free',
    seed: 3,
    file: 'ledger/apply-entry.js',
    code: 'returned: free.slice(0, -1)',
    instead: 'returned: []',
  },
  {
    rule: 'a site keeps its dataset when it becomes a replica',
    seed: 56,
    file: 'leading/membership/promoting.js',
    code: 'member.home?.text',
    instead: 'undefined',
  },
  {
    rule: 'what a site has not trained waits for that site',
    seed: 56,
    file: 'ledger/ledger.js',
    code: 'own.length > 0',
    instead: 'false',
  },
  {
    rule: 'a slow site trains on at least run.data.leastTokens too',
    seed: 86,
    file: 'leading/scheduling/planning.js',
    code: 'text === undefined ? 0 : leastSteps(text, run)',
    instead: '0',
  },
  {
    rule: 'a site with a small dataset skips rounds instead of taking short ones',
    seed: 56,
    file: 'sites/progress.js',
    code: 'due = stepsOfSite(site,',
    instead: 'due = stepsOfSite({ ...site, leastSteps: 1 },',
  },
  {
    rule: 'a site that returns continues from its position in its dataset',
    seed: 56,
    file: 'ledger/apply-entry.js',
    code: '...known, size: home.tokens',
    instead: 'size: home.tokens',
  },
  {
    rule: 'the machines of a site train on one shard',
    seed: 1_000_012,
    file: 'ledger/ledger.js',
    code: 'owner === site',
    instead: 'owner === worker',
  },
  {
    rule: 'each machine of a site trains on at least run.data.leastTokens',
    seed: 1_000_029,
    file: 'sites/progress.js',
    code: 'site.leastSteps)',
    instead: '1)',
  },
  {
    rule: 'a part without a head is not published outside its site',
    seed: 1_000_012,
    file: 'following/offering.js',
    code: 'if (manifest.staysInSite)',
    instead: 'if (false)',
  },
  {
    rule: "a site's part is not offered to the leader",
    seed: 1_000_012,
    file: 'following/offering.js',
    code: 'if (!manifest.staysInSite)',
    instead: 'if (true)',
  },
  {
    rule: 'the loss of a part stays in its site',
    seed: 1_000_012,
    file: 'sites/parts.js',
    code: 'parts.map(told)',
    instead: 'parts',
  },
  {
    rule: 'a team in a federated run is a site, not a cluster',
    seed: 1_000_012,
    file: 'teams/leader/grouping.js',
    code: 'return siteOf(member)',
    instead: 'return member.cluster',
  },
  {
    rule: 'a site has one round at a time',
    seed: 1_000_012,
    file: 'sites/teams.js',
    code: '.some(isBusy)',
    instead: '.some(() => false)',
  },
  {
    rule: 'an average settles every round in it',
    seed: 1000001,
    file: 'ledger/apply-entry.js',
    code: '(entry.parts ?? [])',
    instead: '[]',
  },
  {
    rule: 'an average with a settled round is refused',
    seed: 1000160,
    file: 'teams/leader/judging.js',
    code: 'ledger.open.get(part.assignment)',
    instead: 'ledger.open.get(part.assignment) ?? own.round',
  },
  {
    rule: "a member's own speed does not decide how long it waits for its head's announcement",
    seed: 20_819_001_692,
    file: 'teams/member.js',
    code: 'round.headWaitMs ?? Infinity',
    instead: 'Infinity',
    reported: /^no version has followed/,
  },
  {
    rule: 'a member that had lost its head offers it the part when they meet again',
    seed: 93_975_451,
    file: 'following/offering.js',
    code: 'formerHeadFor(ctx.state, manifest)',
    instead: 'null',
    reported: /^no version has followed/,
  },
  {
    rule: "a ticket's use is committed before it is confirmed",
    seed: 3,
    file: 'leading/membership/redeeming.js',
    code: '!needsUse(replica.ledger, applicant)',
    instead: '!needsUse(lead.proposed, applicant)',
  },
  {
    rule: "a ticket's last use goes to one machine",
    seed: 24,
    file: 'leading/membership/redeeming.js',
    code: 'ticketProblem(lead.proposed, applicant) === null && needsUse',
    instead: 'ticketProblem(ctx.state.replica.ledger, applicant) === null && needsUse',
  },
]
