// The processes in which `skein lab` carries out runs, with the toy model.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { CommandContext } from '../../src/cli/context.js'
import { realRuns, VirtualRuns } from '../../src/cli/lab-run.js'
import { LabFolder } from '../../src/lab/experiments/folder.js'
import { Plan } from '../../src/lab/experiments/plan.js'
import type { Run } from '../../src/lab/experiments/run.js'
import type { RunFiles } from '../../src/lab/experiments/run-sweep.js'
import { SwarmDocument } from '../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../src/protocol/swarmfile/parse-sweep.js'
import { small } from '../protocol/swarmfile/swarm-files.js'
import { script, Workplace, withFakes } from './processes.js'

const file = `${small}run: { stop: { steps: 90 } }
sweep: { seeds: [1, 2, 3, 4] }
`
const context = { script: script('./fixtures/skein-with-toy.js') } as CommandContext
const means = { engine: 'onnx-cpu', device: null, verbose: false }
const { signal } = new AbortController()

describe('A run for real', () => {
  const place = new Workplace()
  after(() => place.remove())

  it('is a swarm started by `skein up`, and reports its progress until it ends', async () => {
    const [run] = new Plan(parseSweep(new SwarmDocument(file, 'test.yaml'), false), 'test').next(
      new Map(),
    ).wanted
    const shares: number[] = []
    const carry = realRuns({ script: withFakes } as CommandContext, means, (_, share) => shares.push(share))
    const swarm = join(place.folder, place.swarm(['finish-a']))
    const folder = join(place.folder, 'run')
    await carry(run, { file: swarm, folder, hasEquivalents: false }, signal)
    assert.ok(shares.length > 0)
    assert.deepEqual(readdirSync(folder).sort(), ['genesis.json', 'given.json', 'given.yaml', 'team.key'])
  })
})

describe('Runs in virtual time', () => {
  const place = new Workplace()
  const wanted = new Plan(parseSweep(new SwarmDocument(file, 'test.yaml'), false), 'test').next(
    new Map(),
  ).wanted
  const runs = new VirtualRuns(context, means, () => {})
  let folder: LabFolder
  before(async () => {
    folder = await LabFolder.open(join(place.folder, 'runs'), {})
  })
  after(async () => {
    runs.close()
    await folder.close()
    place.remove()
  })

  const placeOf = async (run: Run): Promise<RunFiles> => ({
    file: await folder.prepare(run),
    folder: folder.runFolder(run),
    hasEquivalents: false,
  })
  /** @returns the process that carried it out */
  const carry = async (run: Run, place: RunFiles) => {
    await runs.carry(run, place, signal)
    assert.notEqual(await folder.measures(run), null)
    return readFileSync(join(place.folder, 'process'), 'utf8')
  }

  it('reuse a process one after another, run in parallel processes, and get a new process after a failure', async () => {
    const places = await Promise.all(wanted.map(placeOf))
    const first = await carry(wanted[0], places[0])
    const both = await Promise.all([1, 2].map((at) => carry(wanted[at], places[at])))
    assert.equal(both[0], first)
    assert.notEqual(both[1], first)
    const nowhere = { ...places[3], file: 'nowhere.json' }
    const why = /the run seed 4: the swarm file nowhere\.json does not exist/
    await Promise.all(both.map(() => assert.rejects(carry(wanted[3], nowhere), why)))
    assert.ok(!both.includes(await carry(wanted[3], places[3])))
  })
})
