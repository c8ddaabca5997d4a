// Loads the text of a simulated run or, if it is private, those of its peers.

import { type CorpusListener, silentListener } from '../../data/corpus/source.js'
import {
  type FittedText,
  loadCommonText,
  machinesOf,
  withPretrainingPlan,
} from '../../peer/dataset/fitted-run.js'
import { dataShape } from '../../peer/dataset/load-dataset.js'
import { withRunTemplate } from '../../peer/dataset/run-template.js'
import { loadOwnText } from '../../peer/dataset/site-dataset.js'
import { runFigures } from '../../peer/setup.js'
import { fitToWorkers, withOverlap } from '../../protocol/recipe/fitting.js'
import { type PlannedRecipe, plannedRecipe } from '../../protocol/recipe/pretraining.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { scheduledSteps } from '../../protocol/swarmfile/schedule.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { architectureOf } from '../../training/model/kinds.js'
import type { PlannedData } from './forecast.js'

/** @param corpus replaces those in the file */
export async function loadTexts(
  { run, peers }: SwarmFile,
  corpus?: string,
  listener: CorpusListener = silentListener,
): Promise<readonly FittedText[]> {
  const launch = { machines: peers.length }
  if (!isPrivate(run))
    return [
      await withRunTemplate(run, (one) => loadCommonText(one, listener, undefined, corpus, launch), listener),
    ]
  const texts: FittedText[] = []
  for (const peer of peers) {
    const data = { ...run.data, corpus: corpus ?? peer.corpus ?? run.data.corpus }
    texts.push(await withRunTemplate({ ...run, data }, (one) => loadOwnText(one, listener), listener))
  }
  return texts
}

/** A run as far as a forecast has to know it. The dataset is read only if it decides the run's length or its batches. */
export async function plannedRun(
  file: SwarmFile,
  corpus?: string,
): Promise<{ file: SwarmFile; data: PlannedData; recipe: PlannedRecipe | null }> {
  const { run, data } = await fittedForPlan(file, corpus)
  const { layout, predictions } = architectureOf(run.model, data, run.adapter)
  const facts = { parameters: layout.size, machines: machinesOf(run, { machines: file.peers.length }) }
  const steps = scheduledSteps(run, predictions, data.figures?.epochPlan)
  const fitted = isPrivate(run) ? run : fitToWorkers(run, file)
  return { file: { ...file, run: fitted }, data, recipe: plannedRecipe(run, facts, steps) }
}

async function fittedForPlan(
  file: SwarmFile,
  corpus?: string,
): Promise<{ run: RunConfig; data: PlannedData }> {
  const { run: written } = file
  if (isPrivate(written) || (written.stop.epochs ?? written.adapter) === undefined) {
    const data = await dataShape(written)
    const { size } = architectureOf(written.model, data, written.adapter).layout
    const run = withOverlap(written, size)
    const launch = { machines: file.peers.length }
    return { run: run.warmStart === undefined ? withPretrainingPlan(run, size, launch) : run, data }
  }
  const [{ run, dataset }] = await loadTexts(file, corpus)
  return { run, data: { ...dataset.tokens, figures: runFigures({ run }, dataset) } }
}
