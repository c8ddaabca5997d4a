// The stored measurement of the planner still has the current format of its bench.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { planRowSchema, planSwarms } from '../../src/bench/planned-swarms.js'
import { resultSchema } from '../../src/bench/result.js'

describe('The stored measurement of the planner', () => {
  it('is a valid document of its bench, with a row for each of its swarms', () => {
    const kept = JSON.parse(readFileSync('test/bench/results/plan.json', 'utf8'))
    const { rows } = resultSchema('plan', planRowSchema).parse(kept)
    assert.deepEqual(
      rows.map(({ swarm }) => swarm),
      Object.keys(planSwarms),
    )
  })
})
