// A small version of the table in peers/friends.yaml, with real gradients: on another text than the recipe was fitted
// on, with one seed.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { Trials } from './trials.js'

describe('Friends who tune nothing', () => {
  const file = readFileSync('peers/friends.yaml', 'utf8')
  const trials = new Trials()
  const minutes = 5
  const loss = async (machines: number, sooner: number, ...more: string[]) => {
    const set = [
      `devices.count=${machines}`,
      `run.startPeers=${machines}`,
      `run.stop.minutes=${minutes / sooner}`,
    ]
    const records = await trials.records(file, [
      'sweep=null',
      'run.validation.everyVersions=1000',
      ...set,
      ...more,
    ])
    return measuresOf(records as EventRecord[]).curve.at(-1)?.loss ?? assert.fail()
  }

  it('get a better model with more machines, and the model of one machine sooner', async () => {
    const adamw = await loss(1, 1, 'run.inner.method=adamw')
    const [one, three] = [await loss(1, 1), await loss(3, 1)]
    const [threeSooner, eightSooner] = [await loss(3, 1.5), await loss(8, 2)]
    const all = JSON.stringify({ adamw, one, three, threeSooner, eightSooner })
    assert.ok(adamw > one && one > three, all)
    assert.ok(threeSooner < one && eightSooner < one, all)
  })
})
