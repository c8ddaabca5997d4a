// What `--for` and `--until` mean on a founder, on a peer that comes later, and on one without a swarm file.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { peerId } from '../../../src/base/ids.js'
import {
  answerHello,
  comparableRun,
  effectiveGenesis,
  foundRun,
  withStopRule,
} from '../../../src/peer/join/founding.js'
import { alarmAt } from '../../../src/peer/options/alarm.js'
import { stopRules } from '../../../src/peer/options/stop-rules.js'
import { Nest, tinySwarm } from '../peers.js'

describe('A run founded with --for', () => {
  const swarm = tinySwarm({ stop: { versions: 4 } })
  const genesis = withStopRule(foundRun(swarm, { vocabulary: 256 } as never, {}, peerId('id-one')), {
    minutes: 480,
  })
  function askedBy(options: Partial<Parameters<typeof stopRules>[2]>) {
    const all = { swarm, resume: false, stopAfter: null, for: null, until: null, ...options }
    return stopRules(genesis, effectiveGenesis(genesis, all.swarm, swarm.run.model).run.stop, all, 0)
      .requestedStop
  }

  it('keeps its end when peers come with the same file, with or without the same option', () => {
    for (const options of [{}, { resume: true }, { for: '8h' }]) assert.equal(askedBy(options), undefined)
    const hello = { run: null, config: comparableRun(swarm.run) } as never
    assert.ok(
      answerHello(genesis, genesis.run, () => ({ leader: null, leaderAddresses: [] }), hello).accepted,
    )
  })

  it('gets a new end that counts from now', () => {
    assert.deepEqual(askedBy({ for: '2h' }), { until: '1970-01-01T02:00:00.000Z' })
    assert.deepEqual(askedBy({ for: '8h', resume: true }), { until: '1970-01-01T08:00:00.000Z' })
  })

  it('loses its time limit to --stop-after or to another rule', () => {
    assert.deepEqual(askedBy({ stopAfter: 9, resume: true }), { versions: 9 })
    assert.deepEqual(askedBy({ swarm: tinySwarm({ stop: { steps: 50 } }) }), { steps: 50 })
  })

  it('is not ended by a peer without a swarm file', () => {
    assert.equal(askedBy({ swarm: null, for: '1m' }), undefined)
  })
})

describe('A peer with a time limit', () => {
  const nest = new Nest()
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it("founds a run with that limit alone, instead of its file's", async () => {
    const swarm = tinySwarm({ stop: { versions: 1 } })
    const { ended } = nest.start({ name: 'anser', founder: true, swarm, for: '1s' })
    assert.deepEqual(await ended, { kind: 'finished', reason: '1 second has passed' })
  })

  it('leaves on time if it has no swarm file, even if it never found the run', async () => {
    const { ended } = nest.start({ name: 'attic', until: new Date(0).toISOString() })
    assert.deepEqual(await ended, { kind: 'stopped', isOnTime: true })
  })
})

describe('An alarm', () => {
  before(() => mock.timers.enable({ apis: ['setTimeout', 'Date'] }))
  after(() => mock.timers.reset())

  it('goes by the calendar, however far away its time is', () => {
    const day = 86_400_000
    const { signal } = alarmAt(30 * day)
    mock.timers.tick(29 * day)
    assert.equal(signal.aborted, false)
    mock.timers.tick(day)
    assert.equal(signal.aborted, true)
  })
})
