// Counts the bytes that processes have sent over TCP, from the system's counters for each socket.
import { execFileSync } from 'node:child_process'
import { statOf } from '../process-tree.js'

/** Remembers the last known count of each socket, so that closed sockets still count. */
export class SentBytes {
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
