// What the lab, the planner and the views make of a simulated run whose clusters each send one average.

import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import { type Forecast, forecast } from '../../../src/lab/experiments/forecast.js'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import { withResults } from '../../../src/lab/experiments/schedule-fingerprint.js'
import { plannedRun } from '../../../src/lab/experiments/texts.js'
import { judge } from '../../../src/lab/faults/verdict.js'
import { completeRecords } from '../../../src/lab/report/partial-runs.js'
import { roundsOf } from '../../../src/lab/report/rounds.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { appliedRounds, recordsOf } from '../../../src/protocol/records.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { applyRecord } from '../../../src/views/web/apply-record.js'
import { emptyHistory } from '../../../src/views/web/history.js'
import { stateAfter } from '../../views/records.js'

const text = `name: labs
run: { model: { preset: nano }, startPeers: 6, localSteps: 20, stop: { steps: 1200 } }
clusters: [{ name: a }, { name: b }]
links: [{ between: [a, b], bytesPerSecond: 10000000 }]
devices: { count: 6, secondsPerStep: [0.1] }
`

describe('The records of clusters that aggregate', () => {
  const records: EventRecord[] = []
  const predict = async (aggregate: boolean, into?: EventRecord[]) => {
    const { file, data } = await plannedRun(
      parseSwarmFile(text, 'labs.yaml', [`run.outer.aggregate=${aggregate}`]),
    )
    return forecast(file, data, into)
  }
  let own: Forecast
  before(async () => {
    own = await predict(true, records)
    assert.ok(recordsOf(records, 'applied').some(({ parts }) => parts?.length === 2))
    assert.equal(
      recordsOf(records, 'applied').reduce((total, { steps, totalSteps = steps }) => total + totalSteps, 0),
      recordsOf(records, 'run-finished')[0].steps,
    )
  })

  it("add up to the ledger's steps", () => {
    const [{ steps }] = recordsOf(records, 'run-finished')
    const state = stateAfter(records)
    const partial = completeRecords(records.filter(({ type }) => type !== 'run-finished'))
    assert.deepEqual(
      [
        measuresOf(records).updates,
        state.steps,
        sum(state.peers.map((peer) => peer.steps)),
        partial?.end?.steps,
      ],
      [steps, steps, steps, steps],
    )
  })

  it('show the rounds of every machine as applied, and none as lost', () => {
    const history = emptyHistory()
    for (const record of records) applyRecord(history, record)
    const { length } = appliedRounds(records)
    assert.equal(history.rounds.filter(({ outcome }) => outcome === 'applied').length, length)
    assert.equal(roundsOf(records).filter(({ staleness }) => staleness !== null).length, length)
    assert.doesNotMatch(JSON.stringify(judge(records)), /was not applied/)
  })

  it('predict rounds as long as those of a flat run, and fewer bytes between clusters', async () => {
    const flat = await predict(false)
    assert.ok(Math.abs(own.roundSeconds / flat.roundSeconds - 1) < 0.2)
    assert.ok(own.exchange !== null && own.exchange < 1)
    assert.ok(own.interClusterBytes < 0.6 * flat.interClusterBytes)
  })

  it('take the losses of a run with the same schedule, but not its speeds', () => {
    const changed = (change: object) =>
      records.map((one) =>
        one.type === 'applied' && one.parts
          ? { ...one, parts: one.parts.map((part) => ({ ...part, ...change })) }
          : one,
      )
    assert.deepEqual(
      recordsOf(withResults(records, changed({ loss: 7, speed: 99 })), 'applied'),
      recordsOf(changed({ loss: 7 }), 'applied'),
    )
  })
})
