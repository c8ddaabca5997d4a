// Every kernel that the tracer supports gives the same results compiled as on TensorFlow.js's cpu backend.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { lowerForCuda, lowerForWebgpu } from '../../../../src/training/engine/onnx/lower-gpu.js'
import { arrays } from '../../../../src/training/engine/trace/arrays.js'
import { composed } from '../../../../src/training/engine/trace/composed/composed.js'
import { convolutions } from '../../../../src/training/engine/trace/convolutions.js'
import { elementwise } from '../../../../src/training/engine/trace/elementwise.js'
import { fused } from '../../../../src/training/engine/trace/fused.js'
import { products } from '../../../../src/training/engine/trace/products.js'
import { arrayCases } from './array-cases.js'
import { elementwiseCases } from './elementwise-cases.js'
import { feeds } from './kernel-inputs.js'
import { productCases } from './product-cases.js'
import {
  assertEqualResults,
  compiled,
  forCpu,
  numbered,
  onCpu,
  type Program,
  plainly,
  tensorsOf,
} from './programs.js'

const cases = { ...elementwiseCases, ...arrayCases, ...productCases }

describe('A compiled kernel', () => {
  for (const [kernel, work] of Object.entries(cases)) {
    it(`${kernel} matches the cpu backend, both as recorded and as lowered for each provider`, async () => {
      const program: Program = (tensors) => numbered(work(tensors))
      const expected = await onCpu(feeds, program)
      // Graphs for GPUs also consist of ONNX operators, which the CPU can execute.
      for (const lower of [plainly, forCpu, lowerForWebgpu, lowerForCuda]) {
        assertEqualResults(await compiled(feeds, program, lower), expected)
      }
    })
  }

  it('always has a test case, which really uses that kernel', async () => {
    const all = { ...elementwise, ...arrays, ...products, ...convolutions, ...fused, ...composed }
    assert.deepEqual(Object.keys(cases).sort(), Object.keys(all).sort())
    for (const [kernel, work] of Object.entries(cases)) {
      if (kernel in fused) continue
      const { kernelNames } = await tf.profile(() => tf.tidy(() => work(tensorsOf(feeds))))
      assert.ok(kernelNames.includes(kernel), kernel)
    }
  })
})
