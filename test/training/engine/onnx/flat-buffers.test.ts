// Flat buffers and their kernels: the positions of tensors, and access to every address.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { LANES } from '../../../../src/base/assembler.js'
import { UserError } from '../../../../src/base/user-error.js'
import { layOut } from '../../../../src/protocol/vectors/layout.js'
import { FlatBuffers } from '../../../../src/training/engine/onnx/flat-buffers.js'
import { type FlatKernels, flatKernels } from '../../../../src/training/engine/onnx/flat-kernels.js'
import { made } from '../../model/backend.js'

/** A layout in which neither the decayed part nor the rest fills whole SIMD vectors. */
const layout = layOut([
  { name: 'bias', shape: [5], decayed: false },
  { name: 'weight', shape: [3, 3], decayed: true },
  { name: 'gain', shape: [2], decayed: false },
])

describe('Flat buffers', () => {
  const open = async (count: number, maxBytes?: number) => new FlatBuffers(layout, count, [], maxBytes)

  it('return what was written to each of them, and have each tensor in its place', async () => {
    const buffers = await open(3)
    const written = [1, 2, 3].map((seed) => made(layout.size, seed))
    for (const [buffer, values] of written.entries()) buffers.write(buffer, values)
    for (const [buffer, values] of written.entries()) {
      assert.deepEqual(buffers.read(buffer), values)
      for (const tensor of layout.tensors) {
        const { offset, size } = tensor
        assert.deepEqual(buffers.view(buffer, tensor).slice(), values.slice(offset, offset + size))
      }
    }
  })

  it('have zeros between the decayed part and the rest, so that no SIMD vector contains both', async () => {
    const buffers = await open(1)
    buffers.write(0, new Float32Array(layout.size).fill(2))
    const { sections, parts } = buffers
    assert.equal(sections[1].pointers[0], 48)
    assert.equal(parts[0].length, 20)
    const squares = sections.map(({ kernels, pointers, length }) => kernels.squares(pointers[0], length))
    assert.deepEqual(squares, [4 * 9, 4 * 7])
  })

  it('are divided between tensors if one memory is too small, and can be written and read across the border', async () => {
    const buffers = await open(2, 2 * 14 * 4)
    assert.deepEqual(
      buffers.parts.map(({ length }) => length),
      [12 + 8, 4],
    )
    const expected = new Float32Array(layout.size)
    const ranges = fc
      .uniqueArray(fc.nat(layout.size), { minLength: 2, maxLength: 2 })
      .map((two) => two.sort((a, b) => a - b))
    const law = fc.property(ranges, ranges, fc.nat(), ([from, to], read, seed) => {
      expected.set(made(to - from, seed), from)
      buffers.write(1, expected.slice(from, to), from)
      assert.deepEqual(buffers.read(1, ...read), expected.subarray(...read))
    })
    await fc.assert(law)
    assert.deepEqual(buffers.read(0), new Float32Array(layout.size))
  })

  it('hold more than 4 GiB, but no single tensor that needs as much', async () => {
    const weight = (name: string) => ({ name, shape: [2 ** 14, 2 ** 13], decayed: true })
    const large = layOut(['a', 'b', 'c'].map(weight))
    const buffers = new FlatBuffers(large, 5)
    buffers.write(4, Float32Array.of(7), large.size - 1)
    assert.equal(buffers.view(4, large.tensors[2]).at(-1), 7)
    assert.throws(
      () => new FlatBuffers(large, 8),
      (error: unknown) => error instanceof UserError && /but a has 134217728$/.test(error.message),
    )
  })
})

describe('A kernel over flat buffers', () => {
  const COUNT = 3 * LANES
  const BYTES = COUNT * Float32Array.BYTES_PER_ELEMENT
  /** The whole 32-bit address space. Pages that are not used take no memory. */
  const PAGES = 65536
  let memory: WebAssembly.Memory
  let kernels: FlatKernels
  before(async () => {
    memory = new WebAssembly.Memory({ initial: PAGES, maximum: PAGES })
    kernels = flatKernels(memory)
  })

  /** Results of the kernels for four consecutive buffers that start at the given byte. */
  function resultsAt(start: number) {
    const { squares, lerp, adamw } = kernels
    const pointers = [0, 1, 2, 3].map((buffer) => start + buffer * BYTES)
    const views = pointers.map((pointer) => new Float32Array(memory.buffer, pointer, COUNT))
    for (const [seed, view] of views.entries()) view.set(made(COUNT, seed).map(Math.abs))
    const [theta, m, v, gradient] = pointers
    lerp(gradient, theta, COUNT, 0.25)
    adamw(theta, m, v, gradient, COUNT, 0.5, 0.9, 0.95, 20, 1e-8, 0.1, 0.99)
    return { values: views.map((view) => view.slice()), squares: squares(gradient, COUNT) }
  }

  it('gives the same result at any address, beyond 2 GiB and up to the last byte', async () => {
    const expected = resultsAt(0)
    assert.ok(expected.squares > 0)
    const last = PAGES * 65536 - 4 * BYTES
    const places = fc.oneof(
      fc.integer({ min: 0, max: last / 16 }).map((vector) => vector * 16),
      // Buffers that cross the 2 GiB boundary, and the last ones.
      fc.integer({ min: 0, max: (4 * BYTES) / 16 }).map((vector) => 2 ** 31 - vector * 16),
      fc.constant(last),
    )
    const law = fc.property(places, (start) => assert.deepEqual(resultsAt(start), expected))
    await fc.assert(law, { numRuns: 30 })
  })
})
