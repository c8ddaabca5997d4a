// Recognizes a ticket whose machine is up, although no peer listens there any more.

import { networkInterfaces } from 'node:os'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import type { Problem } from '../doctor/facts.js'

/**
 * Null unless a machine of the ticket has refused the connection.
 *
 * @param failures why each address could not be reached
 */
export function endedRunProblem(
  addresses: readonly string[],
  failures: ReadonlyMap<string, string>,
): Problem | null {
  const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
  const hostOf = (address: string) => address.split('/')[2]
  // The other machine's loopback and container addresses lead to this one, and a relay says nothing about the run.
  const elsewhere = addresses.filter((address) => !own.includes(hostOf(address)))
  const refused = (elsewhere.length > 0 ? elsewhere : addresses).find(
    (address) => !address.includes('/p2p-circuit') && failures.get(address)?.includes('ECONNREFUSED'),
  )
  if (refused === undefined) return null
  const otherwise = addresses.every(isLoopbackOnly)
    ? 'if it runs on another machine, ask for a ticket from a peer started with --listen 0.0.0.0'
    : 'if it is running, ask for a new ticket that works from your network, and check that no firewall rejects its port'
  return {
    what: `the machine at ${hostOf(refused)} answers, but the run has ended or is stopped`,
    remedy: `ask whoever gave you the ticket to resume the run, or to send you its model; ${otherwise}`,
  }
}
