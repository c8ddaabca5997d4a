// Rules that too few storms depend on, and how to disable each of them.
import type { LawMutant } from './law-mutants.js'
import type { recoveryLaws } from './recovery-laws.js'

export const recoveryMutants: readonly LawMutant<typeof recoveryLaws>[] = [
  {
    rule: 'a worker gives up a term whose leader is silent',
    law: 'a worker that believed a false term returns to its leader before it is evicted',
    file: 'following/leader-claims.js',
    code: 'heardLeaderAt > unresponsiveMs',
    instead: 'heardLeaderAt > Infinity',
  },
  {
    rule: 'a worker on standby forgets that it could not train without a leader',
    law: 'a worker without a round forgets that it could not train without a leader',
    file: 'following/member.js',
    code: 'resetApartIfUnused(ctx);',
    instead: '',
  },
  {
    rule: 'the leader finishes the revocation of a site',
    law: 'a site is revoked completely, even if the voter that asked for it is revoked first',
    file: 'leading/raft/heartbeats.js',
    code: 'finishRevocations(ctx);',
    instead: '',
  },
  {
    rule: 'a part that missed its average does not hold up the other sites',
    law: 'the rounds of a site end with that of its head, even if a machine does not answer',
    file: 'leading/raft/heartbeats.js',
    code: 'expireStrandedParts(ctx);',
    instead: '',
  },
  {
    rule: 'a machine that failed gets another chance in its site',
    law: 'a machine that failed takes the steps of its site again',
    file: 'sites/progress.js',
    code: 'leftOut.filter(isDue)',
    instead: '[]',
  },
  {
    rule: 'a machine whose parts are invalid is revoked',
    law: "a site's faulty first machine is revoked, and its other machines go on",
    file: 'leading/arrivals.js',
    code: 'refuseInvalidParts(ctx, assignment, manifest)',
    instead: '',
  },
  {
    rule: 'the only voter hands over before it is revoked',
    law: 'a leader that is left as the only voter is still revoked',
    file: 'leading/raft/configuring.js',
    code: 'null && isBeingRevoked',
    instead: 'null && false',
  },
  {
    rule: 'a head accepts what the learning rates allow',
    law: "a site's head that sends tiny updates does not leave out its other machines",
    file: 'teams/head.js',
    code: 'collecting.allowedStepNorm',
    instead: '0',
  },
]
