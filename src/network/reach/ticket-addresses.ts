// Selects which addresses to share: a few of every kind, since it is unknown where they will be used.
import { isByKey, isByWebRtc, isForBrowsers } from '../../protocol/ports/paths.js'
import { addressFrom } from '../address.js'
import { alternatingFamilies, isLoopback, pathKind } from './paths.js'

/** Each address adds about 40 characters to the ticket, and twice as many if it includes a relay. */
const MAX_IN_TICKET = 6
/** These are added if other kinds leave no room: a login node is on several networks, and its nodes may be on just one. */
const LOCAL_IN_TICKET = 3

/** The addresses for a ticket. A relayed address also tells the bearer which relay to use itself. */
export function ticketAddresses(addresses: readonly string[]): readonly string[] {
  const local = [...new Set(addresses)].filter((address) => kindOf(address) === 'lan by tcp')
  return [...new Set([...someOfEachKind(addresses, MAX_IN_TICKET), ...local.slice(0, LOCAL_IN_TICKET)])]
}

/** Links are also shown as QR codes, which get harder to scan with every address. */
const MAX_IN_LINK = 4

/** The addresses for a browser link, preferring those that work from other machines. */
export function linkAddresses(addresses: readonly string[]): readonly string[] {
  const callable = addresses.filter(isForBrowsers)
  const others = callable.filter((address) => !isLoopback(addressFrom(address)))
  return someOfEachKind(others.length > 0 ? others : callable, MAX_IN_LINK)
}

/** Takes the first address of each kind, then the second, and so on, up to the limit. */
export function someOfEachKind(addresses: readonly string[], most: number): readonly string[] {
  const all = [...new Set(addresses)]
  const byKind = kinds.map((kind) => alternatingFamilies(all.filter((address) => kindOf(address) === kind)))
  const turns = Math.max(...byKind.map(({ length }) => length))
  const inTurn = Array.from({ length: turns }, (_, turn) =>
    byKind.flatMap((some) => some.slice(turn, turn + 1)),
  )
  return inTurn.flat().slice(0, most)
}

/** The most widely useful kinds come first. Browsers use different ones. */
const kinds = [
  'by key',
  ...['tcp', 'webrtc', 'websocket'].flatMap((way) =>
    ['direct', 'relayed', 'lan', 'loopback', 'punched'].map((path) => `${path} by ${way}`),
  ),
]

function kindOf(text: string): string {
  if (isByKey(text)) return 'by key'
  const address = addressFrom(text)
  const path = isLoopback(address) && pathKind(address) === 'lan' ? 'loopback' : pathKind(address)
  return `${path} by ${isByWebRtc(text) ? 'webrtc' : isForBrowsers(text) ? 'websocket' : 'tcp'}`
}
