// Popular models, downloaded by name, give the same losses,
// texts and answers as in transformers and llama.cpp.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Results } from '../../../src/lab/scoring/scoreboard.js'
import { Workplace } from '../../cli/processes.js'
import { textOf } from '../docs/pages.js'
import { downloadOrSkip } from './hub.js'
import { runPython, whyNoLlamaCpp, whyNoPython } from './python.js'

/** Tolerance in nats per token, because only three decimals are printed. */
const mostLoss = 1e-3

const length = 50
const models = [
  {
    name: 'HuggingFaceTB/SmolLM2-135M-Instruct',
    context: 512,
    questions: ['What is the capital of France?'],
  },
  { name: 'openai-community/gpt2', context: 1024, questions: [] },
]
const prompts = ['The goose flew', 'In 1984, the city of Paris']
/** Long enough for several windows of either context. */
const text = ['README.md', 'docs/friends.md'].map(textOf).join('\n').slice(0, 12_000)

interface Theirs {
  readonly loss: number
  readonly texts: readonly string[]
  readonly answers: readonly string[]
}

describe('A published model', function () {
  this.timeout(3_600_000)
  const place = new Workplace()
  before(function () {
    const reason = whyNoPython()
    if (reason === null) return writeFileSync(join(place.folder, 'text.txt'), text)
    console.log(`    skipped, no transformers here: ${reason}`)
    this.skip()
  })
  after(() => place.leave())

  const skein = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await place.run(...args)
    assert.equal(code, 0, stderr)
    return stdout
  }

  for (const { name, context, questions } of models)
    describe(`such as ${name}`, () => {
      const folder = name.split('/')[1]
      let theirs: Theirs
      before(async function () {
        await downloadOrSkip(this, name, place.folder)
        const given = join(place.folder, `${folder}.json`)
        writeFileSync(given, JSON.stringify({ text, context, prompts, questions, length }))
        theirs = JSON.parse(runPython('published.py', join(place.folder, folder), given))
      })

      it('predicts a text as well as in transformers', async () => {
        const told = await skein('eval', folder, '--corpus', 'text.txt')
        const loss = Number(/^loss +([\d.]+)/m.exec(told)?.[1])
        assert(Math.abs(loss - theirs.loss) <= mostLoss, `${loss}, not ${theirs.loss}`)
      })

      const greedy = ['--temperature', '0', '--length', String(length)]
      it('writes and answers as in transformers', async () => {
        for (const [i, prompt] of prompts.entries())
          assert.equal(await skein('sample', folder, prompt, ...greedy), `${theirs.texts[i]}\n`)
        for (const [i, question] of questions.entries())
          assert.equal(
            (await skein('sample', folder, '--chat', question, ...greedy)).trim(),
            theirs.answers[i].replace('<|im_end|>', '').trim(),
          )
      })

      if (questions.length > 0)
        it('answers a table in batches as transformers does', async () => {
          const table = join(place.folder, 'capitals.csv')
          const capitals = Object.entries({
            France: 'Paris',
            Japan: 'Tokyo',
            'the United Kingdom': 'London',
            Italy: 'Rome',
          })
          writeFileSync(
            table,
            `text,city\n${capitals.map(([of, city]) => `What is the capital of ${of}?,${city}\n`).join('')}`,
          )
          const options = '--prompt-column text --answer-column city --length 16 --json'.split(' ')
          const { models, examples }: Results = JSON.parse(
            await skein('eval', folder, '--corpus', table, ...options),
          )
          assert.equal(models[0].scores['contains the answer'], 1)
          assert.deepEqual(
            examples.map(({ answers }) => answers[0]),
            JSON.parse(runPython('answers.py', join(place.folder, folder), table, '16', '4')),
          )
        })

      it('writes and answers the same in llama.cpp', async function () {
        const reason = whyNoLlamaCpp()
        if (reason !== null) {
          console.log(`        skipped, no llama.cpp here: ${reason}`)
          this.skip()
        }
        await skein('export', folder, '--gguf', '--out', `${folder}-file`)
        const file = join(place.folder, `${folder}-file`, 'model-f16.gguf')
        for (const [i, prompt] of prompts.entries())
          assert.equal(runPython('greedy.py', file, prompt, String(length)), `${theirs.texts[i]}\n`)
        for (const [i, question] of questions.entries())
          assert.equal(
            runPython('greedy.py', file, question, String(length), 'chat').trim(),
            theirs.answers[i].replace('<|im_end|>', '').trim(),
          )
      })
    })
})
