// Fine-tunes published models with the defaults on jobs that the recipe was not fitted to, and counts what they learn and
// what they forget. Each run takes minutes, so choose among them with --fgrep.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { median } from '../../../src/base/statistics.js'
import { GENERAL_ANSWER_TOKENS, rightAnswersIn } from '../../../src/lab/bench/finetune/general-questions.js'
import { Workplace } from '../../cli/processes.js'
import { datasetsOf, factJobs } from './fact-jobs.js'

const trials = [
  ['HuggingFaceTB/SmolLM2-135M-Instruct', 'workshop', [1, 2, 3]],
  ['HuggingFaceTB/SmolLM2-135M-Instruct', 'islands', [1, 2, 3]],
  ['HuggingFaceTB/SmolLM2-360M-Instruct', 'workshop', [1]],
  ['ibm-granite/granite-4.0-350m', 'workshop', [1]],
] as const

const countOf = (answers: readonly boolean[]): number => answers.filter(Boolean).length

describe('A default fine-tune', function () {
  this.timeout(3_600_000)
  let place: Workplace
  beforeEach(() => {
    place = new Workplace()
  })
  afterEach(() => place.leave())
  const at = (name: string) => join(place.folder, name)

  async function skein(...args: string[]): Promise<void> {
    const { code, stderr } = await place.run(...args)
    assert.equal(code, 0, stderr)
  }

  /** Which questions of the test the model answers rightly. */
  async function answersOf(model: string, name: string): Promise<boolean[]> {
    const answers = at(`${name}.jsonl`)
    await skein(
      'eval',
      model,
      '--corpus',
      at('test.jsonl'),
      '--answers',
      answers,
      '--length',
      `${GENERAL_ANSWER_TOKENS}`,
    )
    return rightAnswersIn(answers)
  }

  for (const [model, job, seeds] of trials)
    it(`of ${model} learns the ${job} and keeps its general knowledge`, async () => {
      const { train, facts, general } = datasetsOf(factJobs[job])
      const factCount = facts.trim().split('\n').length
      writeFileSync(at('train.jsonl'), train)
      writeFileSync(at('test.jsonl'), facts + general)
      const before = (await answersOf(`hf://${model}`, 'base')).slice(factCount)
      const rows = []
      for (const seed of seeds) {
        const out = at(`run-${seed}`)
        await skein(
          'up',
          'finetune',
          '--from',
          `hf://${model}`,
          '--corpus',
          at('train.jsonl'),
          '--seed',
          `${seed}`,
          '--out',
          out,
        )
        const right = await answersOf(out, `seed-${seed}`)
        const after = right.slice(factCount)
        rows.push({
          seed,
          facts: countOf(right.slice(0, factCount)),
          general: countOf(after),
          before: countOf(before),
          same: countOf(after.map((isRight, i) => isRight && before[i])),
        })
      }
      console.table(rows)
      assert.ok(median(rows.map((row) => row.facts)) >= 0.95 * factCount, 'it has not learned the facts')
      assert.ok(median(rows.map((row) => row.general)) >= 0.9 * countOf(before), 'it has forgotten too much')
    })
})
