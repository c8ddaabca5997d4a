// `skein relay`: relays between peers that cannot connect to each other directly.
import type { Command } from 'commander'
import { noEffect } from '../../peer/options/idle-options.js'
import { hasPort } from '../../peer/options/listening.js'
import { readPsk } from '../../peer/options/psk.js'
import { announceAddresses, certificateOf } from '../../peer/options/resolve.js'
import type { ParsedOptions } from '../../peer/options/table.js'
import { isByWebRtc, isLoopbackOnly } from '../../protocol/ports/paths.js'
import { argumentsFor } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { addListenOptions } from '../options/network-options.js'
import { collect, positiveNumber, type RunOptions } from '../options/run-options.js'
import { untilInterrupted } from '../supervisor/interrupts.js'

type ReachOptions = Pick<
  ParsedOptions,
  'listen' | 'announce' | 'upnp' | 'tlsCertificate' | 'tlsKey' | 'relay' | 'psk'
>

interface RelayCommandOptions extends ReachOptions {
  readonly maxRelay: number
  readonly out: string
  readonly verbose: boolean
}

/** Default port of a relay: fixed, because people pass its address on. */
const PORT = 4001
const LISTENS: readonly string[] = [
  `/ip4/0.0.0.0/tcp/${PORT}`,
  '/ip4/0.0.0.0/tcp/4002/ws',
  '/ip4/0.0.0.0/udp/4002/webrtc-direct',
]
/** Holds the relay's key, from which its id and its secret follow. */
const FOLDER = 'runs/relay'
/** Default limit of a relay, per second. */
const DEFAULT_MEGABYTES = 10

export function addRelay(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const command = program
    .command('relay')
    .summary('helps peers behind routers reach each other')
    .description(
      'Relays traffic between peers that cannot connect to each other, and helps them connect directly if their routers allow it. It takes part in no run and serves only peers that have the secret in its address, which tickets pass on, up to the limits it prints. Ctrl-C stops it; its address stays the same after a restart.',
    )
    .option(
      '--relay <address>',
      'multiaddr of another relay, so that the peers of both can find each other; may be repeated; example: --relay /ip4/203.0.113.5/tcp/4001/secret/5f3c.../p2p/12D3Koo...',
      collect,
      [],
    )
    .option(
      '--psk <file>',
      'key of a private network (a swarm.key file); only its peers are served; example: --psk swarm.key',
    )
    .option('--out <dir>', "folder for the relay's key; example: --out /var/lib/skein", FOLDER)
    .action(async () => exit(await relay(context, command.optsWithGlobals<RelayCommandOptions>())))
  addListenOptions(command, { words: LISTENS.join(' and '), port: PORT }).option(
    '--max-relay <megabytes>',
    'limit for relayed traffic in megabytes per second, for all peers together; example: --max-relay 2.5',
    positiveNumber,
    DEFAULT_MEGABYTES,
  )
  command.addHelpText(
    'after',
    `
Give its address to peers with --relay, or as \`relays\` in their swarm file. To help peers connect directly, it also
answers on the UDP port with the same number as its first TCP port. For networks that only allow web traffic, let it
listen on /ip4/0.0.0.0/tcp/443/tls/ws as well. Browsers on other networks connect to UDP port 4002.

Example:
  skein relay --announce /dns4/relay.example.org/tcp/4001`,
  )
}

/** The options of a peer that also mean something to a relay, or that tell it where to find other relays. */
const ofRelay =
  /^--(role|name|row|set|out|resume|ticket|bootstrap|listen|announce|upnp|tls-.*|psk|relay|max-upload)$/

/**
 * `--role relay` of `peer` and `join`: relays alongside the other relays of the run.
 *
 * @param listens where the peer would listen
 * @throws UserError if --json is given
 */
export function relayFor(
  context: CommandContext,
  command: Command,
  options: RunOptions,
  listens: readonly string[],
  relays: readonly string[],
): Promise<ExitCode> {
  const { listen, maxUpload, out = FOLDER } = options
  const [idle] = argumentsFor(
    { options: command.options.filter(({ long }) => !ofRelay.test(long!)) },
    options,
  )
  if (idle !== undefined)
    throw noEffect(idle, 'a relay takes no part in the run', 'leave it out, or --role relay')
  const lasting = listens.filter((address) => hasPort(address) && !isLoopbackOnly(address))
  return relay(context, {
    ...options,
    listen: listen.length === 0 ? lasting : listen,
    relay: relays,
    maxRelay: maxUpload === undefined ? DEFAULT_MEGABYTES : maxUpload / 8,
    out,
  })
}

/** Relays until interrupted. */
async function relay({ io }: CommandContext, options: RelayCommandOptions): Promise<ExitCode> {
  const { listen, out, maxRelay, verbose } = options
  const say = (line: string) => void io.stdout.write(`${line}\n`)
  await untilInterrupted(io, async (stop) => {
    const { runRelay, MAX_RESERVATIONS: MAX_PLACES } = await import('../../peer/run-relay.js')
    await runRelay(
      {
        folder: out,
        listen: listen.length === 0 ? LISTENS : listen,
        announce: announceAddresses(options),
        relays: options.relay,
        bytesPerSecond: maxRelay * 1e6,
        upnp: options.upnp,
        psk: readPsk(options.psk),
        certificate: certificateOf(options),
        warn: (message) => io.stderr.write(`warning: ${message}\n`),
        log: (message) => {
          if (verbose) io.stderr.write(`relay: ${message}\n`)
        },
      },
      {
        started: (addresses) => {
          say('relaying; give peers one of these addresses with --relay:')
          // Browsers learn the WebRTC addresses from peers.
          for (const address of addresses) if (!isByWebRtc(address)) say(`  ${address}`)
          say(`limits: ${MAX_PLACES} peers and ${maxRelay} MB/s in total`)
        },
        counted: ({ peers, places }) => say(`connected: ${peers}; reached through this relay: ${places}`),
      },
      stop,
    )
  })
  return 0
}
