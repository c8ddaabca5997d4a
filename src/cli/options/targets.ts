// Parses targets to connect to: multiaddrs, or tickets with the addresses and the run in them.
import { existsSync, readFileSync, statSync } from 'node:fs'
import type { RunId } from '../../base/ids.js'
import { decodeText } from '../../base/node/text-encoding.js'
import { UserError } from '../../base/user-error.js'
import type { Invitation } from '../../protocol/wire/certificates.js'
import { isTicket, readTicket } from '../../protocol/wire/ticket.js'
import { clean, cut } from '../../views/format/format.js'

export interface Target {
  /** Id of the run, if given by a ticket. */
  readonly run: RunId | null
  /** Name of the run, if given by a ticket. */
  readonly name: string | null
  readonly addresses: readonly string[]
  /** Admits this peer to the run, if given by a ticket. */
  readonly invitation: Invitation | null
}

/** Far more than a ticket with the most addresses and certificates takes. */
const maxTicketFileBytes = 2 ** 18

/**
 * Replaces `@FILE` by the ticket in that file, because other users of a machine can read command lines.
 *
 * @throws UserError if there is no ticket in it
 */
export function expandTicketFile(text: string): string {
  if (!text.startsWith('@') || existsSync(text)) return text
  const path = text.slice(1)
  const refusal = (why: string) =>
    new UserError('usage', `${clean(path)} ${why}`, 'save the output of `skein ticket RUN` in that file')
  let content: string
  try {
    content = statSync(path).size > maxTicketFileBytes ? '' : decodeText(readFileSync(path))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw refusal(code === 'ENOENT' ? 'does not exist' : `cannot be read (${message})`)
  }
  if (!isTicket(content)) throw refusal('does not contain a ticket')
  return content.trim()
}

/** Reads a multiaddr, a ticket or `@FILE`. @throws UserError for anything else */
export function readTarget(given: string): Target {
  const text = expandTicketFile(given)
  if (isTicket(text)) return readTicket(text)
  if (text.startsWith('/')) return { run: null, name: null, addresses: [text], invitation: null }
  throw new UserError(
    'usage',
    `${cut(clean(text), 60)} is neither a multiaddr nor a ticket`,
    'give the ticket (skein1...) that a peer of the run printed, or an address such as /ip4/192.168.0.7/tcp/4001',
  )
}

/** Reads several targets. @throws UserError if they are tickets for different runs */
export function readTargets(texts: readonly string[]): Omit<Target, 'name'> {
  const targets = texts.map(readTarget)
  const runs = [...new Set(targets.flatMap(({ run }) => run ?? []))]
  if (runs.length > 1)
    throw new UserError(
      'usage',
      `the tickets are for ${runs.length} different runs`,
      'only give tickets for the same run',
    )
  return {
    run: runs[0] ?? null,
    addresses: targets.flatMap(({ addresses }) => addresses),
    invitation: targets.find(({ invitation }) => invitation !== null)?.invitation ?? null,
  }
}
