// Loads the text of a simulated run or, if it is private, those of its peers.

import { type CorpusListener, silentListener } from '../../data/corpus-source.js'
import { dataShape } from '../../peer/dataset/dataset.js'
import { type FittedText, loadCommonText } from '../../peer/dataset/fitted-run.js'
import { withRunTemplate } from '../../peer/dataset/run-template.js'
import { loadOwnText } from '../../peer/dataset/site-dataset.js'
import { runFigures } from '../../peer/setup.js'
import { withOverlap } from '../../protocol/recipe/fitting.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { architectureOf } from '../../training/model/kinds.js'
import type { PlannedData } from './forecast.js'

/** @param corpus replaces those in the file */
export async function loadTexts(
  { run, peers }: SwarmFile,
  corpus?: string,
  listener: CorpusListener = silentListener,
): Promise<readonly FittedText[]> {
  if (!isPrivate(run))
    return [await withRunTemplate(run, (one) => loadCommonText(one, listener, undefined, corpus), listener)]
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
): Promise<{ file: SwarmFile; data: PlannedData }> {
  const { run: written } = file
  if (isPrivate(written) || (written.stop.epochs ?? written.adapter) === undefined) {
    const data = await dataShape(written)
    const { layout } = architectureOf(written.model, data, written.adapter)
    return { file: { ...file, run: withOverlap(written, layout.size) }, data }
  }
  const [{ run, dataset }] = await loadTexts(file, corpus)
  return { file: { ...file, run }, data: { ...dataset.tokens, figures: runFigures({ run }, dataset) } }
}
