// The process of a peer on a host. It reads its order from stdin, and then depends on no connection.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { json } from 'node:stream/consumers'
import { UserError } from '../../base/user-error.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { withOriginalConfig } from '../../peer/join/resuming.js'
import { restoreStage } from '../../peer/join/stage-folders.js'
import { allStop, type PeerOptions } from '../../peer/options/peer-options.js'
import { resolveOptions } from '../../peer/options/resolve.js'
import { replaceFile } from '../../peer/status/replace-file.js'
import { onStopRequest } from '../../peer/status/stop-requests.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { readTicket } from '../../protocol/wire/ticket.js'
import { diagnosticLog } from '../../views/terminal/diagnostics.js'
import { tuneGarbageCollector } from '../launch/gc-tuning.js'
import { stopSignal } from '../launch/peer-run.js'
import { threadsFor } from '../options/run-options.js'
import { type ChildMessage, failedMessage } from '../supervisor/child-channel.js'
import { ALL_STOP, hostFiles } from './host-files.js'
import type { PeerOrder } from './peer-order.js'

/** Writes the file of a custom model into the run folder, where a peer looks for it. */
function withOwnModel({ swarm, model }: PeerOrder, folder: string): SwarmFile {
  if (model === undefined) return swarm
  const module = runPaths(folder).model
  mkdirSync(dirname(module), { recursive: true })
  writeFileSync(module, model, 'base64')
  return { ...swarm, run: { ...swarm.run, model: { ...swarm.run.model, module } } }
}

async function optionsOf(order: PeerOrder, folder: string): Promise<PeerOptions> {
  const { name, role, verbose, bootstrap, listen, options, psk } = order
  await restoreStage(folder)
  const kept = await loadGenesis(runPaths(folder).genesis)
  const given = withOwnModel(order, folder)
  // The folder may still hold an earlier stage of the run.
  const config = kept === null ? given.run : withOriginalConfig(kept, given, []).swarm.run
  // A new peer that is not in the file joins as with `skein join`, and so can find its cluster by itself.
  const isJoiner = kept === null && !given.peers.some((peer) => peer.name === name)
  const { run, invitation } = readTicket(order.ticket)
  return {
    ...resolveOptions(isJoiner ? { ...options, until: undefined } : options, { listen }),
    ...{ name, role, verbose, bootstrap, folder, run, invitation },
    ...order.speed,
    swarm: isJoiner ? null : { ...given, run: { ...config, stop: given.run.stop } },
    psk: psk === undefined ? null : Buffer.from(psk, 'base64'),
    threads: threadsFor(options.threads, 1),
    resume: kept !== null,
    founder: false,
    mdns: true,
  }
}

async function carryOut(order: PeerOrder): Promise<ChildMessage> {
  const { folder } = hostFiles(order)
  const stop = stopSignal()
  process.on(ALL_STOP, () => stop.abort(allStop))
  onStopRequest(folder, [order.name], () => stop.abort())
  const { runPeer } = await import('../../peer/run-peer.js')
  const log = diagnosticLog(order.name, order.verbose ? 'debug' : 'silent')
  const watch = (record: EventRecord) => {
    tuneGarbageCollector(record)
    log(record)
    stop.heard(record)
  }
  try {
    return { kind: 'outcome', outcome: await runPeer(await optionsOf(order, folder), watch, stop.signal) }
  } catch (error) {
    if (error instanceof UserError) return failedMessage(error)
    throw error
  }
}

const order = (await json(process.stdin)) as PeerOrder
replaceFile(hostFiles(order).result, JSON.stringify(await carryOut(order)))
process.exit()
