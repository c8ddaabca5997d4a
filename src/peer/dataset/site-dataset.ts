// The dataset that a site of a federated run trains on, and the little that others learn of it.

import { createHmac } from 'node:crypto'
import { UserError } from '../../base/user-error.js'
import { builtinName } from '../../data/corpus/corpus.js'
import type { CorpusListener } from '../../data/corpus/source.js'
import { dataError } from '../../data/data-error.js'
import { defaultSiteSteps, type SiteDataset } from '../../protocol/outer/site-shares.js'
import { isFineTune } from '../../protocol/recipe/choices.js'
import { withValues } from '../../protocol/swarmfile/fitted.js'
import type { DataManifest, Genesis } from '../../protocol/swarmfile/genesis.js'
import { leastTokensOf } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { ownFile } from '../join/founding.js'
import { examplesOf, type RunFigures } from '../setup.js'
import type { Dataset } from './dataset.js'
import { type FittedText, fittedRun } from './fitted-run.js'
import { loadDataset } from './load-dataset.js'
import { canGrow } from './packed-text.js'

export const noOwnText = (): UserError =>
  new UserError(
    'usage',
    'every site of a federated run trains on its own dataset, and this one has none',
    'name yours with --corpus PATH; it stays on this machine. A peer that joins can also just hold the model, with --role holder',
  )

/** @throws UserError if there is no text, or too little */
export async function loadOwnText(
  written: RunConfig,
  listener?: CorpusListener,
  texts?: string,
): Promise<FittedText> {
  const { corpus } = written.data
  if (corpus === ownFile || corpus === builtinName) throw noOwnText()
  // Only a founder has `warmStart`, so a resumed run keeps the shares that it began with.
  const choosesSteps = isFineTune(written) && written.data.homeSteps === undefined
  const whole = withValues(written, {
    'data.shards': 1,
    ...(choosesSteps && { 'data.homeSteps': defaultSiteSteps }),
  })
  const dataset = await loadDataset(whole, corpus, listener, { texts })
  const [tokens, least] = [dataset.tokens.train.length, leastTokensOf(written)]
  if (tokens < least)
    throw dataError(
      `${corpus} has ${tokens} tokens to train on, but a round of this federated run needs ${least} (run.data.leastTokens), because smaller updates reveal more of the data`,
      'use a larger dataset',
    )
  return { dataset, run: fittedRun(whole, dataset) }
}

/** A run's settings as they were before they were fitted to the founder's text. Classes, template and replay are the same for all sites. */
export function unfitted(run: RunConfig, { written }: Genesis): RunConfig {
  const before = withValues(run, {
    ...written,
    'data.classes': run.data.classes ?? null,
    'data.template': run.data.template ?? null,
    'inner.replay': run.inner.replay ?? null,
  })
  return canGrow(run.model) ? before : { ...before, model: run.model }
}

/** The founder's manifest without anything that identifies its text. */
export const withoutIdentity = ({
  revision: _,
  stream: __,
  heldOutBy: ___,
  chats: ____,
  ...sizes
}: DataManifest): DataManifest => ({
  ...sizes,
  content: '0'.repeat(sizes.content.length),
})

/** @param secret of this site, so that nobody can tell from the revision which text it has */
export const revisionOf = ({ content }: DataManifest, secret: Uint8Array): number =>
  createHmac('sha256', secret).update(content).digest().readUInt32BE()

export function declared({ dataset, run }: FittedText, figures: RunFigures, secret: Uint8Array): SiteDataset {
  const { manifest: data } = dataset
  return {
    tokens: data.trainTokens,
    passSteps: figures.epochPlan!.steps,
    ...(data.packing && { answerTokens: data.packing.answerTokens }),
    examples: examplesOf({ run, data }, figures) ?? 1,
    revision: revisionOf(data, secret),
  }
}

/** What a site may serve: the tokenizer, and no tokens. */
export const withoutText = ({ tokenizer, tokens: { vocabulary } }: Dataset) => ({
  tokenizer,
  tokens: { train: new Uint16Array(), heldOut: new Uint16Array(), vocabulary },
  isUnread: true,
})
