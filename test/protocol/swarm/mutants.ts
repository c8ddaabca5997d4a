// Safety rules of the protocol, and how to disable each of them by replacing one piece of compiled code.

export interface Mutant {
  /** The rule that no longer holds. */
  readonly rule: string
  /** Seed of a storm that detects this quickly, to be tried first. Changes to the code may require another one. */
  readonly seed: number
  /** Compiled file of src/protocol/core, and a piece of code that occurs in it once. */
  readonly file: string
  readonly code: string
  readonly instead: string
}

export const mutants: readonly Mutant[] = [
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
    seed: 145,
    file: 'election.js',
    code: '!atLeastAsComplete(ask.last, own)',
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
    seed: 274,
    file: 'following/leader-claims.js',
    code: 'if (epoch === state.epoch && term < state.term)',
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
    seed: 33,
    file: 'leading/replication.js',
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
    file: 'leading/replication.js',
    code: 'voter === self ? lead.durable',
    instead: 'voter === self ? lead.head.index',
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
    seed: 4,
    file: 'following/following.js',
    code: 'termAt(replica, index) !== term)',
    instead: 'termAt(replica, index) === null)',
  },
  {
    rule: 'in a new term, only committed entries are sure to match the log of the leader',
    seed: 231,
    file: 'terms.js',
    code: 'changeReplica(ctx, { matched: replica.ledger.index, waiting: null })',
    instead: '0',
  },
  {
    rule: 'a voter has caught up before it votes',
    seed: 5,
    file: 'leading/configuring.js',
    code: 'proved: here && steady && current && knowsAll',
    instead: 'proved: true',
  },
  {
    rule: 'an assignment is settled once',
    seed: 1,
    file: 'ledger/apply-entry.js',
    code: 'state.open.delete(id)',
    instead: 'state.open',
  },
  {
    rule: 'only its own worker can give up a round',
    seed: 29,
    file: 'leading/arrivals.js',
    code: 'if (lead.head.open.get(id)?.worker !== from)',
    instead: 'if (lead.head.open.get(id) === undefined)',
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
    rule: 'a worker asks for a turn to merge what it trained apart',
    seed: 97,
    file: 'apart/returning.js',
    code: 'hasTurn || isWaiting ? {} : { apart: true }',
    instead: '{}',
  },
  {
    rule: 'workers merge one at a time',
    seed: 2,
    file: 'apart/merge-turns.js',
    code: 'isTurnOpen(head) || replica.applied',
    instead: 'replica.applied',
  },
  {
    rule: 'a turn to merge starts from the newest version',
    seed: 2,
    file: 'apart/merge-turns.js',
    code: ' || replica.applied < head.version',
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
    rule: 'steps taken apart move the schedule on',
    seed: 2,
    file: 'ledger/apply-entry.js',
    code: 'Math.floor((apart.steps * sizes[i]) / size)',
    instead: '0',
  },
  {
    rule: 'returned data that a round does not take stays free',
    seed: 1,
    file: 'ledger/apply-entry.js',
    code: 'returned: free.slice(0, -1)',
    instead: 'returned: []',
  },
  {
    rule: 'a home keeps its text when it becomes a replica',
    seed: 56,
    file: 'leading/promoting.js',
    code: 'next.home?.text',
    instead: 'undefined',
  },
  {
    rule: 'what a home has not trained waits for that home',
    seed: 56,
    file: 'ledger/ledger.js',
    code: 'own.length > 0',
    instead: 'false',
  },
  {
    rule: 'a slow home takes the least tokens too',
    seed: 86,
    file: 'leading/planning.js',
    code: 'text === undefined ? 0 : leastSteps(text, run)',
    instead: '0',
  },
  {
    rule: 'a small text rests instead of taking short rounds',
    seed: 56,
    file: 'homes/standing.js',
    code: 'stepsOfHome(home, round)',
    instead: 'stepsOfHome({ ...home, leastSteps: 1 }, round)',
  },
  {
    rule: 'a home that returns goes on where it was in its text',
    seed: 56,
    file: 'ledger/apply-entry.js',
    code: '...known, size: home.tokens',
    instead: 'size: home.tokens',
  },
]
