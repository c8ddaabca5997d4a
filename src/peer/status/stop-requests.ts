// How `skein stop` reaches running peers: by a file, which unlike a signal also works on Windows and on a shared disk.

import { rm, type Stats, unwatchFile, watchFile } from 'node:fs'
import { peerPaths } from '../store/run-paths.js'

const everyMs = 250

/**
 * Calls `stop` once, when any of these peers is asked to. A request from before this call does not count.
 * Removing the files tells the command that its request has arrived.
 *
 * @returns a function to stop watching
 */
export function onStopRequest(folder: string, peers: readonly string[], stop: () => void): () => void {
  const paths = peers.map((peer) => peerPaths(folder, peer).stop)
  const done = () => {
    for (const path of paths) unwatchFile(path, changed)
  }
  const changed = (now: Stats) => {
    if (!now.isFile()) return
    done()
    // If this fails, the command still sees the peers end.
    for (const path of paths) rm(path, { force: true }, () => {})
    stop()
  }
  for (const path of paths) watchFile(path, { interval: everyMs, persistent: false }, changed)
  return done
}
