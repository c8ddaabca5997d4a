// Tickets that `skein up` passes to its peers: in environment variables, which other users cannot see.
import { isTicket } from '../../protocol/wire/ticket.js'

const VARIABLE = 'SKEIN_TICKETS'

/** Splits the targets of a peer: tickets go into the environment, addresses on the command line. */
export function splitBootstrap(bootstrap: readonly string[]): {
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
} {
  const tickets = bootstrap.filter(isTicket)
  const addresses = bootstrap.filter((text) => !isTicket(text))
  return {
    args: addresses.flatMap((address) => ['--bootstrap', address]),
    env: tickets.length === 0 ? {} : { [VARIABLE]: tickets.join(' ') },
  }
}

/** The tickets passed in this environment. */
export function inheritedTickets(env: NodeJS.ProcessEnv): readonly string[] {
  return (env[VARIABLE] ?? '').split(' ').filter((text) => text !== '')
}
