// Prints the processor time of a step on `onnx-cpu` with AdamW and with Muon, beside what `stepCost` predicts.

import { median } from '../../../src/base/statistics.js'
import { stepCost } from '../../../src/protocol/inner/muon-work.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { syntheticTokens } from '../../../src/training/engine/checks/self-check.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { openEngine } from '../../../src/training/engine/open-engine.js'
import { modelOf } from '../../../src/training/model/models.js'

const STEPS = 41

const sizes = [
  [{ kind: 'llama', preset: 'nano', width: 64, context: 64 }, 8],
  [{ kind: 'llama', preset: 'mini' }, 2],
  [{ kind: 'llama', preset: 'mini' }, 8],
  [{ kind: 'llama', preset: 'mini' }, 32],
  [{ kind: 'llama', preset: 'micro' }, 8],
  [{ kind: 'llama', preset: 'micro', width: 256, hidden: 688, layers: 2 }, 8],
  [{ kind: 'gpt', preset: 'mini' }, 8],
] as const

for (const [size, batch] of sizes) {
  const choice = modelSchema.parse(size)
  const model = modelOf(choice, { vocabulary: 256 })
  const [theta, tokens] = [model.initial(1), syntheticTokens(model, batch)]
  const contestants = []
  for (const method of ['adamw', 'muon']) {
    const work = { model, options: innerSchema.parse({ method }), batch }
    const engine = await openEngine({ engine: 'onnx-cpu', device: null, threads: 1 }, work)
    contestants.push({ session: engine.train(theta, freshInner(theta.length)), ms: [] as number[] })
  }
  // They take turns, so that other work on the machine slows both alike.
  for (let step = 0; step < STEPS; step++)
    for (const { session, ms } of contestants) {
      const before = process.cpuUsage()
      await session.step(tokens, 1e-4)
      const { user, system } = process.cpuUsage(before)
      ms.push((user + system) / 1000)
    }
  const [adamw, muon] = contestants.map(({ ms }) => median(ms))
  const predicted = stepCost({ model: choice, inner: innerSchema.parse({ method: 'muon', batch }) })
  console.log(
    `${JSON.stringify(size)}, ${theta.length} parameters, ${batch} rows: AdamW ${adamw.toFixed(1)} ms, Muon ${muon.toFixed(1)} ms,`,
    `${(muon / adamw).toFixed(2)} times, predicted ${predicted.toFixed(2)}`,
  )
}
