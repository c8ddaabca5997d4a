// Refuses options that would have no effect on a peer. Those that a run folder remembers are not checked again.

import { UserError } from '../../base/user-error.js'
import { isSecure } from '../../protocol/ports/paths.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { GivenOptions } from './table.js'

export const noEffect = (option: string, why: string, remedy = 'leave it out'): UserError =>
  new UserError('usage', `${option} has no effect, because ${why}`, remedy)

interface Given extends GivenOptions {
  readonly follow?: boolean
  readonly command?: readonly string[]
}

/**
 * @param listen the addresses that the peer listens on
 * @param run undefined if the peer has yet to find it
 * @throws UserError
 */
export function checkEffects(given: Given, listen: readonly string[], run?: RunConfig): void {
  const { tlsCertificate, microBatch, follow, command, engine, model } = given
  if (tlsCertificate !== undefined && !listen.some(isSecure))
    throw noEffect(
      '--tls-certificate',
      'this peer listens on no secure WebSocket',
      'add --listen /ip4/0.0.0.0/tcp/443/tls/ws, or leave it out',
    )
  if (microBatch !== undefined && command !== undefined)
    throw noEffect('--micro-batch', 'your program forms its own batches')
  if (follow && command === undefined && engine !== 'torch' && run?.model.kind !== 'transformers')
    throw noEffect('--follow', 'no program of yours trains here')
  if (model !== undefined && run !== undefined && run.model.module === undefined && !isExternal(run))
    throw noEffect('--model', "the run trains one of skein's own architectures")
}
