// The command lines with which `skein up` starts its peers.

import { requestedEnd } from '../../peer/options/deadline.js'
import { atOwnPorts } from '../../peer/options/listening.js'
import { withoutLayout } from '../../protocol/swarmfile/data-layout.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { argumentsFor, type Invocation } from '../command-line.js'
import { assignmentsOf, type RunOptions, threadsFor } from '../options/run-options.js'

/**
 * `--for` and `--until` for each start of a peer. A new run has its end from the founder. Otherwise all peers ask for
 * the same instant, however late they start.
 */
export function deadlineOptions(
  options: RunOptions,
  { peers: [founder] }: SwarmFile,
  local: readonly string[],
) {
  const founds = !options.resume && local.includes(founder.name)
  const until = founds ? undefined : (requestedEnd(options, Date.now()) ?? undefined)
  return (name: string, again: boolean) =>
    founds && name === founder.name && !again ? {} : { for: undefined, until }
}

/** Saves 40 MB per peer, without a measurable loss of speed. */
export const peerFlags = ['--max-semi-space-size=4']
/** Saves another 20 to 45 MB per peer, which glibc would set aside for many threads. */
export const peerEnvironment = { MALLOC_ARENA_MAX: process.env.MALLOC_ARENA_MAX ?? '1' }

/** The arguments for a peer's process: those of this command, with the values that it worked out. */
export function peerArguments(
  { command, operands, options }: Invocation<RunOptions>,
  name: string,
  folder: string,
  local: readonly string[],
  resume: boolean,
): readonly string[] {
  const own = {
    ...atOwnPorts(options, local.indexOf(name), local.length),
    out: folder,
    threads: threadsFor(options.threads, local.length),
    resume,
    set: assignmentsOf(options),
    seed: undefined,
    // The ticket is passed along with the addresses to dial, and this process displays the run.
    ...{
      ticket: undefined,
      json: undefined,
      follow: undefined,
      web: undefined,
      webAt: undefined,
      linkAt: undefined,
      hosts: undefined,
      inLab: undefined,
    },
  }
  const verbose = options.verbose ? ['--verbose'] : []
  return [
    'peer',
    ...operands,
    '--report-to-parent',
    '--name',
    name,
    ...argumentsFor(command, withoutLayout(own)),
    `--local-peers=${local.length}`,
    ...verbose,
  ]
}
