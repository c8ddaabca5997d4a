// Forecasts made without training match what a run actually needs.
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { endingSecondsOf, type Forecast, forecast } from '../../../src/lab/experiments/forecast.js'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import { planRun } from '../../../src/lab/experiments/planner.js'
import { dataShape } from '../../../src/peer/dataset/load-dataset.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { stepCost } from '../../../src/protocol/inner/muon-work.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { four, Trials } from './trials.js'

/** Steps of a tenth of a second, because longer ones would only add heartbeats to simulate. */
const quick = 'devices.secondsPerStep=[0.1, 0.1, 0.2, 0.3]'
const read = (...changes: string[]) => parseSwarmFile(four, 'test.yaml', [quick, ...changes])

/** Relative error. */
const difference = (told: number, was: number): number => Math.abs(told / was - 1)

const trainingSeconds = ({ seconds, endingSeconds }: Forecast): number => seconds - endingSeconds

const slow = 'links=[{between: [north, south], bytesPerSecond: 200000, latencyMs: 10}]'

describe('The forecast of a run', () => {
  const trials = new Trials()

  it('is within 10 % of the time and bytes of a run with real gradients', async () => {
    for (const changes of [[slow], ['run.compression.codec=int8', 'run.stop.versions=16']]) {
      const told = await forecast(read(...changes), byteTokenizer)
      const records = (await trials.records(four, [quick, ...changes])) as EventRecord[]
      const was = measuresOf(records)
      const seconds = was.seconds + endingSecondsOf(records)
      assert.ok(difference(told.seconds, seconds) < 0.1, `${told.seconds} s for ${seconds}`)
      const bytes = records.flatMap((record) =>
        record.type === 'peer-finished' ? Object.values(record.bytesSent) : [],
      )
      const sent = bytes.reduce((sum, amount) => sum + amount, 0)
      assert.ok(difference(told.bytes, sent) < 0.1, `${told.bytes} bytes for ${sent}`)
      assert.ok(difference(told.interClusterBytes, was.interClusterBytes) < 0.1)
      assert.deepEqual([told.meanSteps, told.maxStaleness], [was.meanSteps, was.maxStaleness])
    }
  })

  it('never exceeds the capacity of the link between clusters, and neither does the run', async () => {
    const changes = [slow, 'links.0.bytesPerSecond=50']
    const was = measuresOf((await trials.records(four, [quick, ...changes])) as EventRecord[])
    for (const { seconds, interClusterBytes } of [await forecast(read(...changes), byteTokenizer), was]) {
      // Peers also communicate before the first assignment and after the last version, for
      // half a minute at most.
      const most = 2 * 50 * (seconds + 30)
      assert.ok(interClusterBytes > 0 && interClusterBytes < most, `${interClusterBytes} of ${most} bytes`)
    }
  })

  it('includes the final validation, once', async () => {
    const told = await forecast(
      read('devices.overheads=true', 'run.validation.batches=300', 'run.stop.versions=1000'),
      byteTokenizer,
    )
    // A validation takes 100 steps of 0.1 s, and an earlier one may still be running.
    assert.ok(told.endingSeconds >= 10 && told.endingSeconds < 21, `${told.endingSeconds} s`)
  })

  it('uses the model and data of the run', async () => {
    const changes = ['run.model={kind: mlp, width: 24}', 'run.data.corpus=builtin', 'run.data.shards=4']
    const file = read(...changes)
    const told = await forecast(file, await dataShape(file.run))
    const was = measuresOf((await trials.records(four, [quick, ...changes])) as EventRecord[])
    assert.equal(told.tokens, was.tokens)
    assert.ok(difference(told.bytesUp, was.bytesUp) < 0.1, `${told.bytesUp} bytes for ${was.bytesUp}`)
  })

  it('charges the longer steps of Muon', async () => {
    const { run } = read('run.inner.method=muon')
    const round = async (method: string) =>
      (await forecast(read(`run.inner.method=${method}`, 'run.stop.versions=8'), byteTokenizer)).roundSeconds
    const [cost, told] = [stepCost(run), (await round('muon')) / (await round('adamw'))]
    assert.ok(cost > 1.1 && difference(told, cost) < 0.03, `${told} times as long for a cost of ${cost}`)
  })

  it('makes devices fail as often as the file says', async () => {
    const changes = ['run.stop.versions=64', 'devices.failures={everyMinutes: 0.05, forSeconds: 2}']
    const told = await forecast(read(...changes), byteTokenizer)
    const was = measuresOf((await trials.records(four, [quick, ...changes])) as EventRecord[])
    assert.ok(difference(trainingSeconds(told), was.seconds) < 0.1, `${told.seconds} s for ${was.seconds}`)
    const { seconds } = await forecast(read('run.stop.versions=64'), byteTokenizer)
    assert.ok(told.seconds > 1.2 * seconds, `${told.seconds} s, and ${seconds} s without failures`)
  })

  it('completes every change of voters that failures cause', async () => {
    const devices = 'devices={count: 5, secondsPerStep: [1, 1.1, 1.2, 1.4], failures: {everyMinutes: 3}}'
    const run = ['run.localSteps=40', 'run.dylu=false', 'run.grace=all', 'run.stop.versions=60']
    // One replica steps down, and later receives the outer state again from a snapshot of an earlier entry.
    const file = parseSwarmFile(four, 'test.yaml', ['clusters=[{name: lab}]', devices, ...run])
    const records: EventRecord[] = []
    await forecast(file, byteTokenizer, records)
    const changes = recordsOf(records, 'voters')
    assert.ok(changes.some(({ reason }) => /replaces a voter that disappeared/.test(reason)))
    for (const { peer, next } of changes.filter((one) => one.next !== null))
      assert.ok(
        changes.some((done) => done.next === null && isDeepStrictEqual(done.voters, next)),
        `${peer} began a change to ${next}, which was never completed`,
      )
    assert.equal(changes.at(-1)?.next, null)
    assert.equal(recordsOf(records, 'run-finished').at(-1)?.ok, true)
  })

  it('of a long run simulates its first rounds and extrapolates the rest', async () => {
    const of = (versions: number) => forecast(read(`run.stop.versions=${versions}`), byteTokenizer)
    const [short, long] = [await of(100), await of(10_000)]
    assert.ok(difference(long.seconds, 100 * short.seconds) < 0.1)
    assert.ok(difference(long.bytes, 100 * short.bytes) < 0.1)
  })

  it('limits a synchronous run by its slowest device, while an asynchronous one uses all devices fully', async () => {
    const rate = async (...changes: string[]) => {
      const { tokens, seconds } = await forecast(
        read('run.dylu=false', 'run.stop.versions=96', ...changes),
        byteTokenizer,
      )
      return tokens / seconds
    }
    // Speeds of 10, 5 and 10/3 steps per second: sum(v) / (k min v).
    const bound = (1 + 1 + 1 / 2 + 1 / 3) / (4 / 3)
    const times = (await rate('run.grace=0')) / (await rate('run.grace=all'))
    assert.ok(difference(times, bound) < 0.1, `${times} for ${bound}`)
  })
})

