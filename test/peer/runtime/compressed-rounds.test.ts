// Error feedback in a worker's rounds: what compression drops from one contribution is sent with a later one.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type AssignmentId, assignmentId } from '../../../src/base/ids.js'
import { copyOf, type Vector } from '../../../src/base/vectors.js'
import { inMemory } from '../../../src/lab/simulator/task.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { type EncodeRequest, encodeGradient } from '../../../src/peer/runtime/coding.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import { WorkerFiles } from '../../../src/peer/store/worker-files.js'
import { saveWorkerRecord, settleContribution } from '../../../src/peer/store/worker-record.js'
import type { Verdict } from '../../../src/protocol/core/ledger/entries.js'
import type { FinishedRound, WorkerRecords } from '../../../src/protocol/inner/worker-record.js'
import type { Round, RoundResult, Trainer } from '../../../src/protocol/ports/trainer.js'
import { type CodecChoice, type CodecName, codecs, codecsOf } from '../../../src/protocol/vectors/codec.js'
import { norm } from '../../../src/protocol/vectors/vector.js'
import { withFolder } from '../store/folders.js'
import { withQuickDisk } from '../store/logs.js'
import { assignment, from, restarted, resultOf, roundsOf, roundsWith, theta } from './worker-rounds.js'

describe('Compressed rounds', () => {
  const length = 6
  const settings: CodecChoice = { codec: 'auto', density: 0.5 }
  const codings = codecsOf(settings)
  const vectorOf = (values: readonly number[]) => Float32Array.from(values, (value) => value / 64)
  const values = fc.array(fc.integer({ min: -999, max: 999 }), { minLength: length, maxLength: length })
  /** A round, a verdict on one of the open ones, or a restart of the process. */
  const action = fc.oneof(
    fc.record({ kind: fc.constant('round' as const), g: values, codec: fc.constantFrom(...codings.keys()) }),
    fc.record({
      kind: fc.constant('verdict' as const),
      which: fc.nat(3),
      outcome: fc.constantFrom('apply', 'refuse', 'expire', null),
    }),
    fc.constant({ kind: 'restart' as const }),
  )

  /** A worker with a real record, which may crash and restart between any two rounds or verdicts. */
  async function worker(folder: string, newVector?: WorkerFiles['newVector']) {
    const saved: FinishedRound<Vector>[] = []
    let next: readonly number[] = []
    /** Verdicts still being written to disk. */
    const settling = new Map<AssignmentId, () => void>()
    const settled: Promise<void>[] = []
    const records: WorkerRecords = {
      save: async (round) => {
        await saveWorkerRecord(folder, round)
        saved.push(round)
      },
      settle: async (id, outcome) => {
        await settleContribution(folder, id, outcome)
        settling.get(id)?.()
      },
    }
    const train = async (): Promise<RoundResult> => ({
      ...resultOf([]),
      gradient: vectorOf(next),
      inner: { m: new Float32Array(length), v: new Float32Array(length), updates: 1 },
    })
    const start = () => restarted(folder, train, { records, run: { compression: settings }, newVector })
    let life = await start()
    let made = 0
    return {
      saved,
      restart: async () => {
        await Promise.all(settled)
        life = await start()
      },
      verdict: (id: AssignmentId, outcome: Verdict['kind'] | null) => {
        settled.push(new Promise((resolve) => settling.set(id, resolve)))
        life.rounds.forget(id, outcome)
      },
      round: async (g: readonly number[], codec: CodecName) => {
        next = g
        made += 1
        life.rounds.train(
          { ...assignment, id: assignmentId(made) },
          from(new Float32Array(length)),
          [],
          codec,
        )
        return (await life.events.next('trained', life.told++)).manifest.assignment
      },
    }
  }

  for (const where of ['memory', 'a file'])
    it(`eventually send the compression error of applied rounds, for any order of verdicts and restarts, with the residual in ${where}`, () =>
      withQuickDisk(() =>
        fc.assert(
          fc.property(fc.array(action, { maxLength: 14 }), (actions) =>
            withFolder(async (folder) => {
              const files = new WorkerFiles(peerPaths(folder, 'anser'), where === 'a file')
              const one = await worker(folder, files.newVector)
              const truth = new Map<AssignmentId, Float32Array>()
              const open: AssignmentId[] = []
              for (const act of actions) {
                if (act.kind === 'restart') await one.restart()
                else if (act.kind === 'round') {
                  const id = await one.round(act.g, act.codec)
                  truth.set(id, vectorOf(act.g))
                  open.push(id)
                } else {
                  const [id] = open.splice(act.which, 1)
                  if (id === undefined) continue
                  one.verdict(id, act.outcome)
                  if (act.outcome !== 'apply') truth.delete(id)
                }
              }
              // A final lossless round sends the whole remaining residual.
              const last = await one.round(new Array<number>(length).fill(0), 'fp32')
              await files.close()
              const counted = one.saved.filter(({ contribution: { manifest } }) => {
                return manifest.assignment === last || truth.has(manifest.assignment)
              })
              for (let i = 0; i < length; i++) {
                const expected = [...truth.values()].reduce((sum, g) => sum + g[i], 0)
                const sent = counted.reduce((sum, { contribution: { manifest, payload } }) => {
                  const codec = codings.get(manifest.codec) ?? assert.fail()
                  return sum + codec.decode(payload, length)[i]
                }, 0)
                assert.ok(Math.abs(sent - expected) < 1e-2, `${sent} was sent of ${expected}`)
              }
            }),
          ),
          { numRuns: 40 },
        ),
      ))

  it('save the residual before and after with the payload, and report the norm of the decoded values', () =>
    withFolder(async (folder) => {
      const one = await worker(folder)
      await one.round([64, 5, -3, 0, 1, 2], 'int4')
      await one.round([64, 5, -3, 0, 1, 2], 'int4')
      const [first, second] = one.saved
      assert.deepEqual(second.residual?.before, first.residual?.after)
      const { manifest, payload } = second.contribution
      assert.equal(manifest.bytes, codecs.int4.encodedBytes(length))
      assert.equal(manifest.norm, norm(codecs.int4.decode(payload, length)))
    }))

  it("continue from the worker's exact parameters, not from its decoded contribution", async () => {
    const starts: Float32Array[] = []
    const g = [1, 0.3]
    const train = async ({ theta: start }: Round) => {
      starts.push(inMemory(start))
      return resultOf(g)
    }
    const { rounds, events } = roundsWith(train, { run: { compression: settings } })
    rounds.train(assignment, from(theta), [], 'int4')
    const { manifest } = await events.next('trained')
    rounds.train({ ...assignment, id: assignmentId(8) }, from(theta), [manifest.assignment], 'int4')
    await events.next('trained', 1)
    for (const [i, value] of starts[1].entries()) assert.ok(Math.abs(value - (theta[i] - g[i])) < 1e-6)
  })

  it("undo a refused round's change to the residual, even if the next round is already waiting to be encoded", async () => {
    let open = () => {}
    const gate = new Promise<void>((resolve) => (open = resolve))
    const records: WorkerRecords = {
      save: async () => {},
      settle: (id) => (id === assignmentId(1) ? gate : Promise.resolve()),
    }
    const [befores, afters]: Float32Array[][] = [[], []]
    const watched = async (uncoded: EncodeRequest) => {
      befores.push(await copyOf(uncoded.residual ?? new Float32Array(2)))
      const coded = await encodeGradient(uncoded, realWorld)
      afters.push(await copyOf(coded.residual ?? assert.fail('nothing was lost')))
      return coded
    }
    const { rounds, events } = roundsWith(async () => resultOf([1 + befores.length / 8, 0.3]), {
      records,
      run: { compression: settings },
      encode: watched,
    })
    const train = (id: number) =>
      rounds.train({ ...assignment, id: assignmentId(id) }, from(theta), [], 'int4')
    for (const id of [1, 2]) {
      train(id)
      await events.next('trained', id - 1)
    }
    rounds.forget(assignmentId(1), 'apply')
    train(3)
    await new Promise(setImmediate)
    rounds.forget(assignmentId(2), 'refuse')
    open()
    await events.next('trained', 2)
    train(4)
    await events.next('trained', 3)
    const expected = afters[2].map((value, i) => value - (afters[1][i] - afters[0][i]))
    for (const [i, value] of befores[3].entries()) assert.ok(Math.abs(value - expected[i]) < 1e-6)
  })

  it('leave the residual unchanged if a round is aborted while it is being saved', async () => {
    const settled: unknown[] = []
    let tell = () => {}
    const wasSettled = new Promise<void>((resolve) => (tell = resolve))
    const befores: (Vector | null)[] = []
    const records: WorkerRecords = {
      save: async () => {
        if (befores.length === 1) rounds.abort()
      },
      settle: async (...verdict) => {
        settled.push(verdict)
        tell()
      },
    }
    const trainer = {
      train: async () => resultOf([1, 0.3]),
      abort: () => {},
    } as unknown as Trainer
    const watched = (uncoded: EncodeRequest) => {
      befores.push(uncoded.residual)
      return encodeGradient(uncoded, realWorld)
    }
    const { rounds, events } = roundsOf(trainer, { records, run: { compression: settings }, encode: watched })
    rounds.train(assignment, from(theta), [], 'int4')
    await wasSettled
    rounds.train({ ...assignment, id: assignmentId(8) }, from(theta), [], 'int4')
    const { manifest } = await events.next('trained')
    assert.equal(manifest.assignment, assignmentId(8))
    assert.deepEqual(settled, [[assignment.id, 'expire']])
    assert.deepEqual(befores, [null, null])
  })
})
