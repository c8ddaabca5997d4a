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
 * @param superseded is called if a member turns out to be in a later stage of the run
 * @throws Error if no member answers, or if browsers cannot join the run
 */
export async function findRun(
  text: string,
  privateKey: Uint8Array,
  reporter: Pick<Reporter, 'report'>,
  isLooking: boolean,
  superseded: () => void,
): Promise<FoundRun> {
  const ticket = readTicket(text)
  const inbox = new Inbox(reporter)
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
  const usable = inOrder(addresses, location)
  if (usable.length === 0)
    throw new Error(
      'The ticket in this link has no address that a browser can reach. Ask for a link that a peer prints with --link.',
    )
  for (const address of usable) {
    const { member, answer } = (await answerAt(mesh, address, run).catch(() => null)) ?? {}
    if (member === undefined || answer === undefined) continue
    if (answer.otherVersion !== undefined) throw new Error(versionRefusal(answer.otherVersion))
    if (answer.accepted) return { member, genesis: parseGenesis(answer.genesis) }
    if (!answer.later)
      throw new Error(`The run does not accept this link: ${answer.reason}. Ask for a new one.`)
  }
  throw new Error(
    'No member of the run answered. The run may be over or stopped, or out of reach from this network. Ask whether it is still going, and for a new link.',
  )
}

async function answerAt(mesh: Mesh, address: string, run: Ticket['run']) {
  const member = await mesh.dial(address)
  for (;;) {
    const answer = await mesh.hello(member, { run, config: null, name: 'browser' })
    if (answer.refusal !== 'unconfirmed') return { member, answer }
    await new Promise((resolve) => setTimeout(resolve, askAgainMs))
  }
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
