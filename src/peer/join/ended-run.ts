// Recognizes a ticket whose machine is up, although its peer no longer listens there.

import { networkInterfaces } from 'node:os'
import { anotherPeerAnswers } from '../../network/errors.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import type { DialFailure } from '../../protocol/ports/probe.js'
import type { Problem } from '../doctor/facts.js'

export const hostOf = (address: string): string => address.split('/')[2]

/** Keeps the addresses that lead to other machines. Another machine's loopback and container addresses lead to this one. */
export function onOtherMachines(addresses: readonly string[]): readonly string[] {
  const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
  return addresses.filter((address) => !isLoopbackOnly(address) && !own.includes(hostOf(address)))
}

/**
 * Explains that a ticket's run has ended; null unless a machine of the ticket has refused the connection, or has
 * answered as a different peer.
 *
 * @param failures why each address could not be reached
 */
export function endedRunProblem(
  addresses: readonly string[],
  failures: ReadonlyMap<string, DialFailure>,
): Problem | null {
  const elsewhere = onOtherMachines(addresses)
  const failedWith = (reason: string) =>
    (elsewhere.length > 0 ? elsewhere : addresses).find((address) => {
      const failure = failures.get(address)
      // The failure of a relay or a proxy says nothing about the run.
      return (
        failure?.reason.includes(reason) && failure.proxy === undefined && !address.includes('/p2p-circuit')
      )
    })
  const replaced = failedWith(anotherPeerAnswers)
  if (replaced !== undefined)
    return {
      what: `the machine at ${hostOf(replaced)} has another run now`,
      remedy: 'ask for the ticket of that run',
    }
  const refused = failedWith('ECONNREFUSED')
  if (refused === undefined) return null
  const otherwise = addresses.every(isLoopbackOnly)
    ? 'if it runs on another machine, ask for a ticket from a peer started with --listen 0.0.0.0'
    : 'if it is running, ask for a new ticket that works from your network, and check that no firewall rejects its port'
  return {
    what: `the machine at ${hostOf(refused)} answers, but the run has ended or is stopped`,
    remedy: `ask whoever gave you the ticket to resume the run, or to send you its model; ${otherwise}`,
  }
}
