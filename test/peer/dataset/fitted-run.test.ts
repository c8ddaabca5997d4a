// What the founder of a run fits to its data, and the end of a fine-tune.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { peerId } from '../../../src/base/ids.js'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { openTokens } from '../../../src/base/node/token-file.js'
import { sum } from '../../../src/base/statistics.js'
import { silentListener } from '../../../src/data/corpus/source.js'
import { fittedRun } from '../../../src/peer/dataset/fitted-run.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { packingToMeasure } from '../../../src/peer/dataset/packed-text.js'
import { unfitted } from '../../../src/peer/dataset/site-dataset.js'
import { checkSameFile, foundRun, withModelOfRun } from '../../../src/peer/join/founding.js'
import { withOriginalConfig } from '../../../src/peer/join/resuming.js'
import { stopRules } from '../../../src/peer/options/stop-rules.js'
import { readSwarmFile, readSwarmText } from '../../../src/peer/options/swarm-source.js'
import { prepareReplay } from '../../../src/peer/replay/prepare-replay.js'
import { runFigures, trainerSetup } from '../../../src/peer/setup.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import { sequencesIn } from '../../../src/protocol/inner/conversations.js'
import type { CorpusSummary } from '../../../src/protocol/ports/corpus-summary.js'
import { fitToWorkers } from '../../../src/protocol/recipe/fitting.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { withValues } from '../../../src/protocol/swarmfile/fitted.js'
import { genesisText, parseGenesis } from '../../../src/protocol/swarmfile/genesis.js'
import { withFiles } from '../../data/files.js'

const chats = (count: number, question = (i: number) => `Where is bird ${i}?`): string =>
  Array.from(
    { length: count },
    (_, i) => `${JSON.stringify({ prompt: question(i), completion: `At mill ${i}.` })}\n`,
  ).join('')

async function founded(text: string, ...set: string[]) {
  const swarm = readSwarmFile('solo', set)
  const looks: CorpusSummary[] = []
  const results: Awaited<ReturnType<typeof loadDataset>>[] = []
  await withFiles({ 'chats.jsonl': text }, async (folder) => {
    results.push(
      await loadDataset(swarm.run, join(folder, 'chats.jsonl'), {
        ...silentListener,
        found: (look) => looks.push(look),
      }),
    )
  })
  const [dataset] = results
  const genesis = foundRun(swarm, dataset.manifest, {}, peerId('wren'), fittedRun(swarm.run, dataset))
  return { swarm, dataset, look: looks[0], genesis: parseGenesis(genesisText(genesis)) }
}

