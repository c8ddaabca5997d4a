// Jobs on vectors in another thread.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { sliceValues } from '../../../src/base/slices.js'
import { copyInto, copyOf } from '../../../src/base/vectors.js'
import { noise } from '../../../src/lab/experiments/virtual/noise.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { encodeGradient } from '../../../src/peer/runtime/coding.js'
import { computeAll } from '../../../src/peer/runtime/jobs.js'
import { vectorThread } from '../../../src/peer/state/vector-thread.js'
import { VectorFiles } from '../../../src/peer/store/vector-files.js'
import { openFiles, withFolder } from '../store/folders.js'

describe('A job on vectors in files', () => {
  const length = 2 * sliceValues + 77
  const values = noise(1, length)
  /** Its own thread must not do the work, which would yield between slices. */
  const world = {
    vectorThread: vectorThread('vectors'),
    yieldToEventLoop: async () => assert.fail('it runs here'),
  }
  const withFiles = (use: (files: VectorFiles, folder: string) => Promise<void>) =>
    withFolder(async (folder) => {
      const files = await VectorFiles.create(join(folder, 'vectors'), length)
      await copyInto(files.vector(0), values)
      await use(files, folder).finally(() => files.close())
    })

  it('gives the same payload and residual in the vector thread as on arrays', () =>
    withFiles(async (files) => {
      const format = { residual: null, codec: 'int2', density: 1 } as const
      const here = await encodeGradient({ ...format, gradient: values }, realWorld)
      const there = await encodeGradient(
        { ...format, gradient: files.vector(0), into: files.vector(1) },
        world,
      )
      assert.deepEqual({ ...there, residual: await copyOf(files.vector(1)) }, here)
    }))

  it('reports its error, and the next one runs', () =>
    withFiles(async (files) => {
      const gradient = files.vector(0)
      const encode = () => encodeGradient({ gradient, residual: null, codec: 'fp32', density: 1 }, world)
      gradient.set(Float32Array.of(Number.NaN), length - 1)
      await assert.rejects(encode(), new RegExp(`NaN at parameter ${length - 1}`))
      gradient.set(Float32Array.of(1), length - 1)
      assert.equal((await encode()).payload.length, 4 * length)
    }))

  it('keeps the files open until it ends, so that it writes to no other file', () =>
    withFiles(async (files, folder) => {
      const open = () => openFiles().filter((path) => path.startsWith(folder)).length
      const job = computeAll(world, 'y = 2 * x', { x: files.vector(0) }, { y: files.vector(1) })
      files.close()
      assert.equal(open(), 2)
      await job
      assert.equal(open(), 0)
    }))
})
