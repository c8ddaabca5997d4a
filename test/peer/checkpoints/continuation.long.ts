// Real peers train for longer than their first run: by extending it, or in a new run that starts from its model.
import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { loadGenesis } from '../../../src/peer/join/founding.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { StreamedBatches } from '../../../src/protocol/inner/token-stream.js'
import { withRecipe } from '../../../src/protocol/recipe/optimizer.js'
import { dataOf } from '../../../src/training/engine/local-trainer.js'
import type { OpenTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { modelOf } from '../../../src/training/model/models.js'
import { documents, jsonLines, namesIn } from '../../data/stream/streams.js'
import { openFakeTrainer } from '../fake-trainer.js'
import { Nest, type RunningPeer, tinySwarm } from '../peers.js'

describe('Training for longer', () => {
  const nest = new Nest()
  let corpus = ''
  beforeEach(async () => {
    await nest.open()
    corpus = await nest.write('web.jsonl', jsonLines(documents('web', 6_000)))
  })
  afterEach(() => nest.close())

  /** Trains with the recipe, and returns the documents that the applied rounds have read. */
  async function train(name: string, steps: number, changes: Record<string, unknown>, resume = false) {
    const readAt = new Map<string, string[]>()
    const open: OpenTrainer = async (setup, warn) => {
      const fake = await openFakeTrainer(setup, warn)
      const { stream } = setup.tokens
      const streamed = stream && new StreamedBatches(stream, { batch: 2, context: 32 }, setup.seed)
      const loader = dataOf(modelOf(setup.model, setup.tokens), setup, () => [])
      return {
        ...fake,
        train: async (round, onStep) => {
          const read: string[] = []
          for (let at = round.position; at < round.position + round.steps; at++) {
            const batch =
              (await streamed?.read(round.shard, [2 * at, 2 * at + 1])) ??
              loader.batch(2, round.shard, setup.shards, at, setup.seed)
            for (const row of [batch.subarray(1, 33), batch.subarray(34)])
              read.push(...namesIn(byteTokenizer.decode(row)))
          }
          readAt.set(`${round.shard} ${round.position}`, read)
          return fake.train(round, onStep)
        },
      }
    }
    const written = { recipe: 'auto', inner: { batch: 2 }, localSteps: 10, stop: { steps }, ...changes }
    const plain = tinySwarm(written)
    const swarm = { ...plain, run: withRecipe(plain.run, written) }
    const peer = nest.start({ name, founder: true, swarm, corpus, resume }, undefined, open)
    assert.equal((await peer.ended).kind, 'finished')
    return {
      peer,
      read: appliedIn(peer).flatMap(({ shard, position }) => readAt.get(`${shard} ${position}`)!),
    }
  }
  /** A round that has waited too long for its data is given up, and assigned again. */
  const appliedIn = (peer: RunningPeer) =>
    peer
      .of('assigned')
      .filter((one) => peer.of('applied').some(({ assignment }) => assignment === one.assignment))
  const ratesOf = (peer: RunningPeer) => appliedIn(peer).map(({ learningRate }) => learningRate)

  const datasets = { 'a streamed text': { shards: 2, tokens: 100_000 }, 'a text in memory': { shards: 2 } }
  for (const [what, data] of Object.entries(datasets))
    for (const way of ['an extension', 'a new run'])
      it(`${way} goes on with unseen tokens of ${what}, and raises its learning rate gradually`, async () => {
        const first = await train('anser', 300, { data })
        const second = await (way === 'an extension'
          ? train('anser', 600, { data }, true)
          : train('branta', 300, { data, warmStart: nest.folder('anser') }))
        const read = [...first.read, ...second.read]
        assert.ok(second.read.length > 100)
        assert.equal(new Set(read).size, read.length)
        const [before, after] = [ratesOf(first.peer), ratesOf(second.peer)]
        const peak = Math.max(...after)
        assert.ok(after[0] <= before.at(-1)! && after.indexOf(peak) === 3, `${after}`)
        // A run of twice the length has decayed a little by its middle.
        assert.ok(peak > 0.5 * Math.max(...before) && peak < Math.max(...before), `${peak}`)
        assert.equal(sum(second.peer.of('applied').map(({ steps }) => steps)), 300)
      })

  it('keeps the optimizer of the first run', async () => {
    await train('anser', 10, { inner: { batch: 2, method: 'adamw' } })
    const methodOf = async (name: string, changes: Record<string, unknown>) =>
      ((await train(name, 10, changes)).peer.of('run-started')[0].config as { inner: { method: string } })
        .inner.method
    assert.deepEqual(
      [await methodOf('branta', { warmStart: nest.folder('anser') }), await methodOf('cygnus', {})],
      ['adamw', 'muon'],
    )
  })

  it('plans the learning rate of a large model as the first run did', async () => {
    const model = { kind: 'llama', preset: 'nano', width: 256, hidden: 688, layers: 3, context: 32 }
    const plans = []
    for (const [name, changes] of [
      ['anser', {}],
      ['branta', { warmStart: nest.folder('anser') }],
    ] as const) {
      await train(name, 2, { model, ...changes })
      plans.push((await loadGenesis(runPaths(nest.folder(name)).genesis))?.plan)
    }
    assert.equal(plans[0]?.maxLearningRate?.toPrecision(2), '0.0019')
    assert.deepEqual(plans[1], plans[0])
  })

  it('says what a new run needs to go on, if it would read the dataset in another order', async () => {
    const data = datasets['a streamed text']
    await train('anser', 10, { data, seed: 5 })
    const { peer } = await train('branta', 10, { data, seed: 6, warmStart: nest.folder('anser') })
    assert.match(
      peer.of('warning')[0].message,
      /may read tokens again.*--set run\.seed=5 --set run\.data\.shards=2/,
    )
  })
})