describe('A new run', () => {
  it('trains on twenty conversations, with a context and rows that follow them', async () => {
    const { genesis, dataset, look } = await founded(chats(20))
    const { run, data } = genesis
    assert.deepEqual([data.packing?.conversations, data.packing?.heldOut], [19, 1])
    assert.deepEqual([run.model.context, run.inner.batch, run.data.shards], [96, 1, 1])
    assert.deepEqual(runFigures(genesis, dataset).shardSizes, [3])
    assert.deepEqual(look.warnings, [])
  })

  it('lets a machine use int8 unless it has turned that off, or the genesis does not allow it for its base', async () => {
    const { genesis, dataset } = await founded(chats(20))
    const own = { engine: 'auto', device: null, threads: 1, slowdown: 1, microBatch: null }
    const adapted = { ...genesis.run, adapter: adapterSchema.parse({}) }
    const uses = (run: typeof genesis.run, allowsInt8: true | undefined, int8: 'auto' | 'off' | null) =>
      trainerSetup({ run, allowsInt8 }, dataset, runFigures(genesis, dataset), { ...own, int8 }).int8
    assert.deepEqual(
      [uses(adapted, true, null), uses(adapted, true, 'off'), uses(adapted, undefined, 'auto')],
      [true, undefined, undefined],
    )
    assert.deepEqual(
      [uses(genesis.run, undefined, null), uses(genesis.run, undefined, 'off')],
      [true, undefined],
    )
  })

  it('plans a large run for the machines that are started, and still recognizes its swarm file', async () => {
    const swarm = readSwarmFile('pretrain', ['run.data.tokenizer=byte', 'run.data.shards=1'])
    const dataset = await loadDataset(swarm.run, swarm.run.data.corpus)
    const [alone, four] = [1, 4].map((machines) => fittedRun(swarm.run, dataset, { machines }))
    assert.deepEqual([alone.inner.batch, four.inner.batch], [112, 32])
    const genesis = foundRun(swarm, dataset.manifest, {}, peerId('wren'), four)
    assert.deepEqual(unfitted(genesis.run, genesis).inner, swarm.run.inner)
  })

  it('plans for a budget in epochs as for the same budget in tokens', async () => {
    const runWith = (stop: string) =>
      readSwarmFile('solo', ['run.data.tokenizer=byte', 'run.data.shards=1', `run.stop={${stop}}`]).run
    const byEpochs = runWith('epochs: 5000')
    const dataset = await loadDataset(byEpochs, byEpochs.data.corpus)
    const { batch } = fittedRun(runWith(`tokens: ${5000 * dataset.tokens.train.length}`), dataset).inner
    assert.ok(batch > byEpochs.inner.batch)
    assert.equal(fittedRun(byEpochs, dataset).inner.batch, batch)
  })

  it('drops prompt tokens only if several epochs ask for each answer in several wordings', async () => {
    const dropoutFor = async (answer: (i: number) => string, epochs: number, question = (i: number) => i) => {
      const lines = Array.from({ length: 80 }, (_, i) =>
        JSON.stringify({ prompt: `Question ${question(i)}?`, completion: answer(i) }),
      )
      const { swarm, dataset } = await founded(lines.join('\n'), `run.stop={epochs: ${epochs}}`)
      const { adapter } = readSwarmFile('finetune', ['run.warmStart=base']).run
      return fittedRun({ ...swarm.run, warmStart: 'base', adapter }, dataset).inner.promptDropout
    }
    const fact = (i: number) => `It is at mill ${i % 20}.`
    assert.equal(await dropoutFor(fact, 3), 0.1)
    assert.equal(await dropoutFor((i) => `class${i % 4}`, 3), 0.1)
    assert.equal(await dropoutFor(fact, 1), undefined)
    assert.equal(await dropoutFor((i) => `It is at mill ${i}.`, 3), undefined, 'no answer recurs')
    assert.equal(await dropoutFor(fact, 3, (i) => i % 20), undefined, 'the conversations are copies')
  })

  it('doubles the weight of replay for facts with varied answers, if Muon trains on them', async () => {
    const weightFor = async (example: string, method: string, ...set: string[]) => {
      const text = readFileSync(new URL(`peers/data/${example}/chats.jsonl`, packageRoot), 'utf8')
      const { swarm, dataset } = await founded(text, `run.inner.method=${method}`, ...set)
      const { adapter } = readSwarmFile('finetune', ['run.warmStart=base']).run
      return fittedRun({ ...swarm.run, warmStart: 'base', adapter }, dataset).inner.replay
    }
    assert.equal(await weightFor('lodge', 'muon'), 0.6)
    assert.equal(await weightFor('club', 'muon'), 0.3)
    assert.equal(await weightFor('lodge', 'adamw'), 0.3)
    assert.equal(await weightFor('lodge', 'muon', 'run.adapter={}', 'run.inner.replay=0.1'), 0.1)
  })

  it('takes smaller batches for a few epochs over a short text, but not if a time limit replaces them', async () => {
    const { run } = readSwarmFile('solo', ['run.stop={epochs: 2}', 'run.data.tokenizer=byte'])
    const text = Array.from({ length: 300 }, (_, i) => `Bird ${i} is at the mill.`).join('\n')
    await withFiles({ 'birds.txt': text }, async (folder) => {
      const dataset = await loadDataset(run, join(folder, 'birds.txt'))
      assert.ok(fittedRun(run, dataset).inner.batch < run.inner.batch)
      assert.equal(fittedRun(run, dataset, { isTimed: true }).inner.batch, run.inner.batch)
    })
  })

  it('is still the run of its swarm file, for peers that join and when it is resumed', async () => {
    const { genesis, swarm } = await founded(chats(20))
    checkSameFile(genesis, swarm.run)
    assert.throws(
      () => checkSameFile(genesis, readSwarmFile('solo', ['run.inner.batch=1']).run),
      /inner.batch is 8 in the run and 1/,
    )
    const resumed = withOriginalConfig(genesis, swarm, [])
    assert.equal(resumed.note, null)
    checkSameFile(genesis, resumed.swarm.run)
  })

  it('gives its pretrained model to a peer whose file names none', async () => {
    const from = ['run.warmStart=base', 'run.model={kind: llama, preset: nano}', 'run.data.tokenizer=byte']
    const genesis = { ...(await founded(chats(20), ...from)).genesis, warmStart: 'digest' }
    const joining = (...set: string[]) => withModelOfRun(genesis, readSwarmFile('solo', set)).run
    checkSameFile(genesis, joining())
    assert.equal(withOriginalConfig(genesis, readSwarmFile('solo', []), []).note, null)
    assert.deepEqual(joining().stop, { epochs: 'auto' })
    assert.throws(() => checkSameFile(genesis, joining('run.model.layers=7')), /model.layers/)
    assert.throws(() => checkSameFile(genesis, joining('run.seed=7')), /seed is \d+ in the run and 7/)
  })

  it('aggregates within clusters if it has a recipe, unless that is turned off or impossible', () => {
    const chosen = (...set: string[]) => {
      const file = readSwarmFile('pretrain', set)
      return fitToWorkers(file.run, file).outer.aggregate
    }
    assert.deepEqual(
      [chosen(), chosen('clusters.1={name: far}'), chosen('run.outer.aggregate=false')],
      [true, true, false],
    )
    for (const set of ['run.recipe=off', 'run.compression.codec=topk', 'run.roundsAhead=1'])
      assert.equal(chosen(set), undefined, set)
  })

  it('keeps a context that was given, and counts what is too long for it', async () => {
    const text = chats(100, (i) =>
      i % 5 === 0 ? `Sum up: ${Array.from({ length: 70 }, (_, j) => (i + j) ** 2)}` : 'Why?',
    )
    const { genesis, look } = await founded(text, 'run.model.context=256')
    assert.equal(genesis.run.model.context, 256)
    assert.deepEqual(look.dropped, [{ count: 20, why: 'no answer begins within the context of 256 tokens' }])
    const [, enough] =
      /^20 of 100 conversations are longer than the context of 256 tokens, the longest has \d+\. .*--set (\S+)\.$/.exec(
        look.warnings[0],
      ) ?? assert.fail(look.warnings[0])
    assert.deepEqual((await founded(text, enough)).look.warnings, [])
  })

  it('says why conversations cannot be trained on', async () => {
    await assert.rejects(founded(chats(1)), /too few conversations/)
    await assert.rejects(
      founded(chats(20), 'run.model.context=8'),
      /20 of 20 conversations are longer than the context of 8/,
    )
    await assert.rejects(
      founded(chats(4), 'run.data.shards=8'),
      /3 conversations .* are too few for 8 shards/,
    )
  })

  it('validates on a conversation that fits, wherever in a small dataset the one that is too long stands', async () => {
    for (let long = 0; long < 6; long++) {
      const text = chats(6, (i) => `Where is ${i === long ? 'the very '.repeat(20) : ''}bird ${i}?`)
      const { genesis, dataset } = await founded(text, 'run.model.context=96')
      const { packing, trainTokens } = genesis.data
      assert.deepEqual([packing?.conversations, packing?.heldOut], [4, 1])
      assert.equal(trainTokens, dataset.tokens.train.length)
    }
  })

  it('is evaluated beyond its training context with a warning, unless its base was trained on more', async () => {
    const { model } = (await founded(chats(20))).genesis.run
    const warnings = async (question: string, rope?: { positions: number }) => {
      const { tokens } = (await founded(chats(3, () => question))).dataset
      const said: string[] = []
      packingToMeasure({ ...model, rope }, tokens.train, 'test.jsonl', (text) => said.push(text))
      return said.join()
    }
    assert.equal(await warnings('Where?'), '')
    assert.match(await warnings('Where? '.repeat(20)), /trained with a context of 96/)
    assert.equal(await warnings('Where? '.repeat(20), { positions: 2048 }), '')
  })

  it('fits rows to streamed conversations too', async () => {
    const { genesis, dataset } = await founded(chats(900), 'run.data.tokens=40000')
    assert.equal(genesis.run.data.shards, 8)
    assert.ok(Math.abs((genesis.data.packing?.conversations ?? 0) - 40000 / 90) < 30)
    assert.ok(runFigures(genesis, dataset).shardSizes.every((rows) => rows > 1))
  })

  it('reads all of a long text that stands between conversations, in every shard', async () => {
    const text = Array.from({ length: 60_000 }, (_, i) => i).join(' a ')
    const { dataset } = await founded(`${chats(20)}${JSON.stringify({ text })}\n`, 'run.data.shards=4')
    const train = openTokens(dataset.tokens.train)
    const quarter = (i: number) => Math.floor((i * train.length) / 4)
    const targets = [0, 1, 2, 3].map((i) =>
      sum([...sequencesIn(train, 512, quarter(i), quarter(i + 1))].map((one) => one.targets)),
    )
    assert.equal(sum(targets), train.subarray(0, train.length).filter((token) => token >= 0).length)
    assert.ok(Math.min(...targets) > train.length / 6)
  })

  it('never lets the rate rise above its peak', async () => {
    const low = ['run.recipe=off', 'run.inner.learningRate=2e-5']
    assert.equal((await founded(chats(20), ...low)).genesis.run.inner.minLearningRate, 2e-6)
    assert.equal(
      (await founded(chats(20), low[0], 'run.inner.learningRate=1e-3')).genesis.run.inner.minLearningRate,
      3e-4,
    )
    await assert.rejects(founded(chats(20), ...low, 'run.inner.minLearningRate=1e-4'), /above the peak/)
    await assert.rejects(founded(chats(20), low[1], 'run.inner.minLearningRate=3e-4'), /above the peak/)
  })
})

