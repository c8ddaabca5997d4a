// Gives every built-in engine the tests that all engines have to pass. Those that users install are in e2e/reference.
import { engineNames } from '../../../src/training/engine/names.js'
import { describeEngine } from './conformance.js'

for (const name of engineNames)
  if (name !== 'auto' && !['cpu', 'torch', 'tensorflow'].includes(name))
    await describeEngine(name, name === 'onnx-cuda' || name === 'onnx-webgpu')
