// Explains to a user why a member did not admit their machine.

import type { RunId } from '../../base/ids.js'
import { isoMinute } from '../../base/iso-minute.js'
import type { Refusal } from '../../protocol/ports/admission.js'
import { CLOCK_TOLERANCE_MS } from '../../protocol/wire/certificates.js'

/**
 * @param run the run that this peer has a ticket or certificates for; null if it has none
 * @param now this machine's clock, in ms since 1970
 */
export function refusalText(refusal: Refusal, run: RunId | null, now: number): string {
  switch (refusal.kind) {
    case 'later':
      return 'it has not joined a run yet'
    case 'unconfirmed':
      return "only the run's leader can confirm a ticket, and this member reaches none at the moment"
    case 'expired':
      return `the ticket expired on ${isoMinute(refusal.at)}${clockNote(refusal.now, now)}`
    case 'revoked':
      return refusal.reason === undefined
        ? 'this peer, its ticket, or the member that signed it was revoked'
        : `this machine was revoked: ${refusal.reason}`
    case 'used-up':
      return 'the ticket admits a limited number of machines and has been used up'
    case 'closed':
      return 'the ticket admits no new machines, because one that held it was revoked'
    case 'out-of-scope':
      return 'it is in another run of the same founder, for which this ticket is not valid'
    case 'refused':
      return run === null
        ? 'it only admits peers with a ticket, and this one has none'
        : `it does not belong to run ${run.slice(0, 12)}, or that run does not accept this ticket`
  }
}

/** A note to append if two clocks differ by more than the tolerance; otherwise empty. */
function clockNote(theirs: number, ours: number): string {
  const difference = Math.abs(theirs - ours)
  if (difference <= CLOCK_TOLERANCE_MS) return ''
  return `; its clock says ${isoMinute(theirs)} and this machine's says ${isoMinute(ours)}, a difference of ${durationText(difference)}`
}

function durationText(ms: number): string {
  const minutes = Math.round(ms / 60_000)
  if (minutes < 120) return `${minutes} min`
  return minutes < 48 * 60 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / (24 * 60))} days`
}
