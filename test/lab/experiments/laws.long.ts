// A small version of the experiment with unequal devices: laws that must hold whichever method wins.
import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { recordsOfToy, toyBytes } from './toy-trial.js'

const k = 4
const H = 20
const batch = 8

/** Not a multiple of the k H steps in a synchronous round. */
const stop = 500
const experiment = `
name: laws
run:
  recipe: off
  data: { shards: 8 }
  inner: { batch: ${batch}, learningRate: 0.05, warmupSteps: 4 }
  outer: { learningRate: 0.5, bufferSize: ${k} }
  localSteps: ${H}
  startPeers: ${k}
  replicas: 1
  validation: { everyVersions: 4 }
  stop: { steps: ${stop} }
clusters: [{ name: lab }]
devices: { count: ${k} }
`

/**
 * Seconds per local step: a tenth of those in the experiment, because heartbeats take most of the
 * time of a toy run.
 */
const levels = {
  none: [0.1, 0.1, 0.1, 0.1],
  slight: [0.1, 0.11, 0.12, 0.14],
  moderate: [0.1, 0.13, 0.18, 0.25],
  very: [0.058, 0.075, 0.151, 0.333],
}
const methods = {
  sync: ['run.grace=all', 'run.dylu=false'],
  'async-nesterov': ['run.dylu=false', 'run.outer.method=nesterov', 'run.outer.learningRate=0.05'],
  dn: ['run.dylu=false'],
  'dn-dylu': [],
}
type Level = keyof typeof levels
type Method = keyof typeof methods

const run = (level: Level, method: Method, ...changes: string[]): Promise<EventRecord[]> => {
  const devices = `devices.secondsPerStep=${JSON.stringify(levels[level])}`
  return recordsOfToy(parseSwarmFile(experiment, 'test.yaml', [devices, ...methods[method], ...changes]))
}
/** Each run is computed once and shared, so tests must not modify it. */
const made = new Map<string, readonly EventRecord[]>()
for (const level of Object.keys(levels) as Level[])
  for (const method of Object.keys(methods) as Method[])
    made.set(`${level} ${method}`, await run(level, method))
const theRun = (level: Level, method: Method): readonly EventRecord[] =>
  made.get(`${level} ${method}`) ?? assert.fail()
const speeds = (level: Level): number[] => levels[level].map((seconds) => 1 / seconds)
const losses = (records: readonly EventRecord[]): number[] =>
  measuresOf(records).curve.map(({ loss }) => loss)
/** Digests of theta at every version, to compare runs bit by bit. */
const thetas = (records: readonly EventRecord[]): string[] =>
  recordsOf(records, 'digest').map(({ digest }) => digest)
const assertNear = (actual: number, expected: number, share: number) =>
  assert.ok(Math.abs(actual / expected - 1) <= share, `${actual} is not within ${share} of ${expected}`)

describe('With any devices and any method, a run', () => {
  const all = Object.keys(levels).flatMap((level) =>
    Object.keys(methods).map((method) => {
      const records = theRun(level as Level, method as Method)
      return { level: level as Level, method: method as Method, records, measures: measuresOf(records) }
    }),
  )

  it('accounts for every assigned step: either applied, or still in progress when the limit was reached', () => {
    for (const { records, measures } of all) {
      const applied = new Map(recordsOf(records, 'applied').map((one) => [one.assignment, one.steps]))
      const assigned = recordsOf(records, 'assigned')
      const open = assigned.filter(({ assignment }) => !applied.has(assignment))
      assert.equal(new Set(assigned.map(({ assignment }) => assignment)).size, assigned.length)
      for (const { assignment, steps } of assigned) assert.equal(applied.get(assignment) ?? steps, steps)
      assert.equal(new Set(open.map(({ worker }) => worker)).size, open.length)
      const [{ steps, tokens }] = recordsOf(records, 'run-finished')
      assert.equal(steps, sum([...applied.values()]))
      assert.deepEqual([measures.updates, measures.tokens, tokens], [steps, steps * batch, steps * batch])
      assert.ok(steps >= stop && steps < stop + k * H)
    }
  })

  it('takes no more steps than its devices can, and its synchronous rounds last as long as the slowest device needs', () => {
    for (const { level, method, measures } of all) {
      const { updates, seconds } = measures
      const most = seconds * sum(speeds(level))
      assert.ok(updates <= most, `${updates} steps where ${most} were possible`)
      if (method !== 'sync') continue
      assert.equal(updates % (k * H), 0)
      const needed = (updates / k) * Math.max(...levels[level])
      assert.ok(seconds >= needed)
      assertNear(seconds, needed, 0.02)
    }
  })

  it('is identical to the last byte with the same seed, and different with another', async () => {
    for (const { level, method, records } of all.filter(({ level }) => level === 'very')) {
      assert.equal(JSON.stringify(await run(level, method)), JSON.stringify(records))
      assert.notDeepEqual(losses(await run(level, method, 'run.seed=2')), losses(records))
    }
  })
})

