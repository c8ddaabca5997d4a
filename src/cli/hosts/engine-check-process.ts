// Checks a host's engine in a process of its own, which may crash on an old processor, and frees the GPU when it ends.

import '../../base/node/no-debugger.js'
import { checkEngine, type EngineRequest } from './engine-check.js'

process.on('disconnect', () => process.exit())
process.once('message', async (request: EngineRequest) =>
  process.send?.(await checkEngine(request), undefined, undefined, () => process.exit()),
)
