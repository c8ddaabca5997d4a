// How a version was trained, as its checkpoint records it for model cards. It has no path, address or machine's name.

import * as z from 'zod'
import type { Version } from '../../base/ids.js'
import { programVersion } from '../../base/node/program-version.js'
import { isHubReference } from '../../data/hub/reference.js'
import { namesOf } from '../../data/stream/source-names.js'
import { memberList } from '../../protocol/core/ledger/ledger.js'
import { tokenCountIn } from '../../protocol/core/sites/progress.js'
import type { PeerState } from '../../protocol/core/state.js'
import { changeSchema, type Genesis } from '../../protocol/swarmfile/genesis.js'
import { tokensAfter } from '../../protocol/swarmfile/schedule.js'

/** A worker that keeps no ledger knows only the settings. */
export const trainingSchema = z.object({
  program: z.string(),
  seed: z.number(),
  inner: z.string(),
  outer: z.string(),
  sources: z.array(z.object({ name: z.string(), share: z.number() })).optional(),
  changes: z.array(changeSchema).optional(),
  tokens: z.number().optional().describe('Without those that the run has given up by going back.'),
  learningRate: z.number().optional(),
  machines: z.number().optional(),
  clusters: z.number().optional(),
  validated: z.object({ version: z.number(), loss: z.number() }).optional(),
})

export type TrainingFacts = z.infer<typeof trainingSchema>

export function trainingOf(
  { run, data, handover }: Genesis,
  version: Version,
  state?: PeerState,
): TrainingFacts {
  const { corpus } = run.data
  const settings = {
    ...{ program: programVersion(), seed: run.seed, inner: run.inner.method, outer: run.outer.method },
    sources:
      data.stream?.sources ??
      (isHubReference(corpus) ? [{ name: namesOf([corpus])[0], share: 1 }] : undefined),
    changes: handover?.changes,
  }
  if (state?.replica == null) return settings
  const { ledger, computedVersions } = state.replica
  const { steps } = [ledger, ...computedVersions].find((one) => one.version === version) ?? {}
  const trained = memberList(ledger.members).filter(({ contributions }) => contributions > 0)
  const { last } = ledger.validation
  return {
    ...settings,
    tokens: steps && Math.round(tokensAfter(steps, tokenCountIn(state)) - (handover?.abandonedTokens ?? 0)),
    learningRate: ledger.tuned?.tuning.innerRate ?? run.inner.learningRate,
    machines: trained.length,
    clusters: new Set(trained.map(({ cluster }) => cluster)).size,
    ...(last !== null && last.version > 0 && last.version <= version && { validated: last }),
  }
}
