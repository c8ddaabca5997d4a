// Tries everything that a run asks of an engine, and compares the results with known ones and with the CPU's.

import { packedRow } from '../../../protocol/inner/packed-row.js'
import { meeting } from '../../../protocol/ports/group.js'
import type { Adapted } from '../../../protocol/ports/trainer.js'
import { adapted } from '../../model/adapters/adapted.js'
import { gpt } from '../../model/gpt.js'
import { llama } from '../../model/llama.js'
import { resolveLlama } from '../../model/llama-sizes.js'
import type { DecoderModel, Model } from '../../model/model.js'
import { freshInner } from '../engine.js'
import { LANES, Lanes, type Prediction } from '../generation/lanes.js'
import { freeGpuMemory } from '../gpus.js'
import { registerGradients } from '../gradients.js'
import { footprintsOf } from '../memory/footprints.js'
import { planMemory } from '../memory/memory-plan.js'
import { type EngineChoice, type LoadEngine, loaders } from '../open-engine.js'
import { type MakeEngine, selfCheck, syntheticTokens } from './self-check.js'
import { stepTime } from './trial.js'

export interface EngineTrial {
  /** What it says about itself, such as its device. */
  readonly description: string
  readonly isOnCpu: boolean
  /** `failure` is null for those that it passed. */
  readonly checks: readonly { readonly what: string; readonly failure: string | null }[]
  /** Bytes of the GPU for a step with adapters; `used` is null if the GPU does not report it. */
  readonly memory: { readonly planned: number; readonly used: number | null } | null
  /** Of a training step, here and with `onnx-cpu`; null if it failed. */
  readonly stepMs: readonly [own: number, cpu: number] | null
}

const options = { weightDecay: 0.1, beta1: 0.9, beta2: 0.95, epsilon: 1e-8, clip: 1 }
const ROWS = 8
const GROUP_SECONDS = 60

/** Largest distance from the CPU's vector, relative to its length. A GPU may multiply in TF32, with 10 bits. */
const tolerances = { exact: 5e-3, bf16: 5e-2 }

/** Wide enough for the kernels that a GPU has for large matrices, with grouped keys. */
export const trialSizes = { width: 512, heads: 8, keyHeads: 2, hidden: 1_408, layers: 2, context: 256 }

export const trialModel = (sizes = trialSizes): DecoderModel =>
  llama(resolveLlama({ preset: 'nano', ...sizes }, 4_096))

/**
 * @param base the frozen weights of `model`
 * @throws UserError if the engine cannot be loaded
 */
export async function tryEngine(
  load: LoadEngine,
  choice: EngineChoice,
  model: DecoderModel,
  base: Adapted,
): Promise<EngineTrial> {
  registerGradients()
  const make = await load(choice)
  try {
    const cpu = await loaders['onnx-cpu'](choice)
    const [theta, tokens] = [model.initial(1), syntheticTokens(model, ROWS)]
    const withAdapters = choice.engine === 'tensorflow' ? null : adapted(model, base)
    const gradient = async (maker: MakeEngine, microBatch?: number, of: Model = model, batch = tokens) => {
      // Unlike the initial adapters, these values give both factors a gradient.
      const start = theta.slice(0, of.layout.size)
      const session = (await maker(of, options, microBatch)).train(start, freshInner(start.length))
      return session
        .gradient(batch)
        .then((made) => made.gradient.slice())
        .finally(() => session.dispose())
    }
    let memory: EngineTrial['memory'] = null
    const logits = async (maker: MakeEngine) => {
      const session = (await maker(model, options)).infer(theta)
      return session
        .nextLogits([...tokens.subarray(0, 9)])
        .then((made) => made.slice())
        .finally(() => session.dispose())
    }
    const tolerance = tolerances[make.rounding === undefined ? 'exact' : 'bf16']
    const expected = await gradient(cpu)
    const { group } = await make(model, options)
    const trials: Record<string, () => Promise<void>> = {
      // First, as engines keep the memory of their earlier work.
      ...(withAdapters && {
        adapters: async () => {
          memory = await memoryOfStep(make, withAdapters, choice)
          compare(
            await gradient(make, undefined, withAdapters),
            await gradient(cpu, undefined, withAdapters),
            tolerance,
          )
        },
        'writing for replay': async () => {
          const [own, known] = [await readLanes(make, withAdapters), await readLanes(cpu, withAdapters)]
          compare(own.logits, known.logits, tolerance)
          compare(own.means, known.means, tolerance)
        },
        'the gradient of replay': async () => {
          const [packed, row] = replayBatch(model, base, tokens, theta)
          compare(
            await gradient(make, undefined, packed, row),
            await gradient(cpu, undefined, packed, row),
            tolerance,
          )
        },
      }),
      'a Llama': () => selfCheck(choice.engine, make, 'llama'),
      'a GPT': () => selfCheck(choice.engine, make, 'gpt'),
      Muon: () => selfCheck(choice.engine, make, 'llama', 'muon'),
      conversations: () => selfCheck(choice.engine, make, 'llama', 'adamw', true),
      'a large gradient': async () => compare(await gradient(make), expected, tolerance),
      'micro-batches': async () => compare(await gradient(make, 3), expected, tolerance),
      ...(group && { [`a team's group with ${group.backend}`]: () => tryGroup(make, model, tokens) }),
      writing: async () => compare(await logits(make), await logits(cpu), tolerance),
    }
    const checks: EngineTrial['checks'][number][] = []
    for (const [what, run] of Object.entries(trials))
      checks.push({
        what,
        failure: await run().then(
          () => null,
          (error: Error) => error.message,
        ),
      })
    const time = (maker: MakeEngine) => stepTime(maker, model, options, ROWS, Number.POSITIVE_INFINITY)
    const isSound = checks.every(({ failure }) => failure === null)
    return {
      description: isSound ? (await make(model, options)).reason : '',
      isOnCpu: make.isOnCpu === true,
      checks,
      memory,
      stepMs: isSound ? [await time(make), await time(cpu)] : null,
    }
  } finally {
    await make.release?.()
    make.discard?.()
  }
}

