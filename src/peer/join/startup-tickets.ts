// The tickets that a peer issues when it starts: one for other machines and one for browsers.

import { gigabytes } from '../../base/gigabytes.js'
import { sha256 } from '../../base/node/sha256.js'
import { linkAddresses, ticketAddresses } from '../../network/reach/ticket-addresses.js'
import type { Limits } from '../../protocol/core/ledger/entries.js'
import type { Report } from '../../protocol/core/reports.js'
import { obstacleTo } from '../../protocol/swarmfile/combinations.js'
import { type Genesis, originOf } from '../../protocol/swarmfile/genesis.js'
import { limitsOf } from '../../protocol/wire/certificates.js'
import { writeTicket } from '../../protocol/wire/ticket.js'
import { BASE_COPIES, PAGE_BYTES } from '../tab/engine/page-memory.js'
import type { Membership } from './membership.js'

type Shared = Pick<Extract<Report, { type: 'listening' }>, 'ticket' | 'allows'>

/** How long these tickets are valid. */
export const TICKET_MS = 7 * 24 * 3_600_000

/**
 * Makes the ticket that a peer prints at its start; null if no one could use it. Without addresses it can still admit
 * its holder, if that finds a member.
 */
export async function ticketFor(
  genesis: Genesis,
  addresses: readonly string[],
  membership: Membership | null,
  limits?: Limits,
): Promise<Shared> {
  if (addresses.length === 0 && membership === null) return { ticket: null }
  const run = originOf(genesis, sha256)
  const until = Date.now() + TICKET_MS
  const invitation = (await membership?.invite(until, limits)) ?? null
  if (membership !== null && invitation === null) return { ticket: null }
  const ticket = writeTicket({ run, name: genesis.name, addresses: ticketAddresses(addresses), invitation })
  return { ticket, ...(invitation !== null && { allows: { ...limitsOf(invitation.chain), until } }) }
}

/** A ticket to pass around, whose holders can train but not invite others; or why there is none. */
export async function linkFor(
  genesis: Genesis,
  addresses: readonly string[],
  membership: Membership | null,
): Promise<{ readonly link?: string; readonly missing?: string }> {
  const problem = whyNoBrowser(genesis)
  if (problem !== null) return { missing: `browsers cannot train in this run because ${problem}` }
  const callable = linkAddresses(addresses)
  if (callable.length === 0)
    return {
      missing:
        'this peer announces no address that browsers can connect to; give one that ends in /ws or /webrtc-direct with --announce',
    }
  const { ticket } = await ticketFor(genesis, callable, membership, { role: 'worker', invites: false })
  return ticket === null
    ? { missing: 'this peer joined with a ticket that does not allow it to invite others' }
    : { link: ticket }
}

/** Why browsers cannot take part in a run; null if they can. */
export function whyNoBrowser({ run, frozen }: Pick<Genesis, 'run' | 'frozen'>): string | null {
  const obstacle = obstacleTo(run, 'tabs')
  if (obstacle !== undefined) return obstacle.reason
  if (frozen !== undefined && BASE_COPIES * frozen.bytes > PAGE_BYTES)
    return `its base model takes ${gigabytes(BASE_COPIES * frozen.bytes)} in a page, which gets at most ${gigabytes(PAGE_BYTES)}; join with the installed program, or start a run with a smaller base (run.adapter.baseBits)`
  return null
}