describe('The end of a fine-tune', () => {
  const from = 'run.warmStart=model'
  const endOf = (file: string, ...set: string[]) => readSwarmFile(file, set).run.stop

  it("is in epochs, in place of a ready-made file's", () => {
    for (const file of ['solo', 'peers/trio.yaml']) assert.deepEqual(endOf(file, from), { epochs: 'auto' })
    assert.deepEqual(endOf('solo'), { versions: 24 })
    assert.deepEqual(endOf('solo', from, 'run.recipe=off'), { versions: 24 })
  })

  it('is the one that the user names', async () => {
    assert.deepEqual(endOf('solo', from, 'run.stop.minutes=10'), { minutes: 10 })
    assert.deepEqual(endOf('solo', 'run.stop.tokens=2.9e9'), { tokens: 2.9e9 })
    assert.deepEqual(endOf('trio', 'run.stop.steps=900', 'run.stop.loss=2'), { steps: 900, loss: 2 })
    await withFiles(
      { 'own.yaml': readSwarmText('solo').replace('versions: 24', 'versions: 25') },
      async (folder) => assert.deepEqual(endOf(join(folder, 'own.yaml'), from), { versions: 25 }),
    )
    const { genesis, swarm } = await founded(chats(20), from)
    const options = { swarm, resume: false, stopAfter: 12, for: null, until: null }
    assert.deepEqual(stopRules(genesis, genesis.run.stop, options, 0).requestedStop, { versions: 12 })
  })

  it('pulls adapters back to their base, less in a long run, unless the decay is given', async () => {
    const decayOf = async (...set: string[]) =>
      (await founded(chats(20), from, 'run.inner.learningRate=0.001', ...set)).genesis.run.inner.weightDecay
    const adapter = 'run.adapter={}'
    assert.deepEqual(
      [await decayOf(), await decayOf(adapter), await decayOf(adapter, 'run.inner.weightDecay=0.1')],
      [0.1, 3.6, 0.1],
    )
    assert.equal(await decayOf(adapter, 'run.inner.replay=0'), 12)
    assert.ok((await decayOf(adapter, 'run.stop.epochs=500')) < 2)
  })

  it('leaves the warm-up a tenth of the run', async () => {
    assert.equal((await founded(chats(20), from)).genesis.run.inner.warmupSteps, 2)
    assert.equal(
      (await founded(chats(20), from, 'run.inner.warmupSteps=20')).genesis.run.inner.warmupSteps,
      20,
    )
  })
})

