// Carrying out a sweep: in parallel, saved to disk, and resumed.
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ErrorKind, UserError } from '../../../src/base/user-error.js'
import { LabFolder } from '../../../src/lab/experiments/folder.js'
import type { Run } from '../../../src/lab/experiments/run.js'
import { type ExecuteRun, runSweep } from '../../../src/lab/experiments/run-sweep.js'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../../src/protocol/swarmfile/parse-sweep.js'
import { withFolder } from '../../peer/store/folders.js'
import { small } from '../../protocol/swarmfile/swarm-files.js'
import { madeRun } from './records.js'

const sweep = parseSweep(
  new SwarmDocument(
    `${small}sweep: { seeds: [1, 2], vary: { H: { short: {}, long: { run.localSteps: 50 } } } }\n`,
    'test.yaml',
  ),
  false,
)

/** Writes what a run leaves in its folder. */
function leave(folder: string, records = madeRun({ losses: [5, 4] })): void {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'events.jsonl'), records.map((record) => `${JSON.stringify(record)}\n`).join(''))
}

describe('A sweep that is carried out', () => {
  const carried = async (out: string, carry: ExecuteRun, jobs = 2, stop = new AbortController()) => {
    const began: Run[] = []
    const folder = await LabFolder.open(out, {})
    const watcher = {
      planned: () => {},
      found: () => {},
      ended: () => {},
      began: (run: Run) => began.push(run),
    }
    try {
      const rows = await runSweep({ sweep, by: 'test', folder, jobs, carry, watcher, stop: stop.signal })
      return { rows, began }
    } finally {
      await folder.close()
    }
  }

  it('executes the given number of runs in parallel, each with its own swarm file', () =>
    withFolder(async (place) => {
      const counts: number[] = []
      let running = 0
      let partner: (() => void) | null = null
      const inPairs: ExecuteRun = async (run, { file, folder }) => {
        counts.push(++running)
        assert.equal(JSON.parse(readFileSync(file, 'utf8')).run.seed, run.swarm.run.seed)
        await new Promise<void>((resolve) => {
          partner?.()
          if (partner !== null) resolve()
          partner = partner === null ? resolve : null
        })
        leave(folder)
        running--
      }
      const { rows, began } = await carried(place, inPairs)
      assert.deepEqual([began.length, Math.max(...counts), rows.length], [4, 2, 2])
      const kept = JSON.parse(readFileSync(join(place, 'rows.json'), 'utf8'))
      assert.deepEqual(kept, { rows: JSON.parse(JSON.stringify(rows)) })
      assert.match(readFileSync(join(place, 'table.md'), 'utf8'), /^\| H \| loss \|.*\n\| --- \| ---: \|/)
    }))

  it('resumes where it was stopped, without repeating complete runs', () =>
    withFolder(async (place) => {
      const stop = new AbortController()
      let count = 0
      const cutOff: ExecuteRun = async (_, { folder }) => {
        if (++count < 3) return leave(folder)
        leave(folder, madeRun({ losses: [5, 4] }).slice(0, -1))
        stop.abort()
        throw new Error('stopped')
      }
      const first = await carried(place, cutOff, 1, stop)
      assert.deepEqual([first.began.length, first.rows.length], [3, 1])
      const second = await carried(place, async (_, { folder }) => leave(folder))
      assert.deepEqual([second.began.length, second.rows.length], [2, 2])
    }))

  it('fails with the error of a run that cannot be executed, and stops the others', () =>
    withFolder(async (place) => {
      let stopped = false
      const second = new EventEmitter()
      const secondBegan = once(second, 'began')
      const carry: ExecuteRun = async ({ swarm }, _, stop) => {
        if (swarm.run.seed === 1) {
          await secondBegan
          throw new Error('the corpus is empty')
        }
        second.emit('began')
        await once(stop, 'abort')
        stopped = true
        throw new Error('stopped')
      }
      await assert.rejects(carried(place, carry), /the corpus is empty/)
      assert.equal(stopped, true)
    }))

  const failed = madeRun({ losses: [5, 4], ok: false })
  const failing =
    (kind: ErrorKind): ExecuteRun =>
    async (_, { folder }) => {
      leave(folder, failed)
      throw new UserError(kind, 'every worker failed', 'mend it')
    }

  it('has a row for a run that diverged, although its processes fail', () =>
    withFolder(async (place) => {
      const { rows } = await carried(place, failing('training'))
      assert.deepEqual(
        rows.map(({ diverged }) => diverged),
        [2, 2],
      )
    }))

  it('stops if every worker failed for another reason, and repeats that run next time', () =>
    withFolder(async (place) => {
      await assert.rejects(carried(place, failing('engine'), 1), /every worker failed/)
      const { began, rows } = await carried(place, async (_, { folder }) => leave(folder))
      assert.deepEqual([began.length, rows.map(({ diverged }) => diverged)], [4, [0, 0]])
    }))

  it('locks its folder, and unlocks it at the end', () =>
    withFolder(async (place) => {
      const folder = await LabFolder.open(place, {})
      await assert.rejects(LabFolder.open(place, {}), /another lab is already running in .* \(process \d+\)/)
      await folder.close()
      await (await LabFolder.open(place, {})).close()
    }))

  it('refuses a folder that contains something else', () =>
    withFolder(async (place) => {
      leave(place)
      await assert.rejects(LabFolder.open(place, {}), { name: 'UserError', kind: 'storage' })
    }))
})
