// Fine-tunes published models with the defaults on jobs that the recipe was not fitted to, and counts what they learn and
// what they forget. Each run takes minutes, so choose among them with --fgrep.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { median } from '../../../src/base/statistics.js'
import {
  GENERAL_ANSWER_TOKENS,
  rightAnswersIn,
  writeGeneralQuestions,
} from '../../../src/lab/bench/finetune/general-questions.js'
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

  /** Fine-tunes once for each seed, and prints the counts. Returns their medians, as shares of all facts and of the base's count. */
  async function measure(
    model: string,
    { train, facts, general }: ReturnType<typeof datasetsOf>,
    seeds: readonly number[],
  ) {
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
    return {
      facts: median(rows.map((row) => row.facts)) / factCount,
      general: median(rows.map((row) => row.general)) / countOf(before),
    }
  }

  for (const [model, job, seeds] of trials)
    it(`of ${model} learns the ${job} and keeps its general knowledge`, async () => {
      const { facts, general } = await measure(model, datasetsOf(factJobs[job]), seeds)
      assert.ok(facts >= 0.95, 'it has not learned the facts')
      assert.ok(general >= 0.9, 'it has forgotten too much')
    })

  // A model-written FAQ, whose 30 answers follow no template. The model forgets more there, as docs/measurements.md says.
  it('learns the questions of a museum', async () => {
    const read = (path: string | URL) => readFileSync(path, 'utf8')
    const [train, test] = ['chats', 'test'].map((name) =>
      read(new URL(`test/e2e/fine-tuning/museum/${name}.jsonl`, packageRoot)),
    )
    await writeGeneralQuestions(at('general.jsonl'))
    const { facts } = await measure(
      trials[0][0],
      { train, facts: test, general: read(at('general.jsonl')) },
      [1, 2, 3],
    )
    assert.ok(facts >= 0.85, 'it has not learned the facts')
  })
})
