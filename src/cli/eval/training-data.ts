// Looks for the test questions in the dataset that a run was trained on.
import { createHash } from 'node:crypto'
import { statSync } from 'node:fs'
import { UserError } from '../../base/user-error.js'
import { silentListener } from '../../data/corpus/source.js'
import { openTrainingSet, type Question, type TestSet } from '../../data/corpus/test-set.js'
import { phraseOf } from '../../lab/scoring/text-scores.js'
import { savedCorpus } from '../launch/saved-swarm.js'
import type { SourceRun } from '../source-run.js'

export interface TrainingData {
  /** The test questions with an expected answer that it has; null if it is gone, or has changed since the run began. */
  readonly overlap: number | null
  /** Whether it has lists of answers, which the model has then learned to write whole. */
  readonly hasLists: boolean
}

export async function inspectTrainingData(run: SourceRun, testSet: TestSet): Promise<TrainingData> {
  const unknown = { overlap: null, hasLists: false }
  const named = savedCorpus(run.paths.root)
  if (named === null) return unknown
  const usualSystem = run.genesis.data.chats?.system
  // Case, spacing and punctuation do not make a question new.
  const keyOf = ({ messages }: Question) => {
    const asked = messages.filter(({ role, content }) => role !== 'system' || content !== usualSystem)
    return createHash('sha1')
      .update(asked.map(({ content }) => phraseOf(content)).join('\n'))
      .digest()
      .readUIntBE(0, 6)
  }
  try {
    const trainingSet = await openTrainingSet({ ...run.genesis.run.data, ...named }, silentListener)
    if (trainingSet.changed > statSync(run.paths.genesis).mtimeMs) return unknown
    const unseen = new Map<number, number>()
    for await (const one of testSet.questions())
      if (one.expected !== undefined) unseen.set(keyOf(one), 1 + (unseen.get(keyOf(one)) ?? 0))
    let [overlap, hasLists] = [0, false]
    for await (const one of trainingSet.questions()) {
      if (one.expected === undefined) continue
      const key = keyOf(one)
      overlap += unseen.get(key) ?? 0
      unseen.delete(key)
      hasLists ||= one.accepted !== undefined && !one.accepted.includes(one.expected.content)
    }
    return { overlap, hasLists }
  } catch (error) {
    if (error instanceof UserError) return unknown
    throw error
  }
}
