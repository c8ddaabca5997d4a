// `skein lab --real` and `--row`: a swarm of real processes, with the same measurements as in virtual time.

import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Row } from '../../src/lab/experiments/row.js'
import { readRecords } from '../../src/peer/history/event-file.js'
import type { EventRecord } from '../../src/protocol/core/reports.js'
import { recordsOf } from '../../src/protocol/records.js'
import { builtInFormulas } from '../protocol/paper/user-formulas.js'
import { realMain, run, Workplace } from './processes.js'

describe('A row of a sweep, with an outer optimizer in formulas', () => {
  const place = new Workplace()
  after(() => place.remove())

  it('runs and resumes on real replicas that agree, and learns what the built-in one does in the lab', async () => {
    const own = { 'run.outer.method': 'formulas', 'run.outer.formulas': builtInFormulas['delayed-nesterov'] }
    const file = `name: exp
run: { recipe: off, model: { kind: quadratic }, localSteps: 5, startPeers: 2, outer: { bufferSize: 2, activation: 0.1 }, stop: { versions: 15 } }
clusters: [{ name: a }]
devices: { count: 2, secondsPerStep: [0.01, 0.02] }
sweep: { seeds: [3], vary: { method: { usual: {}, own: ${JSON.stringify(own)} } } }
`
    writeFileSync(join(place.folder, 'exp.yaml'), file)
    const skein = async (...args: string[]) => {
      const { code, stdout, stderr } = await place.run(...args)
      assert.equal(code, 0, stderr)
      return stdout + stderr
    }
    assert.match(await skein('up', 'exp.yaml', '--row', 'own'), /emulates steps of 0.01 to 0.02 s/)
    await skein('up', '--resume', '--out', 'runs/exp-own', '--stop-after', '30')
    const records = (await readRecords(join(place.folder, 'runs/exp-own/events.jsonl'))) as EventRecord[]
    const states = recordsOf(records, 'digest').filter(({ stateDigest }) => stateDigest !== null)
    assert.equal(new Set(states.map(({ peer }) => peer)).size, 2)
    const byVersion = new Map(states.map(({ version, stateDigest }) => [version, stateDigest]))
    for (const { version, stateDigest } of states) assert.equal(stateDigest, byVersion.get(version))
    assert.ok(byVersion.has(30))

    const lab = await place.run('lab', 'exp.yaml', '--json', '--jobs', '1')
    assert.equal(lab.code, 0, lab.stderr)
    const { rows } = JSON.parse(lab.stdout) as { rows: Row[] }
    assert.deepEqual(rows[1].loss, rows[0].loss ?? assert.fail('diverged'))
    assert.match(
      await skein('report', 'runs/exp', 'runs/exp-own'),
      /run.outer.method +delayed-nesterov +formulas +formulas/,
    )
  })
})

describe('skein lab --real', () => {
  const place = new Workplace()
  after(() => place.remove())

  it('runs the same file with processes on this machine', async () => {
    const file = `name: small
run: { model: { kind: quadratic }, localSteps: 5, startPeers: 2, replicas: 1, stop: { steps: 40 } }
clusters: [{ name: a }]
devices: { count: 2, secondsPerStep: [0.01, 0.02] }
`
    writeFileSync(join(place.folder, 'small.yaml'), file)
    const { code, stdout, stderr } = await run(
      realMain,
      ['lab', 'small.yaml', '--real', '--json'],
      place.folder,
    )
    assert.equal(code, 0, stderr)
    const { rows } = JSON.parse(stdout) as { rows: Row[] }
    assert.equal(rows.length, 1)
    const [{ localUpdates, diverged }] = rows
    assert.ok((localUpdates?.mean ?? 0) >= 40)
    assert.equal(diverged, 0)
    assert.deepEqual(readdirSync(join(place.folder, 'runs')), ['small-real'])
  })
})