describe('Replay', () => {
  const adapters = ['run.warmStart=model', 'run.adapter={}']
  const answering = (answer: (i: number) => string) =>
    Array.from(
      { length: 60 },
      (_, i) => `${JSON.stringify({ prompt: `Bird ${i}?`, completion: answer(i) })}\n`,
    ).join('')
  const labels = answering((i) => `lost_card_${i % 6}`)
  async function noticeOf(text: string, ...set: string[]) {
    const { genesis } = await founded(text, ...set)
    const said: unknown[] = []
    const report = (record: Report) => record.type === 'replay' && said.push(record.off ?? record.weight)
    await prepareReplay(
      { ...genesis, warmStart: 'digest' },
      { prepareReplay: async () => new Array(64) },
      { report, warn: assert.fail },
    )
    return said.join()
  }

  it('is on for adapters, also if facts recur in many wordings, and has the weight that was given', async () => {
    assert.equal(
      await noticeOf(
        answering((i) => `It is at mill ${i % 6}.`),
        ...adapters,
      ),
      '0.3',
    )
    assert.equal(await noticeOf(labels, ...adapters, 'run.inner.replay=0.5'), '0.5')
  })

  it('gives way to the recipe of a classifier: six epochs and no weight decay', async () => {
    const { genesis, dataset } = await founded(labels, ...adapters)
    const figures = runFigures(genesis, dataset)
    assert.deepEqual([figures.epochPlan?.auto, genesis.run.inner.weightDecay], [6, 0])
  })

  it('is otherwise said to be off, and why', async () => {
    assert.match(await noticeOf(labels, ...adapters), /labels from a small set.*run.inner.replay=0.3/)
    assert.match(await noticeOf(chats(20), ...adapters, 'run.inner.replay=0'), /is 0/)
    assert.match(await noticeOf(chats(20), adapters[0]), /trains all weights/)
    assert.match(
      await noticeOf(chats(20), ...adapters, 'run.model.kind=transformers', 'run.model.context=128'),
      /transformers/,
    )
    await assert.rejects(founded(chats(20), 'run.inner.replay=1'), /needs run\.adapter/)
  })

  it("is the founder's choice at every site, and stays off in a run that was founded before it existed", async () => {
    const { genesis, dataset, swarm } = await founded(chats(20), ...adapters)
    checkSameFile(genesis, swarm.run)
    const atSite = (replay: number | null) =>
      fittedRun(unfitted(withValues(genesis.run, { 'inner.replay': replay }), genesis), dataset).inner
    assert.deepEqual(
      [1, 0, null].map((weight) => atSite(weight).replay),
      [1, 0, undefined],
    )
    assert.equal(atSite(null).weightDecay, atSite(0).weightDecay)
  })
})
