// Loads the text of a simulated run or, if it is private, those of its peers.

import { type CorpusListener, silentListener } from '../../data/corpus-source.js'
import { withWritableEnd } from '../../peer/dataset/answer-end.js'
import { type FittedText, loadCommonText } from '../../peer/dataset/fitted-run.js'
import { loadOwnText } from '../../peer/dataset/home-text.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'

/** @param corpus replaces those in the file */
export async function loadTexts(
  { run, peers }: SwarmFile,
  corpus?: string,
  listener: CorpusListener = silentListener,
): Promise<readonly FittedText[]> {
  if (!isPrivate(run))
    return [await withWritableEnd(run, (one) => loadCommonText(one, listener, undefined, corpus), listener)]
  const texts: FittedText[] = []
  for (const peer of peers) {
    const data = { ...run.data, corpus: corpus ?? peer.corpus ?? run.data.corpus }
    texts.push(await withWritableEnd({ ...run, data }, (one) => loadOwnText(one, listener), listener))
  }
  return texts
}
