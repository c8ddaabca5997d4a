// What a machine that stays refuses, and how it keeps within its owner's limits.

import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { PeerId } from '../../../src/base/ids.js'
import { isolatedEnvironment } from '../../../src/cli/stay/peer-process.js'
import { hubEndpoint } from '../../../src/data/hub/endpoint.js'
import { markBest } from '../../../src/peer/checkpoints/best-checkpoint.js'
import { asTrainedWithin, needsOf, reasonToSkip } from '../../../src/peer/group/fit.js'
import { shrinkTo } from '../../../src/peer/group/member-folder.js'
import { isWithinHours } from '../../../src/peer/options/times.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { listVersions, versionPath } from '../../../src/peer/store/versioned-files.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'
import { answer } from '../../cli/answers.js'
import { genesisOf } from '../join/members.js'

describe('A machine that stays', () => {
  const usual = genesisOf('founder' as PeerId)
  const plenty = { memory: 1e10, disk: 1e10 }
  const skips = (changes: Partial<Genesis>, room = plenty) =>
    reasonToSkip({ ...usual, ...changes }, 'replica', room) ?? ''
  const withData = (data: object) => ({ run: { ...usual.run, data: { ...usual.run.data, ...data } } })
  const withModel = (model: object) => ({ run: { ...usual.run, model: { ...usual.run.model, ...model } } })
  let folder: string
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-stay-'))
  })
  after(() => rmSync(folder, { recursive: true }))

  it('skips a run whose model, base or dataset is too large', () => {
    assert.equal(skips({}), '')
    assert.equal(skips(withModel({ kind: 'transformers', context: 64 })), '')
    assert.match(skips({}, { ...plenty, memory: 1e8 }), /memory, and this machine offers 0.10 GB/)
    assert.match(skips({ frozen: { content: '', bytes: 2e10 } }), /of memory/)
    assert.match(skips({ data: { ...usual.data, trainTokens: 6e9 } }), /of disk space/)
  })

  it('trains in float32 if only the int8 matrices exceed its disk space', () => {
    const genesis: Genesis = {
      ...usual,
      run: { ...usual.run, adapter: adapterSchema.parse({}) },
      allowsInt8: true,
    }
    const decide = (disk: number, int8?: 'off') => {
      const room = { ...plenty, disk }
      const trained = asTrainedWithin(genesis, 'replica', room, int8)
      return reasonToSkip(trained, 'replica', room) ?? (trained.allowsInt8 ? 'int8' : 'float32')
    }
    const { disk } = needsOf(genesis, 'replica')
    assert.deepEqual([decide(disk), decide(disk, 'off'), decide(disk - 1)], ['int8', 'float32', 'float32'])
    assert.match(decide(1), /of disk space/)
  })

  it('skips a run that needs code or private data, or names files', () => {
    for (const model of [{ kind: 'loop' }, { kind: 'own', module: 'model.mjs' }])
      assert.match(skips(withModel(model)), /own code/)
    assert.match(skips(withData({ at: 'home' })), /federated/)
    for (const changes of [
      withData({ corpus: 'notes' }),
      withData({ tokenizer: 'words.json' }),
      { warmStartFrom: 'runs/mine' },
    ])
      assert.match(skips(changes), /files of this machine/)
  })

  it("downloads into its own folder, without its owner's login", async () => {
    writeFileSync(join(folder, 'token'), 'hf_stored')
    const env = isolatedEnvironment({ HF_TOKEN: 'hf_given', HF_HOME: folder, HF_HUB_CACHE: folder }, folder)
    const { token, cache, huggingFaceCache } = await hubEndpoint(env, { warn: assert.fail })
    assert.equal(token, undefined)
    for (const path of [cache, huggingFaceCache]) assert.ok(path.startsWith(join(folder, 'cache')), path)
  })

  it('keeps three earlier runs, and deletes the oldest first to make room', async () => {
    const stages = [1, 2, 3, 10].map((stage) => runPaths(join(folder, 'stages', `${stage}`)))
    for (const { root, genesis, corpus } of stages) {
      mkdirSync(root, { recursive: true })
      writeFileSync(genesis, '')
      writeFileSync(corpus, Buffer.alloc(1e6, 'x'))
    }
    const kept = async (bytes: number) => [
      await shrinkTo(folder, bytes),
      stages.map(({ corpus }) => existsSync(corpus)),
    ]
    assert.deepEqual(await kept(1e9), [true, [false, true, true, true]])
    assert.deepEqual(await kept(1.5e6), [true, [false, false, false, true]])
    writeFileSync(runPaths(folder).corpus, Buffer.alloc(2e6, 'x'))
    assert.deepEqual(await kept(1.5e6), [false, [false, false, false, false]])
  })

  it("keeps the last and the best model of every earlier run, unless they exceed its owner's budget", async () => {
    const member = join(folder, 'member')
    const { genesis, checkpoints } = runPaths(join(member, 'stages', '1'))
    await markBest(checkpoints, { version: 2, loss: 1, firstLoss: 2, isResult: true })
    writeFileSync(genesis, '')
    for (const version of [1, 2, 3, 4])
      writeFileSync(versionPath(checkpoints, version), Buffer.alloc(1e6, 'x'))
    const kept = async (budget: number) => [
      await shrinkTo(member, 1e6, budget),
      (await listVersions(checkpoints)).map(({ version }) => version),
    ]
    assert.deepEqual(await kept(Number.POSITIVE_INFINITY), [false, [4, 2]])
    assert.deepEqual(await kept(1e6), [true, []])
  })

  it('knows its hours, also across midnight', () => {
    const within = (hours: string) =>
      [0, 6, 7, 9, 16, 17, 22].filter((hour) => isWithinHours(hours, new Date(2027, 0, 5, hour).getTime()))
    assert.deepEqual(within('22:00-07:00'), [0, 6, 22])
    assert.deepEqual(within('9am-5pm'), [9, 16])
  })

  it('explains options that cannot work', async () => {
    const mistakes: [string, RegExp][] = [
      ['--stay', /needs a ticket/],
      ['--stay --hours 8', /two different times/],
      ['--stay --corpus notes', /no data or code of its own/],
      ['--stay -- python train.py', /no data or code of its own/],
      ['--max-disk 5', /add --stay/],
    ]
    for (const [options, expected] of mistakes)
      assert.match(
        (await answer(['join', '/ip4/127.0.0.1/tcp/4001', ...options.split(' ')])).stderr,
        expected,
      )
  })
})
