// What the worker of a large model stores: every contribution, but the optimizer's state only now and then.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { assignmentId } from '../../../src/base/ids.js'
import { copyOf, type Vector } from '../../../src/base/vectors.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import { innerEveryMs, WorkerFiles } from '../../../src/peer/store/worker-files.js'
import type { Manifest } from '../../../src/protocol/core/messages.js'
import type { FinishedRound } from '../../../src/protocol/inner/worker-record.js'
import type { InnerState } from '../../../src/protocol/ports/trainer.js'
import { contributionOf } from '../fakes.js'
import { flipBit, withFolder } from './folders.js'

const innerAfter = (updates: number): InnerState => ({
  m: Float32Array.of(updates, 1),
  v: Float32Array.of(2, updates),
  updates,
})

const roundOf = (index: number, format: Partial<Manifest> = {}): FinishedRound => {
  const { manifest, payload } = contributionOf([index, 4], { assignment: assignmentId(index) })
  return {
    contribution: { manifest: { ...manifest, ...format }, payload },
    inner: innerAfter(index),
    residual: { before: Float32Array.of(index, 0), after: Float32Array.of(0, index) },
    thetaEnd: null,
  }
}

const filesIn = (folder: string, now = () => 0, isLarge = true) =>
  new WorkerFiles(peerPaths(folder, 'anser'), isLarge, now)

/** What a worker finds when it starts again. */
async function found(folder: string) {
  let inner: InnerState | null = null
  const restore = async ({ m, v, updates }: InnerState<Vector>) => {
    inner = { m: await copyOf(m), v: await copyOf(v), updates }
  }
  const record = await filesIn(folder).restore({ restore })
  return {
    inner,
    residual: record?.residual,
    open: record?.contributions.map(({ manifest, payload }) => ({ manifest, payload })),
  }
}

describe('The files of a worker with a large model', () => {
  it('are complete once they are closed, and do not change afterwards', () =>
    withFolder(async (folder) => {
      const files = filesIn(folder)
      const saved = files.save(roundOf(1)).then(() => 'saved')
      await files.close()
      assert.equal(await Promise.race([saved, setImmediate('still writing')]), 'saved')
      await assert.rejects(files.save(roundOf(2)), /has stopped/)
      await assert.rejects(files.settle(assignmentId(1), 'expire'), /has stopped/)
      await assert.rejects(files.newVector(2), /has stopped/)
      assert.deepEqual((await found(folder)).open, [roundOf(1).contribution])
    }))

  it('have every contribution without a verdict after a crash, and the inner state from time to time', () =>
    withFolder(async (folder) => {
      let nowMs = 0
      const files = filesIn(folder, () => nowMs)
      await files.save(roundOf(1))
      assert.deepEqual(await found(folder), { inner: null, residual: null, open: [roundOf(1).contribution] })
      nowMs = innerEveryMs
      await files.save(roundOf(2))
      await files.settle(assignmentId(2), 'apply')
      nowMs += innerEveryMs - 1
      await files.save(roundOf(3))
      const open = [roundOf(1).contribution, roundOf(3).contribution]
      assert.deepEqual(await found(folder), { inner: innerAfter(2), residual: null, open })
    }))

  it('have the latest inner state after a stop, and notice if it is damaged', () =>
    withFolder(async (folder) => {
      const files = filesIn(folder)
      await files.save(roundOf(1))
      await files.finish({ abort: () => {}, inner: async () => innerAfter(7) })
      assert.deepEqual((await found(folder)).inner, innerAfter(7))
      const path = join(peerPaths(folder, 'anser').worker, 'optimizer.safetensors')
      await flipBit(path, 1)
      await assert.rejects(found(folder), /optimizer.safetensors is damaged/)
    }))

  for (const format of [{ codec: 'topk' }, { fragment: 0 }] as const)
    it(`have the residual with ${JSON.stringify(format)}, where it is progress, but never that of an earlier round`, () =>
      withFolder(async (folder) => {
        const files = filesIn(folder)
        await files.save(roundOf(1, format))
        assert.deepEqual((await found(folder)).residual, Float32Array.of(0, 1))
        await files.save(roundOf(2))
        assert.equal((await found(folder)).residual, null)
      }))

  it('may be from a skein that stored everything with every round', () =>
    withFolder(async (folder) => {
      await filesIn(folder, undefined, false).save(roundOf(5))
      const open = [roundOf(5).contribution]
      assert.deepEqual(await found(folder), { inner: innerAfter(5), residual: Float32Array.of(0, 5), open })
    }))
})
