// Rules that save time or bytes, and how to disable each of them.
import type { Mutant } from './mutants.js'
import type { placementLaws } from './placement-laws.js'
import type { teamLaws } from './team-laws.js'

/** A rule whose absence the storms do not detect. The targeted test named by `law` has to fail without it. */
export type LawMutant<Laws = typeof teamLaws> = Omit<Mutant, 'seed'> & { readonly law: keyof Laws }

export const placementMutants: readonly LawMutant<typeof placementLaws>[] = [
  {
    rule: 'votes move between clusters',
    law: 'a vote moves to each new cluster with one snapshot, and then stays',
    file: 'leading/configuring.js',
    code: 'added === undefined',
    instead: 'true',
  },
  {
    rule: 'three clusters have equal votes',
    law: 'five voters survive the loss of the first cluster',
    file: 'leading/placement.js',
    code: 'if (isEven)',
    instead: 'if (false)',
  },
  {
    rule: 'commits stay within one of two clusters',
    law: 'the majority moves to the leader if there are two clusters',
    file: 'leading/placement.js',
    code: 'if (isEven)',
    instead: 'if (true)',
  },
  {
    rule: 'a replaced replica is demoted',
    law: 'a vote moves to each new cluster with one snapshot, and then stays',
    file: 'leading/promoting.js',
    code: '!staysReplica(one)',
    instead: 'false',
  },
  {
    rule: 'the validator is not demoted',
    law: 'the validator stays a replica',
    file: 'leading/promoting.js',
    code: 'name === setup.run.validation.by',
    instead: 'false',
  },
  {
    rule: 'the founder is not demoted',
    law: 'the founder stays a replica',
    file: 'leading/promoting.js',
    code: 'id === setup.founder',
    instead: 'false',
  },
  {
    rule: 'a demotion is repeated',
    law: 'a peer that missed its demotion is told again',
    file: 'leading/leader.js',
    code: 'pulse.held !== null',
    instead: 'false',
  },
  {
    rule: 'only a receiver subscribes to other clusters',
    law: 'one copy of a contribution serves all replicas of a cluster',
    file: 'following/subscriptions.js',
    code: 'isReceiver ?',
    instead: 'true ?',
  },
  {
    rule: 'a former receiver unsubscribes',
    law: 'a new leader becomes the receiver of its cluster',
    file: 'following/subscriptions.js',
    code: '!now.includes(cluster)',
    instead: 'false',
  },
  {
    rule: 'entries wait for the receiver',
    law: 'one copy of a contribution serves all replicas of a cluster',
    file: 'leading/replication.js',
    code: 'payloadsOf(entry).length > 0',
    instead: 'false',
  },
  {
    rule: 'entries do not wait for a silent receiver',
    law: 'a receiver that hangs is replaced',
    file: 'leading/replication.js',
    code: 'ctx.at - answeredBeatAt >= unresponsiveMs',
    instead: 'false',
  },
]

export const lawMutants: readonly LawMutant[] = [
  {
    rule: 'the leader does not fetch what a head will bring',
    law: 'only its head sends, once a round',
    file: 'leading/arrivals.js',
    code: 'comesWithTeam(lead.proposed, manifest.assignment)',
    instead: 'false',
  },
  {
    rule: 'a head offers nothing before it has the average',
    law: 'its head offers only the average, even to a new leader',
    file: 'following/offering.js',
    code: 'ctx.state.worker.collecting?.assignment === manifest.assignment',
    instead: 'false',
  },
  {
    rule: 'a member waits for the download of its head',
    law: 'its members fetch the model once their head has it',
    file: 'following/worker.js',
    code: 'awaitsHead(ctx.state, assignment.id)',
    instead: 'false',
  },
  {
    rule: 'a replica gives its team the exact model',
    law: 'its members fetch the model once their head has it',
    file: 'teams/forming.js',
    code: 'replica ? others : []',
    instead: 'replica ? [] : []',
  },
  {
    rule: 'a replica is preferred as head',
    law: 'its replica is its head',
    file: 'teams/forming.js',
    code: 'rank(a) - rank(b)',
    instead: '0',
  },
  {
    rule: 'a team counts as one worker',
    law: 'it is one worker of Alg. 3, whose pseudo-gradient is the mean of its machines',
    file: 'leading/arrivals.js',
    code: 'shareOfTeam(rounds, lead.proposed, setup.run)',
    instead: 'rounds.length',
  },
  {
    rule: 'parts count by their tokens',
    law: 'with the recipe, each machine keeps the weight that it has in a flat run',
    file: 'teams/forming.js',
    code: '(plan?.share ?? 1)',
    instead: '1',
  },
  {
    rule: 'a head does not wait for a lost machine',
    law: 'a lost machine costs only its own round, even the head',
    file: 'teams/heading.js',
    code: 'connected.includes(one.worker)',
    instead: 'true',
  },
  {
    rule: 'a head does not wait for long',
    law: 'it goes on without a late machine, whose contribution still counts',
    file: 'teams/heading.js',
    code: '!isOverdue',
    instead: 'true',
  },
  {
    rule: 'a member that was left out sends at once',
    law: 'it goes on without a late machine, whose contribution still counts',
    file: 'following/worker.js',
    code: 'leaveTeamOf(ctx, entry.worker, entry.index)',
    instead: 'false',
  },
  {
    rule: 'machines of a cluster wait for each other',
    law: 'machines that join at different times fall into step',
    file: 'leading/assigning.js',
    code: 'awaitingTeam(ctx, split, idle)',
    instead: '[]',
  },
  {
    rule: 'waiting is no overhead',
    law: 'waiting at the head does not count as a slow link',
    file: 'leading/arrivals.js',
    code: '- waitedMs',
    instead: '',
  },
  {
    rule: 'the size of each part is checked',
    law: 'a machine that sends far too much is revoked, and none of it is applied',
    file: 'teams/judging.js',
    code: 'judged?.problem !== null',
    instead: '!judged',
  },
  {
    rule: 'a doubted machine is in no team',
    law: 'a machine that sends nonsense of the usual size cannot hide in the average',
    file: 'teams/forming.js',
    code: 'isDoubted(ctx, id)',
    instead: 'false',
  },
  {
    rule: 'an average has only rounds of its team',
    law: 'a head cannot settle the rounds of others, or one twice',
    file: 'teams/judging.js',
    code: 'unused.delete(assignment)',
    instead: 'true',
  },
  {
    rule: 'a team has at most 16 machines',
    law: 'it has several teams if it is large',
    file: 'teams/forming.js',
    code: 'Math.ceil(ids.length / maxTeam)',
    instead: '1',
  },
  {
    rule: 'a single cluster has no teams',
    law: 'nothing changes while it is the only one',
    file: 'teams/grouping.js',
    code: 'cluster !== present[0].cluster',
    instead: 'true',
  },
]
