// A model of transformers as a trainer. Its program has to run before the run exists, and does all the computing, so
// the rounds are driven from the main thread.

import { setTimeout as pause } from 'node:timers/promises'
import pLimit from 'p-limit'
import type { TokenArray } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import { maxConsecutiveFailures } from '../../protocol/core/deadlines.js'
import type { ModelTrainer, TrainerSetup } from '../../protocol/ports/trainer.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import { type Engine, infoOf, type Recovery } from '../engine/engine.js'
import { EngineInUse } from '../engine/engine-in-use.js'
import { emptiestGpu, unusedGpusAdvice } from '../engine/gpus.js'
import { LocalTrainer } from '../engine/local-trainer.js'
import { isOutOfMemory, planned } from '../engine/memory/planned-engine.js'
import { stateFootprint } from '../engine/torch/footprint.js'
import { TorchProcess } from '../engine/torch/process.js'
import { sessionsOf } from '../engine/torch/sessions.js'
import type { Architecture } from '../model/architecture.js'
import { sizesOfTensors } from '../model/external.js'
import { architectureOf } from '../model/kinds.js'
import { logOf, type TrainerProgram } from './program.js'

export interface TransformersTrainer extends ModelTrainer {
  /** Lets transformers or PEFT write the model. Nothing can be asked of it afterwards. */
  save(theta: Vector, folder: string, merges: boolean): Promise<void>
}

/** An empty theta stands for the model as it is in its folder. */
export async function transformersTrainer(
  program: TrainerProgram,
  setup: TrainerSetup,
  warn: (message: string) => void,
): Promise<TransformersTrainer> {
  const torch = new TorchProcess(program)
  const model = { ...architectureOf(setup.model, setup.tokens), ...sizesOfTensors(program.hello.tensors) }
  const open = () =>
    planned(({ microBatch }) => engineOf(torch, model, setup, microBatch), {
      ...setup,
      batch: setup.inner.batch,
      model,
    })

  let deaths = 0
  /** No other engine has this model, so a program that has died is started again. */
  const reviving = (engine: Engine): Engine => ({
    ...engine,
    recover: async (error): Promise<Recovery> => {
      const smaller = program.isConnected && (await engine.recover?.(error))
      if (smaller) return { ...smaller, engine: reviving(smaller.engine) }
      if (program.isConnected || ++deaths >= maxConsecutiveFailures) explained(error)
      await program.revive()
      return { engine: reviving(await open()), what: `${error.message}; it was started again` }
    },
  })
  const first = reviving(await open().catch(explained))
  let running = new AbortController()
  const { stream } = setup.tokens
  const tokensOf = (shard: number, block: number) =>
    new Promise<TokenArray>((resolve, reject) => {
      const { signal } = running
      const giveUp = () => reject(new RoundAborted('aborted while it waited for its data'))
      signal.addEventListener('abort', giveUp)
      stream!
        .tokensOf(shard, block)
        .then(resolve, reject)
        .finally(() => signal.removeEventListener('abort', giveUp))
    })
  const local = new LocalTrainer(
    new EngineInUse(first, open, warn),
    { ...model, kind: 'transformers', operations: 0, text: { context: model.predictions } },
    {
      ...setup,
      tokens: { ...setup.tokens, stream: stream && { blockTokens: stream.blockTokens, tokensOf } },
    },
    () => program.isClosed,
  )

  const turns = pLimit(1)
  const inTurn = <Result>(theta: Vector, work: () => Promise<Result>) => whileKept(theta, () => turns(work))
  return {
    info: infoOf(first, model),
    initial: () => torch.fetch({ do: 'write' }, new Float32Array(model.layout.size)).catch(explained),
    calibrate: () => turns(() => local.calibrate()),
    train: async (round, onStep) => {
      running = new AbortController()
      const { signal } = running
      const sleep = (ms: number) => pause(ms, undefined, { signal }).catch(() => {})
      const result = await inTurn(round.theta, () =>
        local.train(round, { isAborted: () => signal.aborted, sleep, onStep }),
      )
      deaths = 0
      return result
    },
    meet: (request) => turns(() => local.meet(request)),
    abort: () => running.abort(),
    releaseGpu: async () => {
      if (turns.activeCount === 0) await turns(() => local.releaseGpu())
    },
    restore: (inner) => turns(() => local.restore(inner)),
    inner: () => turns(async () => local.inner),
    evaluate: (theta, batches, onShare) => inTurn(theta, () => local.evaluate(theta, batches, onShare)),
    predict: (theta, texts) => inTurn(theta, () => local.predict(theta, texts)),
    generate: (theta, request, onToken) =>
      inTurn(theta, () => local.generate({ ...request, theta }, onToken)),
    generateAll: (theta, request, onProgress) =>
      inTurn(theta, () => local.generateAll(theta, request, onProgress)),
    save: (theta, folder, merges) => torch.ask<void>({ do: 'save', folder, merges }, theta).catch(explained),
    close: () => {
      running.abort()
      return program.close()
    },
  }
}

function explained(error: Error): never {
  if (!isOutOfMemory(error)) throw error.cause instanceof UserError ? error.cause : error
  throw new UserError(
    'engine',
    'transformers ran out of memory, even for one sequence at a time',
    'free some memory, or use a smaller model or a shorter run.model.context',
  )
}

async function engineOf(
  torch: TorchProcess,
  model: Architecture,
  { inner, threads, device, devices }: TrainerSetup,
  microBatch: number,
): Promise<Engine> {
  const { launch, hello } = torch.program
  const { rowLength, predictions } = model
  const layout = model.layout.tensors.map((tensor) => ({ ...tensor, decayed: tensor.shape.length > 1 }))
  const description = { sizes: { rowLength, predictions }, layout, options: inner, muon: null }
  const { isGpu, gpus } = await torch.describe()
  const count =
    isGpu && hello.ranks === 1 && device === null && devices === undefined
      ? (emptiestGpu()?.count ?? gpus)
      : 0
  return {
    ...(await sessionsOf({ torch, architecture: model, microBatch }, description)),
    name: 'external',
    reason: `${launch.name} (${hello.ranks === 1 ? '' : `${hello.ranks} ranks, `}${hello.device}); its output is in ${logOf(launch)}`,
    threads,
    isOnGpu: isGpu,
    ...(count > 1 && { advice: unusedGpusAdvice(count) }),
    footprints: async () => {
      const { base, row } = await torch.ask<Record<'base' | 'row', number>>({
        do: 'measure',
        length: rowLength,
      })
      const activations = async (rows: number) => rows * row
      return [{ ...stateFootprint(model, await torch.describe()), base, isBaseLoaded: true, activations }]
    },
  }
}
