// Determines which settings the recipe (`run.recipe`) chooses. A key that the user has set always takes precedence.

import { sizesOf, stepCost, supportsMuon } from '../inner/muon-work.js'
import { type Genesis, mayValidateOnTrained } from '../swarmfile/genesis.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { group } from '../swarmfile/unvalidated.js'
import { type RecipeKey, recipeKeys } from './keys.js'

/** Whether the recipe chooses the value of a key, which it does unless the user has set that key. */
export const recipeChooses = ({ recipe, given = [] }: RunConfig, key: RecipeKey): boolean =>
  recipe !== undefined && !given.includes(key)

/**
 * Whether a run has a recipe and starts from a trained model.
 *
 * @param isWarm overrides `run.warmStart`, for peers that do not know the path of the initial model
 */
export const isFineTune = (run: RunConfig, isWarm = run.warmStart !== undefined): boolean =>
  run.recipe !== undefined && isWarm

/** Whether the run trains adapters with Muon, which then whitens their inputs. */
export const whitensAdapters = ({ adapter, inner }: RunConfig): boolean =>
  adapter !== undefined && inner.method === 'muon'

/** Whether the run trains adapters as a classifier. A federated run never does, as its sites' datasets may differ. */
export const trainsClassifier = (run: RunConfig, packing: { readonly labels?: true } | undefined): boolean =>
  packing?.labels === true && run.adapter !== undefined && !isPrivate(run)

/**
 * Whether a fine-tune's result is its last version, because the validation loss cannot identify the best. A
 * classifier's accuracy may improve while its loss rises, and the loss is misleading on examples that an
 * earlier stage trained on.
 */
export const usesLastVersion = ({
  run,
  data,
  continues,
}: Pick<Genesis, 'run' | 'data' | 'continues'>): boolean =>
  trainsClassifier(run, data.packing) || mayValidateOnTrained({ data, continues })

/**
 * Adds the recipe's stop rule and inner optimizer to a run, and records in `given` which keys the user has set. That
 * list is needed because an explicit value cannot be told from a default once the defaults are filled in.
 *
 * @param written `run` as it is in the file, with `--set` applied
 */
export function withRecipe(run: RunConfig, written: unknown): RunConfig {
  if (run.recipe === undefined) return run
  const isWritten = (key: string) =>
    key.split('.').reduce((at, part) => group(at)[part], written) !== undefined
  const stop = isFineTune(run) && !isWritten('stop') ? ({ epochs: 'auto' } as const) : run.stop
  const listed = { ...run, stop, given: run.given ?? recipeKeys.filter(isWritten) }
  return recipeChooses(listed, 'inner.method') && prefersMuon(run)
    ? { ...listed, inner: { ...run.inner, method: 'muon' } }
    : listed
}

/**
 * Muon is chosen if its step costs at most this many AdamW steps. In all trials, AdamW needed over twice as many steps.
 */
const maxMuonStepCost = 2
/**
 * A pretrained model of at least this width was probably trained elsewhere with AdamW. Muon is untested on such models.
 */
const minPretrainedWidth = 256
/**
 * The vocabulary size to assume before the tokenizer is loaded. A small one is conservative, because a larger output
 * layer reduces Muon's relative cost.
 */
const assumedVocabulary = 4096

/** Whether Muon is expected to beat AdamW. The choice holds for the whole run, as the two keep different states. */
export function prefersMuon({ model, inner, data, warmStart, adapter }: RunConfig): boolean {
  if (
    !supportsMuon(model) ||
    adapter !== undefined ||
    (warmStart !== undefined && sizesOf(model).width >= minPretrainedWidth)
  )
    return false
  return (
    stepCost(
      { model, inner: { ...inner, method: 'muon' } },
      data.tokenizer === 'byte' ? 256 : assumedVocabulary,
    ) <= maxMuonStepCost
  )
}

/**
 * Whether the recipe tunes the outer step, which it can do only for delayed Nesterov with c = 0 and without fragments.
 * If workers send plain gradients, the outer step follows the inner learning rate schedule instead.
 */
export const tunesOuter = ({ recipe, inner, outer, fragments }: RunConfig): boolean =>
  recipe !== undefined &&
  inner.method !== 'gradient' &&
  outer.method === 'delayed-nesterov' &&
  outer.activation === 0 &&
  fragments === undefined
