// Loads the text of a simulated run or, if it is private, those of its peers.
import type { CorpusListener } from '../../data/corpus-source.js'
import { type FittedText, loadCommonText } from '../../peer/dataset/fitted-run.js'
import { loadOwnText } from '../../peer/dataset/home-text.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'

/** @param corpus replaces those in the file */
export async function loadTexts(
  { run, peers }: SwarmFile,
  corpus?: string,
  listener?: CorpusListener,
): Promise<readonly FittedText[]> {
  if (!isPrivate(run)) return [await loadCommonText(run, listener, undefined, corpus)]
  const texts: FittedText[] = []
  for (const peer of peers) {
    const data = { ...run.data, corpus: corpus ?? peer.corpus ?? run.data.corpus }
    texts.push(await loadOwnText({ ...run, data }, listener))
  }
  return texts
}
