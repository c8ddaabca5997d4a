// `skein lab` with the toy model.

import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { warmStartIn } from '../../src/cli/options/from-option.js'
import { LabProgress } from '../../src/cli/output/lab-progress.js'
import { measuresOf } from '../../src/lab/experiments/measures.js'
import { Plan } from '../../src/lab/experiments/plan.js'
import type { Row } from '../../src/lab/experiments/row.js'
import { openSwarmFile } from '../../src/peer/options/swarm-source.js'
import { SwarmDocument } from '../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../src/protocol/swarmfile/parse-sweep.js'
import { madeRun } from '../lab/experiments/records.js'
import { small } from '../protocol/swarmfile/swarm-files.js'
import { answer } from './answers.js'
import { script, Workplace } from './processes.js'

const toy = script('./fixtures/skein-with-toy.js')

const experiment = `name: toy
run: { recipe: off, startPeers: 2, localSteps: 8, data: { shards: 2 }, inner: { learningRate: 0.05 }, stop: { steps: 200 } }
clusters: [{ name: a }]
devices: { count: 2, secondsPerStep: [1, 3] }
sweep:
  seeds: [1]
  baseline: { method: sync }
  vary:
    method:
      sync: { run.grace: all, run.dylu: false }
      async: {}
      slow: { run.outer.learningRate: 0.1 }
`

describe('skein lab', () => {
  const place = new Workplace()
  before(() => writeFileSync(join(place.folder, 'toy.yaml'), experiment))
  after(() => place.remove())
  const lab = (...args: readonly string[]) =>
    answer(['lab', 'toy.yaml', ...args], { folder: place.folder, script: toy })

  it('carries out the runs in a file and prints a table, and reuses the results the second time', async () => {
    const first = await lab('--jobs', '1')
    assert.equal(first.code, 0, first.stderr)
    assert.match(
      first.stderr,
      /^(tokenizing the dataset \.\.\.\n)?3 runs to do\n1 of 3: method (a?sync), seed 1: \d\.\d+ nats/,
    )
    assert.match(
      readFileSync(join(place.folder, 'runs/toy/table.md'), 'utf8'),
      /^\| method \| loss \| vs\. baseline \|.*\n.*\n\| sync \|.*\n\| async \|.*\n\| slow \|/,
    )
    const lines = first.stdout.split('\n\n')[0].split('\n')
    const unpadded = lines.join('\n').replace(/ +/g, ' ').replace(/-{3,}/g, '---')
    assert.equal(
      unpadded,
      readFileSync(join(place.folder, 'runs/toy/table.md'), 'utf8').split('\n\n')[0].replace(/ +/g, ' '),
    )
    assert.deepEqual(
      lines.map(({ length }) => length),
      new Array(5).fill(lines[0].length),
    )
    // With another learning rate, a run learns something else, whatever its rounds.
    const kept = readdirSync(join(place.folder, 'runs/toy/trials'), { recursive: true, encoding: 'utf8' })
    assert.equal(kept.filter((name) => name.endsWith('course')).length, 2)
    const again = await lab('--json')
    assert.equal(again.code, 0)
    assert.doesNotMatch(again.stderr, /runs to do/)
    const { rows } = JSON.parse(again.stdout) as { rows: Row[] }
    const [sync, async] = rows
    assert.deepEqual([sync.method, async.method], ['sync', 'async'])
    // Peers that wait for the slower one are just as slow.
    assert.ok((async.seconds?.mean ?? 0) < (sync.seconds?.mean ?? 0))
    assert.equal(sync.versusBaseline?.mean, 0)
  })

  it('takes the model from run.warmStart, unless another than the usual one is asked for', () => {
    assert.deepEqual(warmStartIn(openSwarmFile('solo'), ['run.warmStart=m']), { from: 'm', hasModel: false })
    assert.ok(warmStartIn(openSwarmFile('solo'), ['run.warmStart=m', 'run.model.width=32']).hasModel)
  })

  it('rejects an invalid sweep before anything runs', async () => {
    const out = join(place.folder, 'never')
    const mistake = 'sweep.vary.method.async={run.localStep: 3}'
    const { code, stderr } = await answer([
      'lab',
      join(place.folder, 'toy.yaml'),
      '--set',
      mistake,
      '--out',
      out,
    ])
    assert.equal(code, 3)
    assert.match(
      stderr,
      /has a problem:\n {2}--set: unknown key run\.localStep; did you mean run\.localSteps\?/,
    )
    assert.equal(existsSync(out), false)
  })

  it('reports a missing text with the line that names it, and so does skein up', async () => {
    const file = join(place.folder, 'lost.yaml')
    writeFileSync(file, `${small}run: { data: { corpus: nowhere.txt } }\n`)
    for (const command of ['lab', 'up']) {
      const { code, stderr } = await answer([command, file, '--out', join(place.folder, 'lost')])
      assert.match(stderr, /has a problem:\n {2}line 8: run\.data\.corpus: .*nowhere\.txt does not exist/)
      assert.equal(code, 3)
    }
    assert.equal(existsSync(join(place.folder, 'lost')), false)
  })

  it('names the option if a missing text was given on the command line', async () => {
    const { code, stderr } = await answer(['lab', join(place.folder, 'toy.yaml'), '--corpus', 'nowhere.txt'])
    assert.deepEqual([code, /there is no corpus at nowhere\.txt\n.*--corpus/.test(stderr)], [4, true])
  })
})

describe('The progress of a lab', () => {
  it('warns once about results from another version of the program', () => {
    const written: string[] = []
    const screen = { write: (text: string) => written.push(text) > 0 }
    const progress = new LabProgress(screen, '0.2.0 (beef)')
    const [run] = new Plan(parseSweep(new SwarmDocument(small, 'test.yaml'), false), 'test').next(
      new Map(),
    ).wanted
    const measures = measuresOf(madeRun({ losses: [5, 4] }))
    for (const version of ['0.2.0 (beef)', '0.1.0 (cafe)', null])
      progress.found(run, { ...measures, version })
    assert.equal(written.length, 1)
    assert.match(written[0], /^warning: .* are from skein 0\.1\.0 \(cafe\), and this is 0\.2\.0 \(beef\)/)
  })
})
