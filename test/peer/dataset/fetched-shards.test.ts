// A peer without the text of a run whose corpus is read by shards: what it fetches, from whom and when.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { hash, peerId } from '../../../src/base/ids.js'
import { openTokens } from '../../../src/base/node/token-file.js'
import { nameOfTokens } from '../../../src/data/manifest.js'
import { loadDataset } from '../../../src/peer/dataset/dataset.js'
import { CorpusCopy } from '../../../src/peer/dataset/fetched-corpus.js'
import { shardsFromMembers } from '../../../src/peer/dataset/fetched-shards.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import type { TokenSplit } from '../../../src/protocol/ports/trainer.js'
import { fakeMesh } from '../fakes.js'
import { endless, Nest, tinySwarm } from '../peers.js'
import { withFolder } from '../store/folders.js'

const allOf = (tokens: TokenSplit['train']) => openTokens(tokens).subarray(0, tokens.length)
const data = { shards: 4, heldOut: 0.1, tokens: 20_000 }
const lines = Array.from({ length: 900 }, (_, i) =>
  JSON.stringify({ prompt: `${i}?`, completion: `${i + 1}.` }),
)

describe('A run whose conversations are read by shards', () => {
  const nest = new Nest(8)
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it('provides a peer that lacks the text with the shards for its rounds, and no others', async () => {
    const corpus = await nest.write('lines.jsonl', lines.join('\n'))
    const swarm = tinySwarm({ data, ...endless })
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus })
    const bootstrap = [(await anser.next('listening')).addresses[0]]
    const branta = nest.start({ name: 'branta', bootstrap, corpus: null })
    const { assignment } = await anser.next('applied', ({ worker }) => worker === 'branta')
    await branta.stop()
    const assigned = anser.of('assigned').filter(({ worker }) => worker === 'branta')
    const trained = assigned.find((one) => one.assignment === assignment)?.shard ?? Number.NaN
    const kept = (shard: number) => `${runPaths(nest.folder('branta')).corpus}.${shard}`
    const own = new CorpusCopy(await loadDataset(swarm.run, corpus), data.shards)
    assert.deepEqual(new Uint8Array(await readFile(kept(trained))), await own.shard(trained))
    const others = [0, 1, 2, 3].filter((shard) => !assigned.some((one) => one.shard === shard))
    for (const shard of others) assert.equal(existsSync(kept(shard)), false)
  })
})

describe('Shards from members', () => {
  const heldOut = Uint16Array.of(7, 8, 9)
  const shard = Uint16Array.of(1, 2, 3, 4)
  const bytes = ({ buffer }: Uint16Array) => new Uint8Array(buffer)
  const [leader, worker] = [peerId('leader'), peerId('worker')]

  it('are requested only from replicas, once, and reuse what was stored before', () =>
    withFolder(async (folder) => {
      const asked: unknown[] = []
      const mesh = fakeMesh({
        peers: () => [worker],
        fetch: async (name, donors, expected, options) => {
          asked.push([name, donors, expected, options?.deltaBase?.length])
          return bytes(name.kind === 'shard' ? shard : heldOut)
        },
      })
      const reports: Report[] = []
      const reporter = { report: (one: Report) => void reports.push(one), note: () => {}, warn: () => {} }
      const heldOutName = nameOfTokens([heldOut])
      const sizes = { vocabulary: 10, trainTokens: 8, heldOutTokens: 3 }
      const manifest = { content: 'a'.repeat(64), byShards: { heldOut: heldOutName }, ...sizes }
      const paths = { corpus: join(folder, 'corpus.tokens'), tokenizer: '' }
      const wanted = { mesh, manifest, paths, reporter, stop: new AbortController().signal }
      const start = () => shardsFromMembers(wanted, heldOutName, 2)
      const first = await start()
      assert.equal(await first.canServe(1), false)
      await Promise.all([1, 1].map((index) => first.ensureShard(index, () => [leader])))
      assert.equal(await first.canServe(1), true)
      assert.deepEqual([...allOf(first.tokens.train)], [0, 0, 0, 0, 1, 2, 3, 4])
      assert.deepEqual([...allOf(first.tokens.heldOut)], [...heldOut])
      await (await start()).ensureShard(1, () => [leader])
      assert.deepEqual(asked, [
        [{ kind: 'held-out' }, [worker], hash(heldOutName), undefined],
        [{ kind: 'shard', shard: 1 }, [leader], null, undefined],
        [{ kind: 'shard', shard: 1 }, [leader], null, 8],
      ])
    }))
})
