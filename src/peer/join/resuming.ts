// A resumed run keeps the configuration it was founded with, whatever has happened to its swarm file. Changes
// in the file are reported, and a request for something different is answered with the right way to get it.

import { UserError } from '../../base/user-error.js'
import { recipeChooses } from '../../protocol/recipe/choices.js'
import { recipeKeys } from '../../protocol/recipe/keys.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { withValues } from '../../protocol/swarmfile/fitted.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import { differenceFrom, ownFile, portableRun, withModelOfRun } from './founding.js'

export interface Resumed {
  /** The swarm file with the run as it was founded, and with the paths of its files on this machine. */
  readonly swarm: SwarmFile
  /** What the file now says that the run does not follow; null if nothing. */
  readonly note: string | null
}

/**
 * @param typed the assignments given now, in the form that `--set` takes
 * @param remedy says how to get such a change
 * @throws UserError if one of them would change the run
 */
export function withOriginalConfig(
  founded: Genesis,
  swarm: SwarmFile,
  typed: readonly string[],
  remedy: (key: string) => string = () => 'leave it out',
): Resumed {
  const genesis = { ...founded, run: withValues(founded.run, founded.written) }
  const asked = portableRun(swarm.run)
  const keys = typed.map((assignment) => assignment.slice(0, assignment.indexOf('=')).trim())
  for (const key of keys) {
    const [was, is] = [genesis.run, asked].map((run) => valueAt(run, key))
    const isChosen = recipeKeys.some(
      (one) => key === `run.${one}` && recipeChooses(genesis.run, one) && !recipeChooses(asked, one),
    )
    if (!isOfRun(key) || (was === is && !isChosen)) continue
    throw new UserError(
      'usage',
      `--set ${key}=${is}: the run in this folder ${isChosen ? 'leaves that to the recipe' : `was founded with ${was}`}, which cannot be changed`,
      remedy(key),
    )
  }
  const difference = differenceFrom(founded, withModelOfRun(founded, swarm).run, 'in the file')
  const isStopTyped = keys.some((key) => key === 'run.stop' || key.startsWith('run.stop.'))
  const run = placed(genesis, swarm.run, isStopTyped ? asked.stop : genesis.run.stop)
  // A swarm file describes how its run began, and cannot know what the founder has changed since.
  const note =
    difference === '' || founded.handover !== undefined
      ? null
      : `the swarm file has changed since the run was founded; the run keeps its original configuration: ${difference}`
  return { swarm: { ...swarm, run }, note }
}

/** Whether a key belongs to the run's fixed configuration; the stop rule may change at any time. */
const isOfRun = (key: string): boolean => /^run(\.|$)/.test(key) && !/^run\.stop(\.|$)/.test(key)

function valueAt(run: unknown, key: string): string {
  const value = key
    .split('.')
    .slice(1)
    .reduce<unknown>((at, part) => (at as Record<string, unknown> | undefined)?.[part], run)
  return value === undefined ? 'null' : canonicalJson(value)
}

/** The run's configuration, with the current paths for any files that are not on every machine. */
function placed({ run }: Genesis, here: SwarmFile['run'], stop: StopConfig): SwarmFile['run'] {
  const own = (founded: string, path: string) => (founded === ownFile ? path : founded)
  const { model, data } = run
  return {
    ...run,
    stop,
    warmStart: here.warmStart,
    model: model.module === undefined ? model : { ...model, module: here.model.module ?? model.module },
    data: {
      ...data,
      ...(isPrivate(run) && layoutOf(here.data)),
      corpus: own(data.corpus, here.data.corpus),
      tokenizer: own(data.tokenizer, here.data.tokenizer),
    },
  }
}
