// Installs the libraries of optional engines, so that the conformance suite includes them.
import { missingTensorflow } from './native-tensorflow.js'
import { missingTorch } from './torch-python.js'

/** Why each library is missing; null if it is installed. */
const missing = { torch: missingTorch, tensorflow: missingTensorflow }

if (missing.torch === null || missing.tensorflow === null)
  await import('../../training/engine/conformance.test.js')
for (const [engine, reason] of Object.entries(missing))
  if (reason !== null) console.log(`    skipped, no ${engine} here: ${reason}`)
