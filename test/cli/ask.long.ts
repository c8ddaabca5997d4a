// Questions on the live page, answered by real models in a process of their own.

import assert from 'node:assert/strict'
import { on } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Answerer } from '../../src/cli/ask/answerer.js'
import { Asker } from '../../src/cli/ask/asker.js'
import { type AnswerPart, keyHeader } from '../../src/views/questions.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { withOwnCache } from '../support/own-cache.js'
import { script, Workplace } from './processes.js'

describe('Asking the model of a run', () => {
  const place = new Workplace()
  withOwnCache()
  const at = (name: string) => join(place.folder, name)
  const question = 'Bird 7?'
  const up = (args: string) =>
    `up ${args} --from model --corpus chats.jsonl --threads 1 --json --set run.inner.replay=0`.split(' ')
  const saidBy = (who: AnswerPart['by'], parts: readonly AnswerPart[]) =>
    parts.map(({ by, text = '', problem = text }) => (by === who ? problem : '')).join('')
  async function answers(answerer: Answerer, asked = question) {
    const parts: AnswerPart[] = []
    await answerer.answer(asked, (part) => parts.push(part))
    await answerer.close()
    return { trained: saidBy('trained', parts), base: saidBy('base', parts) }
  }
  /** An untrained model repeats the last token of its prompt. */
  const assertBase = (answer: string) => assert.match(answer, /^\n{1,128}…$/)

  before(async () => {
    await saveModel(at('model'), chatModel)
    const chats = Array.from({ length: 200 }, (_, i) => ({
      messages: [user(`Bird ${i}?`), assistant('ooo')],
    }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
    const { code, stderr } = await place.run(
      ...up('solo --out whole --set run.stop.steps=30 --set run.inner.learningRate=0.01'),
    )
    assert.equal(code, 0, stderr)
  })
  after(() => place.leave())

  it('works at the printed address while adapters train, with ever newer versions', async () => {
    const running = place.start(
      ...up('finetune --web-at 0 --for 1h --set run.localSteps=5 --set run.data.heldOut=0'),
    )
    let printed = ''
    for await (const [chunk] of on(running.process.stderr!, 'data')) {
      printed += chunk
      if (/(#key=|error).*\n/.test(printed)) break
    }
    const [, url, key] = /live page: (\S+)#key=(\S+)/.exec(printed) ?? assert.fail(printed)
    assert.match(await running.shows('"type":"applied"'), /"base":"model"/)
    const versions = new Set<string>()
    while (versions.size < 2) {
      const response = await fetch(`${url}ask`, {
        method: 'POST',
        headers: { [keyHeader]: key },
        body: question,
      })
      const parts: AnswerPart[] = (await response.text())
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line))
      if (parts[0].problem?.includes('no trained version yet')) continue
      const name = parts[0].name ?? assert.fail(parts[0].problem)
      if (saidBy('trained', parts).startsWith('o')) versions.add(name)
      assertBase(saidBy('base', parts))
    }
    running.process.kill('SIGINT')
    await running.ended
  })

  it('compares trained weights with those that the run began with, and with no others', async () => {
    const { trained, base } = await answers(new Answerer({ folder: at('whole'), warmStart: at('model') }))
    assert.match(trained, /^o/)
    assertBase(base)
    const other = await answers(new Answerer({ folder: at('whole'), warmStart: at('whole') }))
    assert.equal(other.trained, trained)
    assert.match(other.base, /no copy of the model that the run began with/)
  })

  it('says why there is no answer', async () => {
    const folder = at('whole')
    assert.match((await answers(new Answerer({ folder: at('none') }))).trained, /no trained version yet/)
    assert.match((await answers(new Answerer({ folder }, () => 1e6))).trained, /training leaves 1.00 MB/)
    assert.match((await answers(new Answerer({ folder }), '雁'.repeat(2_000))).trained, /context.*shorten it/)
  })

  it('outlives a process that dies, is stopped or takes too long', async () => {
    const askerWith = (limitMs?: number) =>
      new Asker({ folder: 'run' }, limitMs, script('./fixtures/fake-answerer.js'))
    const { ask } = askerWith()
    const [never, stop] = [new AbortController().signal, new AbortController()]
    await assert.rejects(
      ask('die', () => {}, never),
      /process ended/,
    )
    const pids: number[] = []
    const note = ({ text }: AnswerPart) => pids.push(Number(text))
    await ask('answer', note, never)
    await ask('hang', (part) => note(part) && stop.abort(), stop.signal)
    await assert.rejects(
      ask('die', () => {}, never),
      /process ended/,
    )
    assert.equal(pids[0], pids[1])
    assert.throws(() => process.kill(pids[0], 0), /ESRCH/)
    await assert.rejects(
      askerWith(1).ask('ignore', () => {}, never),
      /took more than/,
    )
  })
})
