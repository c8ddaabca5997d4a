// What commands get from outside, so that tests can replace it: streams, the script for forked peers, the peer itself.
import type { runTrial } from '../lab/experiments/trial.js'
import type { RunPeer } from '../peer/options/peer-options.js'
import type { Io } from './io.js'

export interface CommandContext {
  readonly io: Io
  /** The script that forked processes run. */
  readonly script: string
  /** Loads the peer on demand, so that help and error messages don't wait for network and engine. */
  readonly loadPeer: () => Promise<RunPeer>
  /** Loads the code that runs a swarm file in virtual time. */
  readonly loadTrial: () => Promise<typeof runTrial>
}

/** The exit code of the program, as returned by a command. */
export type ExitCode = number

/** The first argument of a process that runs a peer for another command. The peer's name follows, for tools like `ps`. */
export const PEER_PROCESS = 'peer-process'
