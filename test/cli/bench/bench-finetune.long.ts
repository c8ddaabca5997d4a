// `skein bench finetune`, with a stand-in for TRL that hands in the model as it came.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FinetuneRow } from '../../../src/lab/bench/finetune/finetune-bench.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import { chatModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { withOwnCache } from '../../support/own-cache.js'
import { Workplace } from '../processes.js'
import { trlStandIn } from './trl-stand-in.js'

describe('skein bench finetune', () => {
  const place = new Workplace()
  withOwnCache()
  const bench = (...more: string[]) =>
    place.run('bench', 'finetune', '--from', 'model', '--corpus', 'chats.jsonl', ...more)
  before(async () => {
    await saveModel(join(place.folder, 'model'), chatModel)
    const chats = Array.from({ length: 60 }, (_, i) => ({ messages: [user(`Bird ${i}?`), assistant('ooo')] }))
    writeFileSync(join(place.folder, 'chats.jsonl'), jsonLines(...chats))
    writeFileSync(join(place.folder, 'trl.cjs'), trlStandIn)
  })
  after(() => place.leave())

  it("gives TRL skein's epochs and rate, and measures both results", async () => {
    const { code, stdout, stderr } = await bench(
      '--python',
      'node trl.cjs',
      '--test',
      'chats.jsonl',
      '--json',
    )
    assert.equal(code, 0, stderr)
    const [own, theirs]: FinetuneRow[] = JSON.parse(stdout).rows
    const { passes, rate, rank, alpha } = JSON.parse(readFileSync(join(place.folder, 'job.json'), 'utf8'))
    assert.deepEqual([passes, rate, rank, alpha], [own.passes, own.rate, 16, 32])
    assert.ok(own.passes > 1 && own.losses[0] < theirs.losses[0], stdout)
    if (process.platform === 'linux') assert.ok((own.peakBytes ?? 0) > 100e6, stdout)
  })

  it('asks for a test set to tune on', async () => {
    const { code, stderr } = await bench('--tune')
    assert.equal(code, 2)
    assert.match(stderr, /--tune needs questions.*\nwhat to do: name them with --test/)
  })

  it('says how to get TRL before it trains', async () => {
    const { code, stderr } = await bench('--python', 'no-such-python')
    assert.equal(code, 7)
    assert.match(stderr, /^error: TRL in no-such-python failed: .*\nwhat to do: .*pip install trl peft/)
  })
})
