// Translates the options that `peer` and `join` share into options of the node.
import { tableOptions } from '../node/option-table.js'
import type { PeerOptions } from '../node/options.js'
import { readPsk } from './psk.js'
import {
  announceAddresses,
  certificateOf,
  checkLink,
  listenAddresses,
  type ReachOptions,
} from './reach-options.js'
import { deviceOf, type RunOptions } from './run-options.js'

/** Settings of the peer itself, from its entry in a swarm file or from `--set`. */
interface OwnSettings {
  readonly listen: readonly string[]
  readonly microBatch?: number
}

/** @throws UserError if options contradict each other; nothing has been written by then */
export function sharedOptions(options: RunOptions & ReachOptions, own: OwnSettings) {
  checkLink(options)
  return {
    ...tableOptions(options, { microBatch: own.microBatch }),
    psk: readPsk(options.psk),
    listen: listenAddresses(options, own.listen),
    announce: announceAddresses(options),
    resume: options.resume,
    engine: options.engine,
    device: deviceOf(options),
    stopAfter: options.stopAfter ?? null,
    upnp: options.upnp,
    link: options.link ?? false,
    certificate: certificateOf(options),
    verbose: options.verbose,
  } satisfies Partial<Omit<PeerOptions, 'threads'>>
}
