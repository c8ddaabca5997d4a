// Runs that learn the same despite different devices, links and methods: one trains, and
// the others reuse its results.
import assert from 'node:assert/strict'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Hash } from '../../../src/base/ids.js'
import { lookUpResult, storeResult } from '../../../src/lab/experiments/result-cache.js'
import { writeFileAtomically } from '../../../src/peer/store/atomic.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { type RunRecord, recordsOf } from '../../../src/protocol/records.js'
import { withFolder } from '../../peer/store/folders.js'
import { four, Trials } from './trials.js'

const equal = 'devices.secondsPerStep=[1, 1, 1, 1]'
const nobody = async () => null

describe('A trial that takes the same course as another', () => {
  const trials = new Trials()
  const sync = ['run.grace=all', 'run.dylu=false']

  const clusters = 'run.outer.aggregate=true'
  const alike: readonly [string, readonly string[], readonly string[]][] = [
    ['waits for all workers and they are equally fast', [equal], [equal, ...sync]],
    ['takes twice as long', sync, [...sync, 'devices.secondsPerStep=[2, 2, 4, 6]']],
    ['has clusters that aggregate', [clusters], [clusters]],
  ]
  for (const [what, first, second] of alike)
    it(`reuses exactly the results that it would compute itself, if it ${what}`, async () => {
      const cached = await trials.run(four, first, { findCached: nobody })
      assert.notEqual(cached.fingerprint, null)
      let borrowed = false
      const findCached = async (fingerprint: Hash): Promise<readonly RunRecord[] | null> => {
        borrowed = fingerprint === cached.fingerprint
        return borrowed ? cached.records : null
      }
      const { records } = await trials.run(four, second, { findCached })
      assert.ok(borrowed)
      assert.deepEqual(records, await trials.records(four, second))
    })

  it('reuses its checkpoints too, and reads the records from its folder', () =>
    withFolder(async (trialsFolder) => {
      const [first, second] = ['first', 'second'].map((name) => join(trialsFolder, name))
      await mkdir(first)
      const cached = await trials.run(four, [equal], {
        folder: first,
        findCached: (fingerprint) => lookUpResult(first, fingerprint),
      })
      const lines = cached.records.map((record) => new TextEncoder().encode(`${JSON.stringify(record)}\n`))
      await writeFileAtomically(runPaths(first).events, lines)
      assert.ok(cached.fingerprint !== null)
      await storeResult(first, cached.fingerprint)
      await mkdir(second)
      const findCached = (fingerprint: Hash) => lookUpResult(second, fingerprint)
      const records = await trials.records(four, [equal, ...sync], { folder: second, findCached })
      const { path } = recordsOf(records, 'checkpoint').at(-1) ?? { path: '' }
      assert.ok(path.startsWith(second))
      const next = await trials.records(four, [equal, `run.warmStart=${path}`, 'run.stop.versions=1'])
      assert.equal(recordsOf(next, 'validated')[0].loss, recordsOf(records, 'run-finished')[0].loss)
    }))
})

describe('The course of a trial', () => {
  const trials = new Trials()
  const courseWith = async (...changes: readonly string[]): Promise<Hash> => {
    const asked = new Promise<Hash>((resolve, reject) => {
      const findCached = (fingerprint: Hash) => {
        resolve(fingerprint)
        return Promise.reject(new Error('nothing has to be computed'))
      }
      trials.records(four, changes, { findCached }).catch(reject)
    })
    return asked
  }

  it('differs with another seed, learning rate, order of rounds or codec', async () => {
    const changes = ['run.seed=5', 'run.outer.learningRate=0.3', equal, 'run.compression.codec=int8']
    const courses = await Promise.all([courseWith(), ...changes.map((change) => courseWith(change))])
    assert.equal(new Set(courses).size, courses.length)
    assert.equal(await courseWith(), courses[0])
  })
})
