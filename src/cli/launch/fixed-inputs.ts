// A run keeps the model that it started from, its tokenizer and its model's code. A command that resumes it may name
// them again, as the first command did, but no others.

import { existsSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { hubModel, isCommit, isHubReference } from '../../data/hub/reference.js'
import { noEffect } from '../../peer/options/idle-options.js'
import { publicAddress } from '../../peer/pretrained/hub-model.js'
import { sets } from '../../protocol/swarmfile/assignments.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { isContinuation } from '../../protocol/swarmfile/stages.js'

export const setsFixedInput = sets('run.warmStart', 'run.data.tokenizer', 'run.model.module')

/**
 * @param stored the settings that the folder remembers; null if it has only the genesis
 * @param asked the settings with the assignments of this command
 * @param remedy says how to start a new run from a model
 * @throws UserError
 */
export async function checkFixedInputs(
  genesis: Genesis,
  stored: RunConfig | null,
  asked: RunConfig,
  from: string | undefined,
  remedy: (from: string) => string,
): Promise<void> {
  // The first model is known only by its name in a later stage, or once its files are gone.
  const isKnown = existsSync(stored?.warmStart ?? '') && !isContinuation(genesis)
  const first = isKnown ? undefined : genesis.base?.name
  const models = { '--from': from, '--set run.warmStart': stored === null ? undefined : asked.warmStart }
  for (const [option, model] of Object.entries(models))
    if (model !== undefined && nameOf(model) !== first && !(await isSame(model, (stored ?? asked).warmStart)))
      throw noEffect(option, `a resumed run goes on with its own model, not with ${model}`, remedy(model))
  for (const [key, was, is] of [
    ['run.data.tokenizer', stored?.data.tokenizer, asked.data.tokenizer],
    ['run.model.module', stored?.model.module, asked.model.module],
  ])
    if (is !== undefined && was !== undefined && !(await isSame(is, was)))
      throw noEffect(`--set ${key}=${is}`, `the run was founded with ${was}`)
}

const nameOf = (place: string): string =>
  isHubReference(place) ? hubModel(place).name : basename(resolve(place))

/** A file that is gone may have moved, and is then recognized by its name. */
async function isSame(named: string, stored: string | undefined): Promise<boolean> {
  if (stored === undefined || named === stored) return named === stored
  if (!isHubReference(named))
    return existsSync(stored) ? resolve(named) === resolve(stored) : nameOf(named) === nameOf(stored)
  const address = isHubReference(stored) ? stored : existsSync(stored) ? await publicAddress(stored) : null
  const [asked, had] = [hubModel(named), address === null ? null : hubModel(address)]
  return asked.name === had?.name && (!isCommit(asked.revision) || asked.revision === had.revision)
}
