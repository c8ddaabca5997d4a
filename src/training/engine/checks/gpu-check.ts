// Tries everything that a run asks of an engine, and compares the results with known ones and with the CPU's.
import { llama } from '../../model/llama.js'
import { resolveLlama } from '../../model/llama-sizes.js'
import { registerGradients } from '../gradients.js'
import { type EngineChoice, type LoadEngine, loaders } from '../open-engine.js'
import { freshInner, type MakeEngine, selfCheck, syntheticTokens } from './self-check.js'
import { stepTime } from './trial.js'

export interface EngineTrial {
  /** What it says about itself, such as its device. */
  readonly description: string
  readonly isOnCpu: boolean
  /** `failure` is null for those that it passed. */
  readonly checks: readonly { readonly what: string; readonly failure: string | null }[]
  /** Of a training step, here and with `onnx-cpu`; null if it failed. */
  readonly stepMs: readonly [own: number, cpu: number] | null
}

const options = { weightDecay: 0.1, beta1: 0.9, beta2: 0.95, epsilon: 1e-8, clip: 1 }
const ROWS = 8

/** Largest distance from the CPU's vector, relative to its length. A GPU may multiply in TF32, with 10 bits. */
const tolerances = { exact: 5e-3, bf16: 5e-2 }

/** Wide enough for the kernels that a GPU has for large matrices, with grouped keys. */
export const trialSizes = { width: 512, heads: 8, keyHeads: 2, hidden: 1_408, layers: 2, context: 256 }

/** @throws UserError if the engine cannot be loaded */
export async function tryEngine(
  load: LoadEngine,
  choice: EngineChoice,
  sizes = trialSizes,
): Promise<EngineTrial> {
  registerGradients()
  const make = await load(choice)
  try {
    const model = llama(resolveLlama({ preset: 'nano', ...sizes }, 4_096))
    const cpu = await loaders['onnx-cpu'](choice)
    const [theta, tokens] = [model.initial(1), syntheticTokens(model, ROWS)]
    const gradient = async (maker: MakeEngine, microBatch?: number) => {
      const session = (await maker(model, options, microBatch)).train(theta, freshInner(theta.length))
      return session
        .gradient(tokens)
        .then((made) => made.gradient.slice())
        .finally(() => session.dispose())
    }
    const logits = async (maker: MakeEngine) => {
      const session = (await maker(model, options)).infer(theta)
      return session
        .nextLogits([...tokens.subarray(0, 9)])
        .then((made) => made.slice())
        .finally(() => session.dispose())
    }
    const most = tolerances[make.rounding === undefined ? 'exact' : 'bf16']
    const expected = await gradient(cpu)
    const trials: Record<string, () => Promise<void>> = {
      'a Llama': () => selfCheck(choice.engine, make, 'llama'),
      'a GPT': () => selfCheck(choice.engine, make, 'gpt'),
      Muon: () => selfCheck(choice.engine, make, 'llama', 'muon'),
      conversations: () => selfCheck(choice.engine, make, 'llama', 'adamw', true),
      'a large gradient': async () => compare(await gradient(make), expected, most),
      'micro-batches': async () => compare(await gradient(make, 3), expected, most),
      writing: async () => compare(await logits(make), await logits(cpu), most),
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
      stepMs: isSound ? [await time(make), await time(cpu)] : null,
    }
  } finally {
    make.discard?.()
  }
}

function compare(values: Float32Array, expected: Float32Array, most: number): void {
  let [apart, whole] = [0, 0]
  for (const [i, value] of expected.entries()) {
    apart += (values[i] - value) ** 2
    whole += value ** 2
  }
  const distance = Math.sqrt(apart / whole)
  if (!(distance <= most))
    throw new Error(`it differs from the CPU's by ${distance.toPrecision(2)}, more than ${most}`)
}
