// Describes what a ticket allows.

import { isoMinute } from '../../base/iso-minute.js'
import type { Limits } from '../../protocol/core/ledger/entries.js'
import { several } from './numbers.js'

/** @param until ms since 1970; null if it never expires */
export function ticketLimitsText({ role, invites, uses, site }: Limits, until: number | null): string {
  const end = until === null ? 'for ever' : `until ${isoMinute(until)}`
  const who = uses === undefined ? 'for any number of machines' : `for ${several(uses, 'machine')}`
  const what = role === 'worker' ? 'train' : 'train and hold the state of the run'
  return `valid ${end}, ${who}${site ? ' of this site' : ''}, which can ${what}, ${invites === false ? 'but not' : 'and'} invite others`
}
