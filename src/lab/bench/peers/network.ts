// Where the machines of a contestant run: in two clusters of namespaces with a line between them, or together on the loopback device.

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import * as z from 'zod'
import { packageRoot } from '../../../base/node/package-root.js'
import { UserError } from '../../../base/user-error.js'
import { pythonCommand } from '../engine/commands.js'
import { type Command, Contestant as Process } from '../engine/contestant.js'
import { linkRouters, type Namespaces, openNamespaces } from '../network/namespaces.js'
import { type Line, MACHINES } from './names.js'

export interface Place {
  readonly address: string
  /** The network device that has the address. */
  readonly device: string
  /** Null for that of the bench. */
  readonly namespace: string | null
}

export interface Network {
  readonly places: readonly Place[]
  /** Starts to count the bytes between the clusters; null is unknown. */
  counter(): () => number | null
  close(): Promise<void>
}

/** Needs no permission, and has no limit. */
export const loopback: Network = {
  places: Array.from({ length: MACHINES }, () => ({
    address: '127.0.0.1',
    device: process.platform === 'linux' ? 'lo' : 'lo0',
    namespace: null,
  })),
  counter: () => () => null,
  close: async () => {},
}

export const runIn = (namespace: string | null, command: Command): Command =>
  namespace === null
    ? command
    : { ...command, file: 'ip', arguments: ['netns', 'exec', namespace, command.file, ...command.arguments] }

export const NAMESPACES_NEED = 'network namespaces need Linux, root, and the commands ip and tc'

/** Whether lines with a limit can be made here. */
export async function hasNamespaces(): Promise<boolean> {
  await using namespaces = await openNamespaces(1, 1)
  return namespaces !== null
}

const delayScript = fileURLToPath(new URL('src/lab/bench/peers/delay.py', packageRoot))
const DELAY_DEVICE = 'delay'

/** An idle link lets 32 kB pass at once. Below 1 Mbit/s, that would carry whole updates in no time, so it is two packets. */
function shortenBursts(router: string, megabits: number): void {
  const filter = `tbf rate ${megabits}mbit burst 3kb limit 16kb`
  execFileSync('tc', `-n ${router} qdisc change dev between root ${filter}`.split(' '))
}

/**
 * Creates a namespace for each machine. Only the link between the clusters has a limit.
 * @param python command that runs any Python, for a line with a delay
 * @throws UserError if that is not possible here
 */
export async function openLine(line: Line, python: string, signal: AbortSignal): Promise<Network> {
  const clusters: Namespaces[] = []
  await using parts = new AsyncDisposableStack()
  for (const number of [0, 1]) {
    const cluster = await openNamespaces(MACHINES / 2, null, number)
    if (cluster === null)
      throw new UserError(
        'usage',
        `cannot emulate a link of ${line.title}: ${NAMESPACES_NEED}`,
        'run the bench as root, or add --lines unlimited',
      )
    clusters.push(parts.use(cluster))
  }
  const link = await linkRouters(clusters[0], clusters[1], line.megabits)
  if (line.megabits !== null && line.megabits < 1)
    for (const { router } of clusters) shortenBursts(router, line.megabits)
  if (line.roundTripMs > 0) {
    // One direction has the delay of the whole round trip, which TCP cannot tell from half in each.
    const command = runIn(clusters[0].router, {
      ...pythonCommand(python, [delayScript, DELAY_DEVICE, String(line.roundTripMs)]),
      label: `the delay of the link, in ${python},`,
      remedy: 'name any Python with --python, on a machine with /dev/net/tun; or add --lines unlimited,fast',
    })
    const { contestant: delay } = await Process.start(command, z.object({ ready: z.literal(true) }), signal)
    parts.defer(() => delay.end())
    await link.detour(DELAY_DEVICE)
  }
  const counter = () => {
    const before = link.carried()
    return () => link.carried() - before
  }
  const places = clusters.flatMap(({ peers }) => peers.map((peer) => ({ ...peer, device: 'eth0' })))
  const opened = parts.move()
  return { places, counter, close: () => opened.disposeAsync() }
}