describe('On equal devices', () => {
  it('delayed Nesterov gives the same run with and without dynamic local steps', () => {
    assert.deepEqual(theRun('none', 'dn-dylu'), theRun('none', 'dn'))
  })

  it('delayed Nesterov with a buffer of one equals Nesterov', async () => {
    const same = ['run.outer.learningRate=0.05', 'run.outer.bufferSize=1']
    assert.deepEqual(
      thetas(await run('none', 'dn', ...same)),
      thetas(await run('none', 'async-nesterov', ...same)),
    )
  })

  it('asynchronous workers that finish together behave like synchronous ones', async () => {
    const whole = `run.stop.steps=${6 * k * H}`
    assert.deepEqual(thetas(await run('none', 'dn', whole)), thetas(await run('none', 'sync', whole)))
  })
})

describe('Synchronous rounds', () => {
  it('learn the same however unequal the devices are, with a buffer as with delayed Nesterov', async () => {
    const expected = losses(theRun('none', 'sync'))
    for (const level of Object.keys(levels) as Level[])
      for (const records of [
        theRun(level, 'sync'),
        await run(level, 'sync', 'run.outer.method=buffered-nesterov'),
      ])
        for (const [at, loss] of losses(records).entries()) assertNear(loss, expected[at], 1e-4)
  })
})

describe('With workers behind a slow link', () => {
  /** @param seconds transfer time of theta or a contribution: b N / W */
  const runOver = (seconds: number, workers: number, method: Method): Promise<EventRecord[]> => {
    const names = Array.from({ length: workers }, (_, i) => `{ name: far-${i}, cluster: far }`)
    return run(
      'none',
      method,
      'clusters=[{ name: lab }, { name: far }]',
      `links=[{ between: [lab, far], bytesPerSecond: ${toyBytes / seconds}, latencyMs: 0 }]`,
      'devices.count=null',
      `peers=[{ name: lead, cluster: lab }, ${names}]`,
      `run.startPeers=${1 + workers}`,
    )
  }

  it('a synchronous round takes an additional k b N / W to send theta to all, and b N / W for the last contribution', async () => {
    for (const workers of [1, 3]) {
      const records = await runOver(0.5, workers, 'sync')
      const { seconds, updates } = measuresOf(records)
      const training = H * levels.none[0]
      const round = training + 0.5 * (workers + 1)
      assertNear((seconds * (1 + workers) * H) / updates, round, 0.01)
      const [{ utilisation }] = recordsOf(records, 'peer-finished').filter(({ peer }) => peer === 'far-0')
      assertNear(utilisation, training / round, 0.02)
    }
  })

  it('at most W / b N contributions arrive per second', async () => {
    const records = await runOver(0.5, 6, 'dn')
    const far = recordsOf(records, 'applied').filter(({ worker }) => worker !== 'lead')
    assert.ok(far.length > 0 && far.length <= measuresOf(records).seconds / 0.5)
  })
})
