// The limits on how long workers wait for each other, and how to disable each of them.
import type { LawMutant } from './law-mutants.js'
import type { waitingLaws } from './waiting-laws.js'

export const waitingMutants: readonly LawMutant<typeof waitingLaws>[] = [
  {
    rule: "a site's head repeats its announcement",
    law: "a site's head does not wait in vain for a machine that has restarted",
    file: 'teams/heading.js',
    code: 'isPrivate(setup.run)',
    instead: 'false',
  },
  {
    rule: "the wait for an announcement follows from the head's link",
    law: 'a restarted member does not wait long for an announcement that it has missed',
    file: 'teams/teamwork.js',
    code: 'round.headWaitMs ?? Infinity',
    instead: 'Infinity',
  },
  {
    rule: 'a far slower machine is in no team',
    law: 'a team does not include a far slower machine',
    file: 'teams/forming.js',
    code: '!delays(fastestOf(proposed))',
    instead: 'true',
  },
  {
    rule: 'the leader fetches a part whose head is late',
    law: 'a member sends its contribution itself if its head has a far later deadline',
    file: 'leading/arrivals.js',
    code: '!isHeadLate(lead, manifest, ctx.at)',
    instead: 'true',
  },
  {
    rule: 'long waits end with a heartbeat',
    law: 'a worker stops waiting for an overdue teammate',
    file: 'leading/raft/heartbeats.js',
    code: 'endLongWaits(ctx);',
    instead: '',
  },
  {
    rule: 'the wait for a lone round is limited',
    law: "a joiner stops waiting for a single worker's step, and does not wait for it again",
    file: 'leading/scheduling/assigning.js',
    code: 'mayWait && awaitsLoneRound(ctx)',
    instead: 'awaitsLoneRound(ctx)',
  },
  {
    rule: 'a far faster worker gets a new deadline',
    law: 'a fast joiner does not train until the deadline of a slow founder',
    file: 'leading/scheduling/cadence.js',
    code: 'maxStretch * cadence.speed',
    instead: 'Infinity',
  },
  {
    rule: 'alignment stretches a round only so far',
    law: 'a fast worker does not align its round with a far longer one',
    file: 'leading/scheduling/round-times.js',
    code: 'maxStretch * usualMs',
    instead: 'Infinity',
  },
  {
    rule: 'a synchronous round does not wait for an extended deadline',
    law: 'synchronous rounds do not wait ever longer for a worker that hangs',
    file: 'leading/scheduling/assigning.js',
    code: 'if (isInOvertime(lead, round, at))',
    instead: 'if (false)',
  },
  {
    rule: 'the end does not wait for an extended deadline',
    law: 'a synchronous run ends on time although a worker hangs',
    file: 'leading/stop.js',
    code: '!isInOvertime(lead, round, at)',
    instead: 'true',
  },
  {
    rule: 'a window does not wait for an extended deadline',
    law: 'sites do not wait ever longer for one that hangs',
    file: 'leading/scheduling/cadence.js',
    code: '!isInOvertime(lead, round, at)',
    instead: 'true',
  },
  {
    rule: "a site's wait follows from the assigned steps",
    law: "a site's head waits only for the steps that a slow machine was given",
    file: 'teams/forming.js',
    code: 'fixedStepsFor(lead, run, id, conditions)',
    instead: 'localSteps',
  },
  {
    rule: 'the wait for a merge turn is limited',
    law: 'workers train while the merge before theirs takes long',
    file: 'leading/scheduling/assigning.js',
    code: 'mayWait ? mergeQueue : []',
    instead: 'mergeQueue',
  },
  {
    rule: 'the wait for a control is limited',
    law: 'a suspect that was never refused does not lose its round for lack of a control',
    file: 'leading/watching.js',
    code: '!isInOvertime(lead, round, at + lateBeatMs)',
    instead: 'true',
  },
]
