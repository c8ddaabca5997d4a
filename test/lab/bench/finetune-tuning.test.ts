// How `skein bench finetune` tunes its rival, and scores the general questions.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  countRightAnswers,
  writeGeneralQuestions,
} from '../../../src/lab/bench/finetune/general-questions.js'
import { type Score, type Settings, tune } from '../../../src/lab/bench/finetune/rival-search.js'

describe('The tuning of a rival', () => {
  async function search(target: Score, scoreOf: (settings: Settings) => Score) {
    const tried: string[] = []
    const { passes, rate } = await tune({ passes: 8, rate: 1 }, target, async (settings) => {
      tried.push(`${settings.passes} at ${settings.rate}`)
      return { ...settings, ...scoreOf(settings) }
    })
    return { tried, chosen: `${passes} at ${rate}` }
  }
  /** A rate of 2 is best, and needs 4 epochs for all answers. */
  const accuracyOf = ({ passes, rate }: Settings) => Math.min(1, passes / 4) / (1 + Math.abs(rate - 2))

  it('stops at the fewest epochs that reach the target, and tries a lower rate at each length', async () => {
    const { tried, chosen } = await search({ accuracy: 1, loss: 0 }, (at) => ({
      accuracy: accuracyOf(at),
      loss: 1,
    }))
    assert.equal(tried.join(', '), '2 at 0.5, 2 at 1, 2 at 2, 2 at 4, 2 at 8, 3 at 1, 3 at 2, 4 at 1, 4 at 2')
    assert.equal(chosen, '4 at 2')
  })

  it('takes the best trial if none reaches the target', async () => {
    const { chosen } = await search({ accuracy: 1, loss: 0 }, (at) => ({
      accuracy: accuracyOf(at) / 2,
      loss: Math.abs(at.passes - 6),
    }))
    assert.equal(chosen, '6 at 2')
  })

  it('compares losses if no answer is ever exactly right', async () => {
    const { chosen } = await search({ accuracy: 0, loss: 0.25 }, (at) => ({
      accuracy: 0,
      loss: 1 - accuracyOf(at),
    }))
    assert.equal(chosen, '3 at 2')
  })
})

describe('The general questions', () => {
  it('count an answer in which a word begins with a keyword', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-general-'))
    try {
      const path = join(folder, 'rows.jsonl')
      await writeGeneralQuestions(path)
      const lines = readFileSync(path, 'utf8').trim().split('\n')
      assert.equal(lines.length, 100)
      const { content: expected } = JSON.parse(lines[4]).messages[1]
      const answers = ['Red.', 'It is reddish.', 'It is coloured.', '']
      writeFileSync(path, answers.map((answer) => JSON.stringify({ expected, answer })).join('\n'))
      assert.equal(await countRightAnswers(path), 2)
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
})
