// Running a swarm file in virtual time with real gradients.
import assert from 'node:assert/strict'
import { rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { loadTrainedModel } from '../../../src/peer/checkpoints/trained-model.js'
import { type RunRecord, recordsOf } from '../../../src/protocol/records.js'
import { documents, jsonLines } from '../../data/stream/streams.js'
import { withFolder } from '../../peer/store/folders.js'
import { four, Trials } from './trials.js'

describe('In virtual time', () => {
  const trials = new Trials()

  describe('A trial', () => {
    let records: RunRecord[]
    before(async () => {
      records = await trials.records(four)
    })

    it('trains until the limit in the file, and its loss falls', () => {
      const [{ versions, loss, lossBefore }] = recordsOf(records, 'run-finished')
      assert.equal(versions, 8)
      assert.ok(loss !== null && lossBefore !== null && loss < lossBefore, `${lossBefore} -> ${loss}`)
    })

    it('produces identical records when repeated', async () => {
      assert.deepEqual(await trials.records(four), records)
    })

    it('fails with the cause if a file of its streamed dataset goes missing', () =>
      withFolder(async (folder) => {
        const corpus = join(folder, 'a.jsonl')
        await writeFile(corpus, jsonLines(documents('web', 2_000)))
        const open: typeof trials.open = (...asked) => rm(corpus).then(() => trials.open!(...asked))
        await assert.rejects(trials.run(four, ['run.data.tokens=20000'], { corpus, open }), {
          message: /a\.jsonl is missing/,
        })
      }))

    it('records every step with its virtual time', () => {
      const [first] = recordsOf(records, 'assigned').filter(({ worker }) => worker === 'south-2')
      const steps = recordsOf(records, 'step-loss').filter(
        ({ assignment }) => assignment === first.assignment,
      )
      const seconds = steps.map(({ time }) => (Date.parse(time) - Date.parse(first.time)) / 1000)
      assert.equal(steps.length, 2)
      for (const [at, passed] of seconds.entries()) assert.equal(Math.round(passed), 3 * (at + 1))
    })

    it('ends with a final record from every peer', () => {
      const accounts = recordsOf(records, 'peer-finished')
      assert.deepEqual(accounts.map(({ peer }) => peer).sort(), ['north-1', 'north-2', 'south-1', 'south-2'])
      for (const { utilisation, steps } of accounts)
        assert.ok(utilisation > 0.9 && utilisation <= 1 && steps > 0)
    })

    it('is data-parallel if workers send gradients: four of them make one update', async () => {
      const ways = [
        'run.localSteps=1',
        'run.inner.method=gradient',
        'run.outer.method=adamw',
        'run.grace=all',
      ]
      const [{ loss, lossBefore, steps }] = recordsOf(
        await trials.records(four, [...ways, 'run.stop.versions=40']),
        'run-finished',
      )
      assert.equal(steps, 40)
      assert.ok(loss !== null && lossBefore !== null && loss < lossBefore - 0.1, `${lossBefore} -> ${loss}`)
    })

    it('also trains on images, reports the accuracy, and saves everything needed to use the model', () =>
      withFolder(async (folder) => {
        const changes = [
          'run.model={kind: resnet, preset: nano}',
          'run.data.corpus=builtin',
          'run.stop.versions=4',
        ]
        const images = await trials.records(four, changes, { folder })
        const accuracies = recordsOf(images, 'validated').map(({ accuracy }) => accuracy)
        assert.equal(accuracies.length, 2)
        for (const accuracy of accuracies) assert.ok(accuracy !== undefined && accuracy >= 0 && accuracy <= 1)
        const { model, data, name } = await loadTrainedModel(folder)
        assert.deepEqual(
          [model.kind, data, name],
          ['resnet', { vocabulary: 8, sample: [16, 16, 1] }, 'version 4'],
        )
      }))

    it('saves the file of a custom model next to its checkpoints', () =>
      withFolder(async (folder) => {
        const changes = ['run.model={kind: own, module: peers/own-model.mjs, preset: nano}']
        await trials.records(four, [...changes, 'run.stop.versions=1'], { folder })
        const { path, model } = await loadTrainedModel(folder)
        assert.equal(model.module, join(dirname(path), 'model.mjs'))
      }))

    it('trains on a mixture of Gaussians, and gets close to the minimum of a quadratic', async () => {
      const ends = async (kind: string, learningRate: number) => {
        const changes = [
          `run.model.kind=${kind}`,
          'run.data.corpus=builtin',
          `run.inner={batch: 16, learningRate: ${learningRate}, warmupSteps: 2}`,
          'run.localSteps=25',
          'run.stop.versions=24',
          'run.validation={everyVersions: 24, batches: 16}',
        ]
        const [end] = recordsOf(await trials.records(four, ['run.model={}', ...changes]), 'run-finished')
        return [end.lossBefore ?? 0, end.loss ?? 9]
      }
      const [before, after] = await ends('mlp', 0.003)
      assert.ok(after < 0.98 * before, `${before} -> ${after}`)
      const [, least] = await ends('quadratic', 0.05)
      assert.ok(least < 0.6, `${least}`)
    })

    it('ends immediately when stopped', async () => {
      const signal = AbortSignal.abort(new Error('enough'))
      await assert.rejects(trials.records(four, [], { signal }), /enough/)
    })
  })

  describe('A trial that starts from the checkpoint of another', () => {
    it('starts with the final loss of that trial', () =>
      withFolder(async (folder) => {
        const short = ['run.stop.versions=4']
        const first = await trials.records(four, short, { folder })
        const [{ path }] = recordsOf(first, 'checkpoint')
        const [{ loss }] = recordsOf(first, 'run-finished')
        const second = await trials.records(four, [...short, `run.warmStart=${path}`])
        assert.equal(recordsOf(second, 'validated')[0].loss, loss)
        const begins = recordsOf(second, 'digest').filter(({ version }) => version === 0)
        const digests = new Set(begins.map(({ digest }) => digest))
        assert.deepEqual([...digests], [recordsOf(first, 'digest').at(-1)?.digest])
      }))
  })

  describe('A trial whose time is over before the others have joined', () => {
    it('ends without them', async () => {
      const records = await trials.records(four, ['run.stop={ minutes: 0.001 }'])
      assert.deepEqual(
        recordsOf(records, 'run-finished').map(({ versions }) => versions),
        [0],
      )
    })
  })

  describe('A trial whose losses are no longer numbers', () => {
    it('ends as a failed run with a reason', async () => {
      const records = await trials.records(four, [
        'run.inner={learningRate: 1e30, clip: 1e30, warmupSteps: 0}',
      ])
      const [{ reason, ok, loss }] = recordsOf(records, 'run-finished')
      assert.equal(ok, false)
      assert.match(reason, /all workers failed: .* (loss|norm) is (NaN|Infinity)/)
      assert.equal(loss, recordsOf(records, 'validated')[0].loss)
    })
  })

  describe('A trial with devices that fail', () => {
    it('restarts their peers and continues to its end', async () => {
      const records = await trials.records(four, [
        'devices.failures={everyMinutes: 0.3, forSeconds: 5}',
        'run.stop.versions=30',
      ])
      assert.ok(recordsOf(records, 'fault').length > 0)
      assert.equal(recordsOf(records, 'run-finished').at(-1)?.reason, '30 versions applied')
    })

    it('ends even if its leader was due to fail while the others were leaving', async () => {
      const records = await trials.records(four, [
        'devices.failures={everyMinutes: 0.3, forSeconds: 5}',
        'run.stop.versions=12',
        'run.seed=6',
      ])
      assert.equal(recordsOf(records, 'run-finished').length, 1)
    })
  })
})
