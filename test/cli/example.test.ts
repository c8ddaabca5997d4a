// `skein example`, and the datasets that it writes.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

describe('skein example', () => {
  let place: Workplace
  beforeEach(() => {
    place = new Workplace()
  })
  afterEach(() => place.remove())
  const example = (...args: string[]) => answer(['example', ...args], { folder: place.folder })
  const at = (file: string) => join(place.folder, file)
  const turnsIn = (file: string, turn: number) =>
    new Set(
      readFileSync(at(file), 'utf8')
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line).messages[turn].content),
    )

  for (const name of ['lodge', 'club'])
    it(`tests every fact of ${name} with questions that are not trained on`, async () => {
      const { stdout } = await example(name)
      const [questions, facts] = [0, 1].map((turn) => turnsIn('chats.jsonl', turn))
      assert.ok(stdout.includes(`${questions.size} conversations with ${facts.size} facts`), stdout)
      assert.deepEqual(turnsIn('test.jsonl', 1), facts)
      for (const question of turnsIn('test.jsonl', 0)) assert.ok(!questions.has(question), question)
    })

  it('can be repeated', async () =>
    assert.deepEqual([(await example()).code, (await example()).code], [0, 0]))

  it('writes nothing if the user has a file of the same name', async () => {
    writeFileSync(at('test.jsonl'), 'mine')
    const { code, stderr } = await example()
    assert.match(stderr, /test\.jsonl already exists/)
    assert.deepEqual(
      [code, readFileSync(at('test.jsonl'), 'utf8'), existsSync(at('chats.jsonl'))],
      [8, 'mine', false],
    )
  })
})

describe('A chats.jsonl that does not exist', () => {
  it('names the command that writes one', async () => {
    const { stderr } = await answer(['data', 'chats.jsonl'])
    assert.match(stderr, /check the path.*`skein example` writes/)
  })
})
