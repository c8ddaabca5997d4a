// Finds the run that a ticket is for, by asking the first member that a browser can reach.

import type { PeerId } from '../../../base/ids.js'
import { createMesh } from '../../../network/mesh.js'
import type { Mesh } from '../../../protocol/ports/mesh.js'
import { isByWebRtc, isForBrowsers, relayOn } from '../../../protocol/ports/paths.js'
import { type Genesis, parseGenesis } from '../../../protocol/swarmfile/genesis.js'
import { versionRefusal } from '../../../protocol/wire/envelope.js'
import { readTicket, type Ticket } from '../../../protocol/wire/ticket.js'
import type { Architecture } from '../../../training/model/architecture.js'
import { architectureOf } from '../../../training/model/kinds.js'
import { Membership } from '../../join/membership.js'
import { whyNoBrowser } from '../../join/startup-tickets.js'
import { Inbox } from '../../phases/inbox.js'
import type { Reporter } from '../../reporter.js'
import { reasonOf } from '../../runtime/reason.js'
import { initialBytes } from './tab-text.js'

export interface FoundRun {
  readonly mesh: Mesh
  readonly inbox: Inbox
  /** This tab's membership; null in a run that is open to everyone. */
  readonly membership: Membership | null
  /** The member that described the run. It has the text. */
  readonly member: PeerId
  readonly genesis: Genesis
}

const askAgainMs = 1_000

/**
 * @param isLooking whether the user has yet to decide, so that a ticket must not lose one of its limited uses
 * @throws Error if no member answers, or if browsers cannot join the run
 */
export async function findRun(
  text: string,
  privateKey: Uint8Array,
  reporter: Pick<Reporter, 'report'>,
  isLooking: boolean,
): Promise<FoundRun> {
  const ticket = readTicket(text)
  const inbox = new Inbox(reporter)
  const superseded = () =>
    reporter.report({
      type: 'warning',
      message: 'The run continues on new data. Reload this page to rejoin it.',
    })
  const isVisitor = isLooking && ticket.invitation?.chain.at(-1)?.limits?.uses !== undefined
  const membership = await Membership.ofGuest(privateKey, ticket, { superseded, isVisitor })
  if (membership !== null) inbox.invitationOf = (peer) => membership.invitationOf(peer)
  const place = { listen: [], mdns: false, links: [], cluster: '', relays: ticket.addresses.flatMap(relayOn) }
  const mesh = await createMesh({
    ...place,
    privateKey,
    handlers: inbox,
    admissionPolicy: membership,
    log: () => {},
  })
  try {
    const { member, genesis } = await firstAnswer(mesh, ticket)
    const problem = whyNoBrowser(genesis)
    if (problem !== null) throw new Error(`Browsers cannot train in this run: ${problem}.`)
    return { mesh, inbox, membership, member, genesis }
  } catch (error) {
    await mesh.close()
    throw error
  }
}

async function firstAnswer(mesh: Mesh, { run, addresses }: Ticket) {
  const failures: string[] = []
  for (const address of inOrder(addresses, location)) {
    try {
      const member = await mesh.dial(address)
      const ask = () => mesh.hello(member, { run, config: null, name: 'browser' })
      let answer = await ask()
      while (answer.refusal === 'unconfirmed') {
        await new Promise((resolve) => setTimeout(resolve, askAgainMs))
        answer = await ask()
      }
      if (answer.otherVersion !== undefined) throw new Error(versionRefusal(answer.otherVersion))
      if (answer.accepted) return { member, genesis: parseGenesis(answer.genesis) }
      failures.push(answer.reason)
    } catch (error) {
      failures.push(reasonOf(error))
    }
  }
  throw new Error(
    failures.length === 0
      ? 'The ticket in this link has no address that a browser can reach. Ask for a link that a peer prints with --link.'
      : `No member of the run answered (${[...new Set(failures)].join('; ')}). Ask whether the run is still going, and for a new link.`,
  )
}

export const modelIn = ({ run, data: { vocabulary, sample } }: Genesis): Architecture =>
  architectureOf(run.model, { vocabulary, ...(sample && { sample }) }, run.adapter)

/** Bytes to download before training: text and parameters. */
export const bytesToLoad = (genesis: Genesis): number =>
  initialBytes(genesis, crossOriginIsolated) + modelIn(genesis).layout.size * Float32Array.BYTES_PER_ELEMENT

/**
 * The addresses that a browser can dial. Those on the host that served the page come first, since a member is usually
 * there. Pages loaded over https can rarely use plain WebSockets, so for them WebRTC comes first.
 */
function inOrder(
  addresses: readonly string[],
  { hostname, protocol }: Pick<Location, 'hostname' | 'protocol'>,
): readonly string[] {
  const isNear = (address: string) => address.split('/')[2] === hostname.replace(/^\[(.*)\]$/, '$1')
  const isSafeBet = (address: string) => isByWebRtc(address) === (protocol === 'https:')
  const rank = (address: string) => (isNear(address) ? 0 : 2) + (isSafeBet(address) ? 0 : 1)
  return addresses.filter(isForBrowsers).toSorted((one, other) => rank(one) - rank(other))
}
