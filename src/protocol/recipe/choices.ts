// Determines which settings the recipe (`run.recipe`) chooses. A key that the user has set always takes precedence.

import type { Genesis } from '../swarmfile/genesis.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { mayValidateOnTrained } from '../swarmfile/stages.js'
import type { RecipeKey } from './keys.js'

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
export const usesLastVersion = (genesis: Pick<Genesis, 'run' | 'data' | 'continues' | 'handover'>): boolean =>
  trainsClassifier(genesis.run, genesis.data.packing) || mayValidateOnTrained(genesis)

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
