// Describes what a stage changes, for its founder, the run's history and the model card.

import { namesOf } from '../../data/stream/source-names.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { RecipeKey } from '../../protocol/recipe/keys.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { mixtureText } from '../../protocol/swarmfile/mixture.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { type SteerableKey, settingOf } from '../../protocol/swarmfile/steering.js'

interface Changed {
  readonly genesis: Genesis
  readonly dataset?: { readonly source: string }
  readonly keys?: readonly SteerableKey[]
  readonly backTo?: { readonly version: number }
}

export function changeInWords(
  previous: Genesis,
  { genesis, dataset, keys = [], backTo }: Changed,
  { tuned }: LedgerState,
): string[] {
  const chosen: Partial<Record<SteerableKey, number | string>> = {
    'inner.learningRate': tuned?.tuning.innerRate,
    'inner.minLearningRate': 'automatic',
    'validation.everyVersions': tuned?.tuning.validateEvery,
  }
  const isChosen = ({ given }: RunConfig, key: SteerableKey) =>
    key in chosen && given?.includes(key as RecipeKey) === false
  const [before, after] = [previous, genesis].map(({ data }) => data.stream?.sources)
  const settings = keys.map((key) => {
    const was = isChosen(previous.run, key) ? chosen[key] : settingOf(previous.run, key)
    const is = isChosen(genesis.run, key) ? undefined : settingOf(genesis.run, key)
    return `run.${key}: ${was ?? 'automatic'} -> ${is ?? 'automatic'}`
  })
  const [alone] = namesOf([dataset?.source ?? ''])
  // The name of a single source is not recorded, unless it was that of a mixture's source.
  const single = before?.some(({ name }) => name === alone) ? `${alone} 100 %` : 'one source'
  const [from, to] = [before ? mixtureText(before) : 'one source', after ? mixtureText(after) : single]
  return [
    ...(backTo ? [`back to version ${backTo.version}`] : []),
    ...(dataset ? [from === to ? 'other data' : `data: ${from} -> ${to}`] : []),
    ...settings,
  ]
}
