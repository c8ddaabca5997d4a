// Checks a peer's options against each other, and completes them. The commands and the library share this.
import { UserError } from '../../base/user-error.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import { checkDevice } from '../../training/engine/names.js'
import { alsoForBrowsers, hasPort, listenAddress } from './listening.js'
import type { PeerOptions } from './peer-options.js'
import { readPsk } from './psk.js'
import { type GivenOptions, type ParsedOptions, type TableOptions, tableOptions } from './table.js'

/** What the key and the peer's id leave of an address. */
const MAX_BOOTSTRAP_CHARACTERS = 140

/** Settings of the peer itself, from its entry in a swarm file or from `--set`. */
interface OwnSettings {
  readonly listen: readonly string[]
  readonly microBatch?: number
  readonly corpus?: string
}

/** @throws UserError if options contradict each other; nothing has been written by then */
export function resolveOptions(given: GivenOptions & Pick<PeerOptions, 'command'>, own: OwnSettings) {
  const options = tableOptions(given, { microBatch: own.microBatch, corpus: own.corpus })
  checkLink(given)
  const { tlsCertificate, tlsKey, relay, ...plain } = options
  return {
    ...plain,
    ...devicesOf(options),
    ...(given.command !== undefined && { command: given.command, programThreads: given.threads }),
    psk: readPsk(given.psk),
    listen: listenAddresses(options, own.listen),
    announce: announceAddresses(options),
    certificate: certificateOf(given),
    relays: relay,
  } satisfies Partial<Omit<PeerOptions, 'threads'>>
}

/** @throws UserError if the engine cannot select a GPU */
export function devicesOf({
  engine,
  device = null,
}: {
  readonly engine: string
  readonly device?: TableOptions['device']
}): Pick<PeerOptions, 'device' | 'devices'> {
  if (typeof device === 'string')
    return { device: null, devices: device === 'all' ? device : device.split(',').map(Number) }
  checkDevice(engine, device)
  return { device }
}

/**
 * The addresses to listen on: those given with --listen, or else `otherwise`.
 *
 * @throws UserError if other options could not work with these addresses
 */
function listenAddresses(
  { listen, announce, upnp, link, internet, internetBootstrap }: TableOptions,
  otherwise: readonly string[],
): readonly string[] {
  // Neighbours still connect over the local network.
  const opensUp = (internet || internetBootstrap.length > 0) && otherwise.every(isLoopbackOnly)
  const listens = listen.length > 0 ? listen : opensUp ? [listenAddress('0.0.0.0')] : otherwise
  if (internetBootstrap.join().length > MAX_BOOTSTRAP_CHARACTERS)
    throw new UserError(
      'usage',
      `--internet-bootstrap: the nodes become part of this peer's address, which has room for ${MAX_BOOTSTRAP_CHARACTERS} characters of them`,
      'name fewer nodes, or give their IP addresses',
    )
  if (upnp && listens.every(isLoopbackOnly))
    throw new UserError(
      'usage',
      '--upnp: this peer only listens on this machine, so the router cannot forward a port to it',
      'add --listen 0.0.0.0',
    )
  if (announce.length > 0 && !listens.some(hasPort))
    throw new UserError(
      'usage',
      '--announce: this peer listens on a random port that changes with every start, so nothing can be forwarded to it',
      'choose a fixed port to forward to, as in --listen 0.0.0.0:4001',
    )
  return link ? alsoForBrowsers(listens) : listens
}

/** @throws UserError if browsers could never connect */
export function checkLink({ link, psk }: GivenOptions): void {
  if (link !== true || psk === undefined) return
  throw new UserError(
    'usage',
    '--link: browsers cannot connect to a private network',
    'leave out --psk: even without it, nobody can join the run without a ticket',
  )
}

/** The addresses to announce; null to announce the addresses that the peer listens on. */
export const announceAddresses = ({ announce }: Pick<TableOptions, 'announce'>): readonly string[] | null =>
  announce.length === 0 ? null : announce

/**
 * The files of the TLS certificate; null to use a self-signed certificate.
 *
 * @throws UserError if only one of the two files is given
 */
export function certificateOf({ tlsCertificate, tlsKey }: GivenOptions): PeerOptions['certificate'] {
  if (tlsCertificate !== undefined && tlsKey !== undefined) return { cert: tlsCertificate, key: tlsKey }
  if (tlsCertificate === undefined && tlsKey === undefined) return null
  const [given, missing] =
    tlsKey === undefined ? ['--tls-certificate', '--tls-key'] : ['--tls-key', '--tls-certificate']
  throw new UserError(
    'usage',
    `${given} without ${missing}`,
    'give both: a certificate only works with its key',
  )
}

export type EngineOptions = Pick<ParsedOptions, 'engine' | 'device'>

/** Index of the requested GPU, or null. @throws UserError if the engine cannot select one */
export function deviceOf(options: EngineOptions): number | null {
  const { device, devices } = devicesOf(options)
  if (devices === undefined) return device
  throw new UserError(
    'usage',
    `--device ${options.device}: this command uses one GPU`,
    'choose one, as in --device 0',
  )
}
