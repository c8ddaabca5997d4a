// The founder chooses the optimizer once it knows the dataset. Every other way into the run has to arrive at the same.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type RunRecord, recordsOf } from '../../src/protocol/records.js'
import { runSchema } from '../../src/protocol/swarmfile/run-schema.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { withOwnCache } from '../support/own-cache.js'
import { trlStandIn } from './bench/trl-stand-in.js'
import { Workplace } from './processes.js'

const swarm = `
name: pair
run: { adapter: {}, recipe: auto, startPeers: 2, stop: { epochs: 1 } }
clusters: [{ name: home }]
peers: [{ name: wren, cluster: home }, { name: anser, cluster: home }]
`

const recordsIn = (lines: string): RunRecord[] =>
  lines
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))

describe('A fine-tune on facts, of a model with large weights', () => {
  const place = new Workplace()
  withOwnCache()
  const job = ['--from', 'model', '--corpus', 'chats.jsonl', '--json']
  before(async () => {
    await saveModel(join(place.folder, 'model'), {
      ...chatModel,
      sizes: { width: 512, layers: 1 },
      scale: 12,
    })
    const chats = Array.from({ length: 80 }, (_, i) => ({
      messages: [user(`Bird ${i}?`), assistant(`It has ring ${i}.`)],
    }))
    writeFileSync(join(place.folder, 'chats.jsonl'), jsonLines(...chats))
    writeFileSync(join(place.folder, 'pair.yaml'), swarm)
  })
  after(() => place.leave())

  /** @returns the final validation loss */
  async function trainWithMuon(...more: string[]): Promise<number> {
    const { code, stdout, stderr } = await place.run('up', 'pair.yaml', ...job, '--threads', '1', ...more)
    assert.equal(code, 0, stderr)
    assert.doesNotMatch(stdout + stderr, /has changed since/)
    const records = recordsIn(stdout)
    const optimizers = recordsOf(records, 'run-started').map(({ config }) => runSchema.parse(config).inner)
    assert.deepEqual(
      optimizers.map(({ method, beta1 }) => `${method} ${beta1}`),
      ['muon 0.6', 'muon 0.6'],
    )
    return recordsOf(records, 'run-finished')[0].loss ?? assert.fail('there was no validation')
  }

  it('uses Muon on all peers, also when it is resumed', async () => {
    const first = await trainWithMuon()
    const resumed = await trainWithMuon('--resume', '--set', 'run.stop.epochs=4')
    assert.ok(resumed < first, `the loss went from ${first} to ${resumed}`)
  })

  it('uses Muon at private sites if it is asked for', async () => {
    const sites = swarm
      .replace('adapter: {},', 'adapter: {}, inner: { method: muon },')
      .replaceAll('cluster: home', 'cluster: home, corpus: chats.jsonl')
    writeFileSync(join(place.folder, 'sites.yaml'), sites)
    const { code, stdout, stderr } = await place.run(
      'up',
      'sites.yaml',
      '--private',
      '--from',
      'model',
      '--out',
      'sites',
      '--json',
    )
    assert.equal(code, 0, stderr)
    const records = recordsIn(stdout)
    assert.equal(recordsOf(records, 'tuned')[0].method, 'muon')
    for (const site of ['wren', 'anser']) {
      const losses = recordsOf(records, 'applied').flatMap(({ worker, loss }) =>
        worker === site ? [loss] : [],
      )
      assert.ok(losses.at(-1)! < losses[0], `${site}: ${losses}`)
    }
  })

  it("is compared with TRL at AdamW's epochs and learning rate", async () => {
    writeFileSync(join(place.folder, 'trl.cjs'), trlStandIn)
    const { code, stdout, stderr } = await place.run('bench', 'finetune', ...job, '--python', 'node trl.cjs')
    assert.equal(code, 0, stderr)
    const { passes, rate } = JSON.parse(readFileSync(join(place.folder, 'job.json'), 'utf8'))
    assert.deepEqual([JSON.parse(stdout).rows[0].passes, passes, rate], [4, 8, 1.1e-3])
  })
})