describe('The plan of a run', () => {
  it('offers longer rounds or fewer bits for a slow link, and says which is best', async () => {
    const { choices, best } = await planRun(read(slow, 'links.0.bytesPerSecond=600000'), byteTokenizer)
    const [exact, , fourBits] = choices.map(({ localSteps }) => localSteps)
    assert.ok(exact > fourBits, `${exact} steps in fp32, ${fourBits} in 4 bits`)
    assert.deepEqual([choices.length, best?.isBusy], [7, true])
    assert.equal(
      best?.localSteps,
      Math.min(...choices.filter(({ isBusy }) => isBusy).map(({ localSteps }) => localSteps)),
    )
  })

  it("keeps the file's own settings if no others are as fast", async () => {
    const { own, choices, best } = await planRun(
      read(slow, 'run.localSteps=400', 'run.compression.codec=int2'),
      byteTokenizer,
    )
    assert.deepEqual(
      choices.filter(({ isOwn }) => isOwn).map(({ codec, forecast }) => [codec, forecast]),
      [['int2', own]],
    )
    assert.ok(choices.some(({ isBusy, forecast }) => isBusy && forecast.seconds > own.seconds))
    assert.ok(best!.forecast.seconds <= own.seconds)
  })

  it('does not treat a device as cut off if it is still in its first round', async () => {
    const two = ['clusters=[{name: lab}]', 'devices={count: 2, secondsPerStep: [0.01, 1]}']
    const { best, choices } = await planRun(read(...two, 'run.startPeers=2', 'run.dylu=false'), byteTokenizer)
    assert.deepEqual([choices[0].localSteps, choices[0].isEnough, best?.isBusy], [10, true, true])
  })

  it('does not try longer rounds if devices wait for each other and not for links', async () => {
    const two = ['clusters=[{name: lab}]', 'devices={count: 2, secondsPerStep: [0.1, 0.3]}']
    const { choices } = await planRun(
      read(...two, 'run.startPeers=2', 'run.grace=all', 'run.dylu=false'),
      byteTokenizer,
    )
    const [flat] = choices
    assert.deepEqual([flat.localSteps, flat.isEnough, flat.isBusy], [10, true, false])
  })
})
