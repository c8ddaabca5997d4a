// Checks the model, data and initial parameters of every run of a sweep before the first one starts.
import { UserError } from '../../base/user-error.js'
import { type CorpusListener, silentListener } from '../../data/corpus/source.js'
import { checkDatasetIsChosen } from '../../peer/checkpoints/earlier-dataset.js'
import { warmStartDigest } from '../../peer/checkpoints/warm-start.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { examplesOf, type Sweep, settingLabel } from '../../protocol/swarmfile/sweep.js'
import { loadTexts } from './texts.js'

/**
 * @param source names the file in messages
 * @param progress receives how much of a text has been read or tokenized, from 0 to 1
 * @param warn receives warnings for the user
 * @throws UserError for the first run that could not start, including its setting
 */
export async function checkRuns(
  sweep: Sweep,
  source: string,
  progress: (share: number, doing: string) => void = () => {},
  { warn }: Pick<CorpusListener, 'warn'> = silentListener,
): Promise<void> {
  const listener: CorpusListener = {
    warn,
    fetching: (what, bytes, total) => progress(bytes / total, `fetching ${what}`),
    reading: (share) => progress(share, 'reading the dataset'),
    tokenizing: (share) => progress(share, 'tokenizing the dataset'),
  }
  const seen = new Set<string>()
  for (const setting of sweep.settings)
    for (const values of examplesOf(sweep.changes(setting))) {
      const { swarm } = sweep.configure(values)
      const { run } = swarm
      const own = swarm.peers.flatMap(({ corpus }) => corpus ?? [])
      const needs = canonicalJson([run.model, run.data, run.warmStart ?? null, run.adapter ?? null, own])
      if (seen.has(needs)) continue
      seen.add(needs)
      try {
        const [{ dataset }] = await loadTexts(swarm, undefined, listener)
        await checkDatasetIsChosen(swarm, dataset.manifest)
        await warmStartDigest(run, dataset, listener)
      } catch (error) {
        if (!(error instanceof UserError)) throw error
        const where = [source, settingLabel(setting)].filter(Boolean).join(', ')
        throw new UserError(error.kind, `${where}: ${error.message}`, error.remedy, { cause: error })
      }
    }
}
