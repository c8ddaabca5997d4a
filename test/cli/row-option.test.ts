// `--row`: one row of a sweep as a single run.

import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { rowAssignments } from '../../src/cli/options/row-option.js'
import { emulationNote } from '../../src/cli/output/emulation-note.js'
import { readSwarmFile } from '../../src/peer/options/swarm-source.js'
import { SwarmDocument } from '../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../src/protocol/swarmfile/parse-sweep.js'
import { examplesOf } from '../../src/protocol/swarmfile/sweep.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

const text = `name: exp
clusters: [{ name: a }, { name: b }]
devices: { count: 2, secondsPerStep: [1, 3] }
sweep:
  seeds: [7, 8]
  vary:
    link: { fast: {}, 1 Mbit/s: { links: [{ between: all, bytesPerSecond: 125000 }] } }
    method:
      sync: { run.grace: all, run.stop.steps: 50 }
      tuned: { run.outer.learningRate: { tune: [0.5, 1] } }
`

describe('--row', () => {
  const place = new Workplace()
  const file = join(place.folder, 'exp.yaml')
  before(() => writeFileSync(file, text))
  after(() => place.remove())
  const swarmOf = (row: string, ...set: string[]) => readSwarmFile(file, rowAssignments(file, row, { set }))
  const plan = (...args: string[]) =>
    answer(['plan', 'exp.yaml', '--on-paper', '--row', ...args], { folder: place.folder })

  it("has the configuration of the lab's first run, under a name of its own", () => {
    const sweep = parseSweep(new SwarmDocument(text, file), false)
    const [values] = examplesOf(sweep.changes({ link: '1 Mbit/s', method: 'sync' }))
    const { swarm } = sweep.configure({ ...values, 'run.seed': 7 })
    assert.deepEqual(swarmOf('1 Mbit/s, sync'), { ...swarm, name: 'exp-1-Mbit-s-sync' })
  })

  it('gives way to the other options', () => {
    const { run } = swarmOf('fast,sync', 'run.stop.steps=9', 'sweep.seeds=[3]')
    assert.deepEqual([run.stop.steps, run.seed], [9, 3])
    assert.doesNotMatch(
      rowAssignments(file, 'fast,sync', { set: [], seed: 2, for: '1h' }).join(),
      /seed|stop/,
    )
  })

  it('names the row if one of its values is wrong, and --set only for its own', () => {
    const row =
      'sweep.vary={ method: { own: { run.outer.method: formulas, run.outer.formulas.step: "theta = tanh(g)" } } }'
    assert.throws(() => swarmOf('own', row), {
      message: /\n {2}row own: .*tanh/,
      remedy: /^correct that row/,
    })
    assert.throws(() => swarmOf('fast,sync', 'run.stop.steps=-1'), /\n {2}--set: run\.stop\.steps/)
  })

  it('lists the rows if there is none of that name', async () => {
    assert.match((await plan('sync')).stderr, /no row sync\n.*\n {2}--row fast,sync\n {2}--row fast,tuned\n/)
    assert.throws(() => rowAssignments('trio', 'sync', { set: [] }), /trio has no sweep/)
  })

  it("asks for values that come from other runs, and offers the lab's", async () => {
    assert.throws(() => swarmOf('fast,sync', 'sweep.warmStart={}'), /takes run.warmStart from other runs/)
    assert.match(
      (await plan('fast,tuned')).stderr,
      /lab exp.yaml first.*: --set run.outer.learningRate=0.5\n/,
    )
    const lab = join(place.folder, 'runs/exp')
    mkdirSync(join(lab, 'trials'), { recursive: true })
    writeFileSync(
      join(lab, 'rows.json'),
      JSON.stringify({ rows: [{ settings: { link: 'fast', method: 'tuned' }, runs: ['k'] }] }),
    )
    writeFileSync(join(lab, 'trials/k.json'), JSON.stringify({ run: { outer: { learningRate: 1 } } }))
    assert.match((await plan('fast,tuned')).stderr, /used: --set run.outer.learningRate=1\n/)
    assert.equal((await plan('fast,tuned', '--set', 'run.outer.learningRate=1')).code, 0)
  })

  it('says what it emulates, and which options end that', () => {
    const note = emulationNote(swarmOf('1 Mbit/s,sync'), 'b-1')
    assert.match(note, /emulates steps of 3 s and slow links/)
    assert.equal(emulationNote(swarmOf('1 Mbit/s,sync', ...note.trim().split(' --set ').slice(1))), '')
  })
})