/** Forms a group of this machine's ranks twice, as a team does after a failure. A step in it has to match one without. */
async function tryGroup(make: MakeEngine, model: Model, tokens: Int32Array): Promise<void> {
  const engine = await make(model, options)
  const session = engine.train(model.initial(1), freshInner(model.layout.size))
  try {
    const alone = await session.gradient(tokens)
    for (let attempt = 0; attempt < 2; attempt++) {
      const plan = { ranks: [engine.group!.ranks], place: 0, address: '127.0.0.1', seconds: GROUP_SECONDS }
      const { failure } = await meeting(engine.meet!, plan, () => ({}))
      if (failure !== null) throw new Error(failure)
      const sum = await session.share!(tokens, { seconds: GROUP_SECONDS, isLast: false })
      if ('failure' in sum) throw new Error(sum.failure)
      const ratios = [sum.members[0].loss / alone.loss, sum.norm / alone.norm]
      if (!ratios.every((ratio) => Math.abs(ratio - 1) <= tolerances.exact))
        throw new Error(
          `its loss and norm are ${ratios.map((one) => one.toPrecision(3)).join(' and ')} times those without`,
        )
    }
  } finally {
    session.dispose()
  }
}

/** What the base predicts in each lane, after a shared start and two tokens of the lane's own. */
async function readLanes(make: MakeEngine, model: Model): Promise<Prediction> {
  const tokens = Array.from({ length: LANES }, (_, lane) => lane)
  return Lanes.with(await make(model, options), [1, 2, 3], 2, async (lanes) => {
    await lanes.read(tokens, 0)
    const predictions = await lanes.read(tokens.toReversed(), 1)
    const joined = (key: keyof Prediction) => Float32Array.from(predictions.flatMap((one) => [...one[key]]))
    return { logits: joined('logits'), means: joined('means') }
  })
}

/**
 * The model for rows with replay, and a row of which half is replayed.
 *
 * @param values stand in for the base's mean embeddings
 */
function replayBatch(
  { decoder }: DecoderModel,
  base: Adapted,
  tokens: Int32Array,
  values: Float32Array,
): readonly [Model, Int32Array] {
  const { context, width } = decoder.config
  const half = Math.floor(context / 2)
  const size = { slots: context, targets: half, replay: { targets: half, width } }
  const whole = decoder.kind === 'gpt' ? gpt(decoder.config, size) : llama(decoder.config, size)
  const replayed = { tokens: tokens.slice(half, 2 * half + 1), means: values.subarray(0, half * width) }
  return [adapted(whole, base), packedRow([tokens.subarray(0, half + 1)], size, [replayed], 1)]
}

async function memoryOfStep(
  make: MakeEngine,
  model: Model,
  choice: EngineChoice,
): Promise<EngineTrial['memory']> {
  const device = make.device ?? choice.device
  const before = freeGpuMemory(device)
  const engine = await make(model, options)
  const [footprint] = (await engine.footprints?.()) ?? footprintsOf(engine.name, { model, options })
  const { total: planned } = await planMemory(footprint, ROWS, ROWS)
  const session = engine.train(model.initial(1), freshInner(model.layout.size))
  try {
    await session.step(syntheticTokens(model, ROWS), 0)
    if (engine.peakBytes !== undefined) return { planned, used: await engine.peakBytes() }
    const after = freeGpuMemory(device)
    return { planned, used: before === null || after === null ? null : before - after }
  } finally {
    session.dispose()
  }
}

function compare(values: Float32Array, expected: Float32Array, tolerance: number): void {
  let [apart, whole] = [0, 0]
  for (const [i, value] of expected.entries()) {
    apart += (values[i] - value) ** 2
    whole += value ** 2
  }
  const distance = Math.sqrt(apart / whole)
  if (!(distance <= tolerance))
    throw new Error(`it differs from the CPU's by ${distance.toPrecision(2)}, more than ${tolerance}`)
}
