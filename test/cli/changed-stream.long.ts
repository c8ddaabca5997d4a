// A run refuses to resume on a stream whose files have changed, and the remedies work as they are printed.

import assert from 'node:assert/strict'
import { linkSync, mkdirSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { peerPaths } from '../../src/peer/store/run-paths.js'
import { parseGenesis } from '../../src/protocol/swarmfile/genesis.js'
import { documents, jsonLines } from '../data/stream/streams.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { withOwnCache } from '../support/own-cache.js'
import { Workplace } from './processes.js'

describe('A stream with a changed file', function () {
  this.timeout(600_000)
  const place = new Workplace()
  withOwnCache()
  after(() => place.remove())
  const at = (...names: string[]) => join(place.folder, ...names)
  const text = jsonLines(documents('web', 50_000))
  const edited = text.replace('<web 700>', '<WEB 700>')

  const settings = [
    'model.preset=nano',
    'stop.versions=1',
    'localSteps=2',
    'data.tokens=100000',
    'data.shards=1',
    'validation.batches=1',
  ]
  const found = (corpus: string, out: string) =>
    place.succeed(
      'up',
      'solo',
      '--corpus',
      corpus,
      '--out',
      out,
      '--threads',
      '1',
      '--listen',
      '127.0.0.1',
      ...settings.flatMap((one) => ['--set', `run.${one}`]),
    )
  const resume = (out: string, versions: number) => [
    'up',
    '--resume',
    '--out',
    out,
    '--set',
    `run.stop.versions=${versions}`,
  ]
  /** @returns the arguments of the command that the error suggests */
  async function refused(args: readonly string[], message: RegExp): Promise<string[]> {
    const { code, stdout, stderr } = await place.run(...args)
    assert.equal(code, 4, stdout + stderr)
    assert.match(stderr, message)
    return /skein (up .* --new-data)/.exec(stderr)![1].split(' ')
  }
  const blocksOf = (out: string) => readdirSync(peerPaths(at(out), 'wren').blocks)
  const stageOf = (out: string) =>
    parseGenesis(readFileSync(at(out, 'genesis.json'), 'utf8')).continues?.stage

  it('goes on once the file is back, or as a next stage', async () => {
    writeFileSync(at('a.jsonl'), text)
    await found('a.jsonl', 'small')
    writeFileSync(at('a.jsonl'), text.slice(0, 5_000))
    await refused(resume('small', 2), /a\.jsonl differs/)
    writeFileSync(at('a.jsonl'), text)
    await place.succeed(...resume('small', 2))
    writeFileSync(at('a.jsonl'), edited)
    await place.succeed(...(await refused(resume('small', 3), /a\.jsonl differs/)))
    assert.equal(stageOf('small'), 2)
  })

  it('takes an added file into a finished fine-tune only with --new-data', async () => {
    await saveModel(at('model'), chatModel)
    const chats = (word: string) =>
      Array.from({ length: 200 }, (_, i) =>
        JSON.stringify({ prompt: `${word} ${i}?`, completion: 'ooo' }),
      ).join('\n')
    mkdirSync(at('chats'))
    writeFileSync(at('chats', 'a.jsonl'), chats('Bird'))
    const set = ['stop.versions=1', 'localSteps=2', 'data.tokens=5000', 'inner.replay=0'].flatMap((one) => [
      '--set',
      `run.${one}`,
    ])
    await place.succeed(
      'up',
      'solo',
      '--from',
      'model',
      '--corpus',
      'chats',
      '--out',
      'tuned',
      '--threads',
      '1',
      '--listen',
      '127.0.0.1',
      ...set,
    )
    const again = ['up', '--resume', '--out', 'tuned']
    assert.match((await place.run(...again, '--new-data')).stderr, /has not changed/)
    writeFileSync(at('chats', 'b.jsonl'), chats('Swan'))
    await place.succeed(...again)
    assert.equal(stageOf('tuned'), undefined)
    await place.succeed(...again, '--new-data')
    assert.equal(stageOf('tuned'), 2)
  })

  it('is noticed by its time if the dataset has over 1 GiB', async () => {
    // Links make a large folder of one small file.
    const file = at('heap', '0.jsonl')
    mkdirSync(at('heap'))
    writeFileSync(file, text)
    for (let i = 1; i * text.length <= 2 ** 30 + text.length; i++) linkSync(file, at('heap', `${i}.jsonl`))
    await found('heap', 'large')
    utimesSync(file, 1e9, 1e9)
    await refused(resume('large', 2), /new modification time.*delete file-times\.json/s)
    rmSync(at('large', 'file-times.json'))
    await place.succeed(...resume('large', 2))
    const before = blocksOf('large')
    writeFileSync(file, edited)
    await place.succeed(...(await refused(resume('large', 3), /new modification time/)))
    assert.equal(stageOf('large'), 2)
    await place.succeed(...resume('large', 3))
    assert.ok(
      blocksOf('large').some((name) => name.startsWith('0-0-') && !before.includes(name)),
      'an old block was used',
    )
  })
})
