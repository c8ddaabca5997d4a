// Runs one engine in a separate process. It takes training steps like a peer, and times them.
import '../../../base/node/no-debugger.js'
import { readFileSync } from 'node:fs'
import { UserError } from '../../../base/user-error.js'
import { innerSchema } from '../../../protocol/swarmfile/inner-schema.js'
import { syntheticTokens } from '../../../training/engine/checks/self-check.js'
import { type Engine, isFiniteStep, type TrainingSession } from '../../../training/engine/engine.js'
import { openPlanned } from '../../../training/engine/open-engine.js'
import type { Model } from '../../../training/model/model.js'
import { serve } from '../serve.js'
import { modelOfSize } from './size-model.js'
import type { Size } from './sizes.js'

const LEARNING_RATE = 3e-4

await serve(async () => {
  const { size, ...choice }: { size: Size } & Parameters<typeof openPlanned>[0] = JSON.parse(process.argv[2])
  const { batch } = size
  // The same family as in torch-step.py.
  const model = modelOfSize({ ...size, model: { ...size.model, family: 'gpt2' } })
  const engine = await openPlanned(choice, { model, options: innerSchema.parse({}), batch, int8: true })
  // After a warning, such as that it has given up int8, the engine is no longer the one that the row names.
  engine.listen?.((warning) => {
    throw new UserError('engine', warning, 'measure another size, and report this problem')
  })
  let session: TrainingSession | null = null
  return {
    ready: { engine: engine.name, reason: engine.reason, threads: engine.threads },
    handlers: {
      steps: async ({ count }) => {
        if (session === null) {
          session = newSession(engine, model)
          const warning = await session.compile?.(syntheticTokens(model, batch))
          if (warning)
            throw new UserError('engine', warning, 'set SKEIN_TORCH_COMPILE=0 to measure it without')
          // The session has its own copies, so the originals must not count as memory of the engine.
          globalThis.gc?.()
        }
        const ms: number[] = []
        for (let step = 0; step < count; step++) ms.push(await timedStep(session, model, batch))
        return { ms }
      },
      // PyTorch runs in another process, whose memory is unknown here.
      memory: async () => ({ peakBytes: engine.name === 'torch' ? null : peakResidentBytes() }),
    },
  }
})

function newSession(engine: Engine, model: Model): TrainingSession {
  const theta = model.initial(0)
  const zeros = () => new Float32Array(theta.length)
  return engine.train(theta, { m: zeros(), v: zeros(), updates: 0 })
}

async function timedStep(session: TrainingSession, model: Model, batch: number): Promise<number> {
  const length = batch * model.rowLength
  const tokens = Int32Array.from({ length }, () => Math.floor(Math.random() * model.vocabulary))
  const start = performance.now()
  const metrics = await session.step(tokens, LEARNING_RATE)
  const ms = performance.now() - start
  if (isFiniteStep(metrics)) return ms
  throw new UserError(
    'engine',
    `a step gave loss ${metrics.loss} and gradient norm ${metrics.norm}`,
    'measure a different engine, and report this problem',
  )
}

/** getrusage also reports a peak, but a process inherits that of its parent. */
function peakResidentBytes(): number {
  if (process.platform !== 'linux') return process.resourceUsage().maxRSS * 1024
  const kilobytes = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]
  return Number(kilobytes) * 1024
}
