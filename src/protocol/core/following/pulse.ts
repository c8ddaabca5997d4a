// The pulse: a member's answer to a heartbeat, which says what it holds and what it is doing.

import type { AssignmentId } from '../../../base/ids.js'
import { turnRequest } from '../apart/returning.js'
import type { Pulse } from '../messages.js'
import type { PeerState } from '../state.js'
import { delegateOf } from '../validation/delegating.js'
import { awaitsValidation } from '../validation/measuring.js'
import { isFetchingModel } from './newest.js'
import { unsettled } from './offering.js'
import { isSavingResult } from './saving-best.js'

/** All open assignments that this worker knows to be its own. */
export function assignmentsOf(state: PeerState): readonly AssignmentId[] {
  const { now, queued } = state.worker
  return [
    ...unsettled(state).map(({ manifest }) => manifest.assignment),
    ...(now.phase === 'idle' ? [] : [now.assignment.id]),
    ...queued.map(({ id }) => id),
  ]
}

/** Whether this replica is still fetching or computing versions that it lacks. */
function isCatchingUp({ replica, installing }: PeerState): boolean {
  if (installing) return true
  if (replica === null || replica.broken !== null || replica.healing !== null) return false
  return replica.waiting !== null || replica.applied < replica.ledger.version
}

/** Whether this peer has work left that the leader of a finished run should wait for. */
const isBusyEnding = (state: PeerState): boolean =>
  isCatchingUp(state) ||
  isFetchingModel(state) ||
  isSavingResult(state) ||
  hasDecisiveValidation(state) ||
  (!state.sentFinalStats && delegateOf(state) === state.setup.self.id)

/** Whether a validation is running that decides which version is the best, or that the leader has delegated. */
export const hasDecisiveValidation = (state: PeerState): boolean =>
  awaitsValidation(state) && (state.setup.examples !== undefined || delegateOf(state) !== null)

/** The phase that this peer reports. At the end of a run, `fetching` asks the leader to wait for any remaining work. */
export function phaseOf(state: PeerState): Pulse['phase'] {
  if (state.finishing !== null && isBusyEnding(state)) return 'fetching'
  const { phase } = state.worker.now
  return phase === 'idle' && unsettled(state).length > 0 ? 'offering' : phase
}

/** Whether to tell the leader of a pause. That expires all open rounds, so finished rounds get their verdicts first. */
export const asksForPause = (state: PeerState): PeerState['paused'] =>
  state.paused && unsettled(state).every(({ manifest }) => manifest.apart !== undefined) && state.paused

/** Answers a heartbeat that was sent at `beat` by the leader's clock. */
export function pulse(state: PeerState, beat: number): Pulse {
  const { replica, worker, generation, term } = state
  const index = replica?.waiting?.entries.at(-1)?.index ?? replica?.matched ?? 0
  const hasUsableState = replica !== null && replica.healing === null
  const paused = asksForPause(state)
  return {
    type: 'pulse',
    epoch: generation,
    term,
    beat,
    index,
    held: hasUsableState ? { version: replica.applied, stateDigest: replica.stateDigest } : null,
    phase: phaseOf(state),
    assignments: assignmentsOf(state),
    step: worker.now.phase === 'training' ? worker.now.step : 0,
    ...turnRequest(state),
    ...(paused && { paused }),
    ...(state.validation.own && { validated: state.validation.own }),
  }
}
