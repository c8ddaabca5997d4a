// How a peer ended, as reported to its user, with a remedy if it could not continue.
import { UserError } from '../../base/user-error.js'
import type { PeerOutcome } from '../options/peer-options.js'
import type { Ending } from '../runtime/driver.js'

/**
 * @param failure that of the peer's latest round, if it failed
 * @throws UserError if the peer could not continue
 */
export function outcomeOf({ outcome, reason }: Ending, failure: Error | null): PeerOutcome {
  switch (outcome) {
    case 'finished':
      return { kind: 'finished', reason }
    case 'stopped':
      return { kind: 'stopped' }
    case 'failed':
      // Its own remedy is better: an unreadable text, for one, has nothing to do with learning rates.
      if (failure instanceof UserError) throw failure
      throw new UserError(
        'training',
        `training could not continue: ${reason}`,
        'lower run.inner.learningRate or run.outer.learningRate, check run.outer.formulas if you wrote any, or look at the events of the last rounds in events.jsonl',
      )
    case 'turned-away':
      throw new UserError(
        'refused',
        `the run does not accept this peer: ${reason}`,
        'fix that and join again; a revoked peer needs a new ticket from a member and a new folder (--out)',
      )
  }
}
