// Healthy runs with real gradients, in which the updates of honest workers disagree.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { hash32 } from '../../../src/base/random.js'
import { RealTask } from '../../../src/lab/simulator/real-task.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { Workplace } from '../../cli/processes.js'
import { Trials } from '../../lab/experiments/trials.js'
import { withOwnCache } from '../../support/own-cache.js'
import { tinySetup } from '../../training/engine/setup.js'
import { appliedSince, equalDevices, simulate } from './swarms.js'

const file = `name: healthy
run:
  model: { kind: llama, preset: nano, width: 16, heads: 2, context: 32, layers: 1 }
  data: { tokenizer: byte }
  inner: { batch: 4 }
  stop: { steps: 1500 }
clusters: [{ name: one }]`

describe('Nobody is reported as faulty', () => {
  const place = new Workplace()
  withOwnCache()
  after(() => place.leave())

  function dataset(name: string, words: readonly string[], length: number): string {
    const path = join(place.folder, `${name}.txt`)
    writeFileSync(path, Array.from({ length }, (_, at) => words[hash32(1, at) % words.length]).join(' '))
    return path
  }
  const birds = () => dataset('birds', ['goose', 'heron', 'wren', 'crane', 'swift', 'rook'], 4_000)

  async function assertNoAlarm(...set: string[]): Promise<void> {
    const records = await new Trials().records(file, set)
    assert.ok(recordsOf(records, 'applied').length > 50)
    const alarms = recordsOf(records, 'warning').filter(({ message }) => message.includes('skein revoke'))
    assert.deepEqual([...alarms, ...recordsOf(records, 'refused')], [])
  }

  it('if two sites have the same dataset, and a third has a very different one', () => {
    const corpora = [birds(), birds(), dataset('years', ['1066', '1492', '1789', '2035'], 3_000)]
    const peers = corpora.map((corpus, at) => ({ name: `site-${at}`, cluster: 'one', corpus }))
    return assertNoAlarm(
      'run.recipe=auto',
      'run.data.at=home',
      'run.startPeers=3',
      `peers=${JSON.stringify(peers)}`,
    )
  })

  it('if a worker joins after the others have overfitted a tiny dataset', async () => {
    const scheduleSteps = [5_000, 5_000]
    const pattern = (length: number) => Uint16Array.from({ length }, (_, at) => at % 7)
    const tokens = { train: pattern(2_000), heldOut: pattern(500), vocabulary: 16 }
    const open = new Trials().open ?? assert.fail()
    const trainer = await open(tinySetup({ scheduleSteps, tokens, engine: 'onnx-cpu' }), assert.fail)
    const swarm = simulate({
      task: new RealTask(trainer, await trainer.initial(), 2),
      devices: equalDevices(4, 0.5),
      figures: { shardSizes: [100, 100], scheduleSteps, tokensPerStep: 48 },
      changes: {
        localSteps: 3,
        grace: 'all',
        data: { shards: 2 },
        inner: { learningRate: 0.01, warmupSteps: 2 },
        outer: { bufferSize: 3, momentum: 0.5 },
        validation: { everyVersions: 1_000, batches: 2 },
        stop: { versions: 300 },
      },
    })
    for (const { name } of equalDevices(3)) swarm.start(name)
    await swarm.runUntil(() => swarm.invariants.ledger.version >= 180)
    const joinedAt = swarm.clock.now
    swarm.start('peer-3')
    await swarm.run()
    assert.deepEqual(
      swarm.of('refused').filter(({ at }) => at > joinedAt),
      [],
    )
    assert.equal(appliedSince(swarm, joinedAt).size, 4)
  })

  for (const [what, seed] of Object.entries({ 'misses early steps': 2, 'restarts early in a run': 4 }))
    it(`if the member of a team ${what}`, async () => {
      const records = await new Trials().records(file, [
        ...[
          'run.recipe=auto',
          `run.seed=${seed}`,
          'run.startPeers=2',
          'run.model.width=32',
          'run.stop.steps=1000',
        ],
        'devices={ count: 2, secondsPerStep: [0.2], failures: { everyMinutes: 1, forSeconds: 30 } }',
      ])
      const inTeam = recordsOf(records, 'applied').map(({ parts }) =>
        parts === undefined ? 'alone' : 'team',
      )
      assert.match(inTeam.join(), /team(,alone)+(,team){4}/)
      assert.deepEqual(
        recordsOf(records, 'warning').filter(({ message }) => message.includes('look corrupt')),
        [],
      )
    })

  it('if unequal workers converge on one dataset without a validation set', () =>
    assertNoAlarm(
      ...[`run.data.corpus=${birds()}`, 'run.data.heldOut=0', 'run.recipe=auto', 'run.startPeers=3'],
      'devices={ count: 3, secondsPerStep: [1, 2, 6] }',
    ))
})
