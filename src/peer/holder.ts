// Support for peers that hold the model for others but don't train, such as on a small always-on machine.

import { UserError } from '../base/user-error.js'
import type { Trainer } from '../protocol/ports/trainer.js'
import type { DataManifest } from '../protocol/swarmfile/genesis.js'
import type { RunConfig } from '../protocol/swarmfile/run-schema.js'
import { isOfLanguage } from '../training/model/config.js'
import type { Dataset } from './dataset/dataset.js'
import { datasetOfTokens } from './dataset/load-dataset.js'
import type { PeerOptions } from './options/peer-options.js'

/** Stands in for the trainer. */
export function noTrainer(parameters: number): Trainer {
  const refuse = () => Promise.reject(new Error('this peer only holds the model and does not train'))
  return {
    info: { name: 'none', reason: 'holds the model for others', threads: 0, parameters },
    initial: refuse,
    calibrate: refuse,
    train: refuse,
    abort: () => {},
    restore: refuse,
    inner: refuse,
    evaluate: refuse,
    predict: refuse,
    generate: refuse,
    close: () => Promise.resolve(),
  }
}

/**
 * Whether the peer can do without the run's data. Only text qualifies, because for other samples the shape
 * does not tell how many there are.
 */
export const needsNoData = ({ role }: Pick<PeerOptions, 'role'>, run: RunConfig): boolean =>
  role === 'holder' && isOfLanguage(run.model)

/** Describes a run's dataset from its manifest, without having it. */
export async function emptyDataset(run: RunConfig, manifest: DataManifest): Promise<Dataset> {
  const { trainTokens, heldOutTokens, vocabulary, tokenBytes, sample } = manifest
  const unread = (length: number) =>
    sample ? new Uint16Array(length) : { path: '', begin: 0, length, isWide: tokenBytes === 4 }
  const tokens = { train: unread(trainTokens), heldOut: unread(heldOutTokens), vocabulary, sample }
  return { ...(await datasetOfTokens(run, tokens, manifest)), isUnread: true }
}

/** @throws UserError if the peer that founds a run would only hold its model */
export function checkFounderRole({ role }: Pick<PeerOptions, 'role'>): void {
  if (role === 'holder')
    throw new UserError(
      'usage',
      '--role holder: this peer founds the run, so there is no model to hold yet',
      'found it with a peer that trains, then let this one join',
    )
}
