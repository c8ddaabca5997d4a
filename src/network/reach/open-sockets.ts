// Finds and closes the sockets of a native library that does not close them itself. On Windows, where a socket is no
// file descriptor, it finds none.
import { closeSync, fstatSync, readdirSync } from 'node:fs'

export interface OpenSocket {
  readonly descriptor: number
  /** Tells the socket from a later one that gets the same descriptor. */
  readonly inode: bigint
}

function socketAt(descriptor: number): OpenSocket | null {
  try {
    const stats = fstatSync(descriptor, { bigint: true })
    return stats.isSocket() ? { descriptor, inode: stats.ino } : null
  } catch {
    // It has been closed since it was listed.
    return null
  }
}

function openSockets(): OpenSocket[] {
  try {
    const folder = process.platform === 'linux' ? '/proc/self/fd' : '/dev/fd'
    return readdirSync(folder).flatMap((name) => socketAt(Number(name)) ?? [])
  } catch {
    return []
  }
}

const isSame = (one: OpenSocket, other: OpenSocket | null): boolean =>
  one.descriptor === other?.descriptor && one.inode === other.inode

/** The sockets that `open` opens. They include any that another thread happens to open at the same moment. */
export function socketsOpenedBy(open: () => void): OpenSocket[] {
  const before = openSockets()
  open()
  return openSockets().filter((socket) => !before.some((earlier) => isSame(socket, earlier)))
}

/** Closes those that are still open. Call this only while the process exits, as their owners are not told. */
export function closeSockets(sockets: readonly OpenSocket[]): void {
  for (const socket of sockets) if (isSame(socket, socketAt(socket.descriptor))) closeSync(socket.descriptor)
}
