// Where the machines of a contestant run: in namespaces with a line between them, or together on the loopback device.

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import * as z from 'zod'
import { packageRoot } from '../../../base/node/package-root.js'
import { UserError } from '../../../base/user-error.js'
import { pythonCommand } from '../engine/commands.js'
import { type Command, Contestant as Process } from '../engine/contestant.js'
import { openNamespaces } from '../network/namespaces.js'
import { statOf } from '../process-tree.js'
import type { Line } from './names.js'

export const MACHINES = 3

export interface Place {
  readonly address: string
  /** The network device that has the address. */
  readonly device: string
  /** Null for that of the bench. */
  readonly namespace: string | null
}

export interface Network {
  readonly places: readonly Place[]
  /** Starts to count the bytes that the machines send. They are given as process groups; null is unknown. */
  counter(): (groups: ReadonlySet<number>) => number | null
  close(): Promise<void>
}

/** Needs no permission, and has no limit. */
export const loopback: Network = {
  places: Array.from({ length: MACHINES }, () => ({
    address: '127.0.0.1',
    device: process.platform === 'linux' ? 'lo' : 'lo0',
    namespace: null,
  })),
  counter: () => {
    const sent = new SentBytes()
    return (groups) => sent.total(groups)
  },
  close: async () => {},
}

export const runIn = (namespace: string | null, command: Command): Command =>
  namespace === null
    ? command
    : { ...command, file: 'ip', arguments: ['netns', 'exec', namespace, command.file, ...command.arguments] }

export const NAMESPACES_NEED = 'network namespaces need Linux, root, and the commands ip and tc'

/** Whether lines with a limit can be made here. */
export async function hasNamespaces(): Promise<boolean> {
  const namespaces = await openNamespaces(1, 1)
  await namespaces?.remove()
  return namespaces !== null
}

const delayScript = fileURLToPath(new URL('src/lab/bench/peers/delay.py', packageRoot))
const DELAY_DEVICE = 'delay'

/**
 * Creates a namespace for each machine.
 * @param python command that runs any Python, for a line with a delay
 * @throws UserError if that is not possible here
 */
export async function openLine(line: Line, python: string, signal: AbortSignal): Promise<Network> {
  const namespaces = await openNamespaces(MACHINES, line.megabits)
  if (namespaces === null)
    throw new UserError(
      'usage',
      `cannot emulate a link of ${line.title}: ${NAMESPACES_NEED}`,
      'run the bench as root, or add --lines unlimited',
    )
  let delay: Process | null = null
  const close = async () => {
    await delay?.end()
    await namespaces.remove()
  }
  try {
    if (line.roundTripMs > 0) {
      const command = runIn(namespaces.router, {
        ...pythonCommand(python, [delayScript, DELAY_DEVICE, String(line.roundTripMs / 2)]),
        label: `the delay of the link, in ${python},`,
        remedy:
          'name any Python with --python, on a machine with /dev/net/tun; or add --lines unlimited,fast',
      })
      delay = (await Process.start(command, z.object({ ready: z.literal(true) }), signal)).contestant
      await namespaces.detour(DELAY_DEVICE)
    }
  } catch (error) {
    await close()
    throw error
  }
  const counter = () => {
    const before = namespaces.sent()
    return () => namespaces.sent() - before
  }
  return { places: namespaces.peers.map((peer) => ({ ...peer, device: 'eth0' })), counter, close }
}

/** Counts the bytes sent over TCP. It remembers each socket's last counter, so that closed sockets still count. */
class SentBytes {
  readonly #bySocket = new Map<string, number>()

  /** @param groups process groups whose sockets count @returns null if the system provides no counters */
  total(groups: ReadonlySet<number>): number | null {
    try {
      // Prints one line for each socket, with its process and counters, and no header.
      const lines = execFileSync('ss', ['-tinpOH'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
      for (const { socket, pid, sent } of socketsIn(lines))
        if (groups.has(groupOf(pid))) this.#bySocket.set(socket, sent)
    } catch {
      return null
    }
    return [...this.#bySocket.values()].reduce((sum, sent) => sum + sent, 0)
  }
}

/** Parses the output of `ss`. */
export function socketsIn(lines: string): { socket: string; pid: number; sent: number }[] {
  return lines.split('\n').flatMap((line) => {
    const [, , , from, to] = line.trim().split(/\s+/)
    const pid = /pid=(\d+)/.exec(line)?.[1]
    // Excludes retransmissions. The field is absent if nothing was sent.
    const sent = /\bbytes_acked:(\d+)/.exec(line)?.[1] ?? 0
    return pid === undefined ? [] : [{ socket: `${from} ${to}`, pid: Number(pid), sent: Number(sent) }]
  })
}

/** The group of a process; NaN if it has exited. */
const groupOf = (pid: number): number => statOf(pid)[2] ?? Number.NaN
