// The training thread's side: it owns the engine and answers calls one at a time.

import { readlinkSync } from 'node:fs'
import os from 'node:os'
import { basename } from 'node:path'
import { parentPort, workerData } from 'node:worker_threads'
import { vectorIn } from '../../../base/node/file-vector.js'
import { answeringJobs } from '../../../base/node/job-calls.js'
import { type Report, serve } from '../../../base/node/thread-calls.js'
import { isHandle, sliceOf, type Vector } from '../../../base/vectors.js'
import { RoundAborted } from '../../../protocol/ports/trainer.js'
import { jobs } from '../../../protocol/vectors/jobs/jobs.js'
import { loadCustomModel } from '../../model/custom/load.js'
import { trainedModel } from '../../model/models.js'
import { refuseLookahead } from '../checks/lookahead.js'
import { type Engine, infoOf } from '../engine.js'
import { EngineInUse } from '../engine-in-use.js'
import { LocalTrainer, type RoundControl } from '../local-trainer.js'
import { spareMemory } from '../memory/available-memory.js'
import type { EngineName } from '../names.js'
import type { EngineChoice, Work } from '../open-engine.js'
import {
  CLOSING,
  type KeptName,
  type Passed,
  type Replacement,
  type Returned,
  type ThreadSetup,
  type TrainingProgress,
  type TrainingService,
} from './calls.js'
import { type StepAnswer, StepRequests } from './requests.js'

/**
 * Niceness of the thread. Its priority is below that of the
 * network thread, which needs little time but needs it promptly.
 */
const TRAINING_NICENESS = 10

/** The KV cache of batched generation. Every pass reads all of it, so a larger one would gain little. */
const MAX_CACHE_BYTES = 2 ** 30

const { setup, aborted, ended, blockTokens } = workerData as ThreadSetup
const isClosing = (): boolean => Atomics.load(aborted, 0) === CLOSING
const requests = new StepRequests((notice) => post({ notice }), isClosing)

process.on('exit', () => {
  Atomics.store(ended, 0, 1)
  Atomics.notify(ended, 0)
})

/** Opens an engine; a parameter so that tests can use engines that fail. */
type OpenEngine = (choice: EngineChoice, work: Work) => Promise<Engine>

/** Opens the trainer and answers the calls that come from the main thread. */
export const serveTrainer = (openEngine: OpenEngine): void =>
  serve(parentPort, openService(openEngine), undefined, (answer) => requests.hear(answer as StepAnswer))

const post = (message: Report): void => parentPort?.postMessage(message)
const report = (progress: TrainingProgress[keyof TrainingProgress]): void => post({ progress })

async function openService(openEngine: OpenEngine): Promise<TrainingService> {
  lowerPriority()
  const { engine: name, device, devices, folder, interfaces, threads, inner: options } = setup
  await loadCustomModel(setup.model)
  const model = trainedModel(setup)
  const work = { ...setup, model, options, batch: options.batch }
  const engine = await openEngine({ engine: name, device, devices, folder, interfaces, threads }, work)
  if (setup.model.module !== undefined) await refuseLookahead(engine, model, setup.model.module)
  const replace = (failed: Engine) =>
    openEngine({ engine: replacementOf(failed.name), device: null, threads }, work)
  const inUse = new EngineInUse(engine, replace, (warning, now) => {
    post({ notice: { warning, info: infoOf(now, model) } satisfies Replacement })
  })
  const stream = blockTokens === undefined ? undefined : { blockTokens, tokensOf: requests.tokensOf }
  const trainer = new LocalTrainer(inUse, model, { ...setup, tokens: { ...setup.tokens, stream } }, isClosing)
  const info = infoOf(engine, model)
  let gradient: Vector = new Float32Array()
  const inner = () => {
    const { m, v, updates } = trainer.inner
    return { m: returned(m), v: returned(v), updates }
  }
  const kept = (name: string): Vector => {
    const vector = { ...trainer.inner, gradient, averaged: requests.averaged }[name as KeptName]
    if (vector === undefined) throw new RoundAborted('the step is over')
    return vector
  }
  return {
    info: () => info,
    job: answeringJobs(jobs, kept),
    initial: () => trainer.initial(),
    calibrate: (theta) => trainer.calibrate(theta),
    prepareReplay: (id, given) => trainer.prepareReplay(report, given, controlOf(id).isCutShort),
    train: async ({ theta, isShared, firstTurn: first, ...rest }, id) => {
      // The result overwrites theta, which nobody needs after the round.
      const into = isHandle(theta) ? undefined : theta
      const round = {
        ...rest,
        theta: opened(theta),
        ...(isShared && { average: requests.average }),
        ...(first !== undefined && { group: { first, judge: requests.judge } }),
      }
      const result = await trainer.train(round, controlOf(id), into)
      gradient = result.gradient
      return { ...result, gradient: returned(gradient), inner: inner() }
    },
    restore: ({ m, v, updates }) => trainer.restore({ m: opened(m), v: opened(v), updates }),
    meet: (request) => trainer.meet(request),
    releaseGpu: () => trainer.releaseGpu(),
    inner: () => ({ inner: inner() }),
    // Returns a copy, because the result's buffer is transferred to the main thread.
    slice: async (name, from, to) => (await sliceOf(kept(name), from, to)).slice(),
    evaluate: (theta, batches) => trainer.evaluate(opened(theta), batches, report),
    predict: (theta, texts) => trainer.predict(opened(theta), texts),
    generate: (theta, order) => trainer.generate({ ...order, theta: opened(theta) }, report),
    generateAll: (theta, request) =>
      trainer.generateAll(opened(theta), request, report, Math.min(MAX_CACHE_BYTES, spareMemory() / 3)),
  }
}

const opened = (vector: Passed): Vector => (isHandle(vector) ? vectorIn(vector) : vector)
const returned = (vector: Vector): Returned => (isHandle(vector) ? (vector.place ?? null) : vector)

/** Chooses the fallback for a failed engine. `onnx-cpu` works on most machines, and `wasm` everywhere. */
const replacementOf = (failed: string): EngineName => (failed === 'onnx-cpu' ? 'wasm' : 'onnx-cpu')

function controlOf(id: number): RoundControl {
  const isAborted = () => isClosing() || Atomics.load(aborted, 0) === id
  return {
    isAborted,
    isCutShort: () => Atomics.load(aborted, 1) === id,
    sleep: (ms) => {
      const seen = Atomics.load(aborted, 0)
      if (seen !== id && seen !== CLOSING) Atomics.wait(aborted, 0, seen, ms)
    },
    onStep: report,
  }
}

/**
 * On Linux, setPriority also accepts the id of a thread.
 * Elsewhere threads share the priority of their process.
 */
function lowerPriority(): void {
  if (process.platform !== 'linux') return
  try {
    const thread = Number(basename(readlinkSync('/proc/thread-self')))
    // Root could raise it, against the wish of whoever started the peer with `nice`.
    if (os.getPriority(thread) < TRAINING_NICENESS) os.setPriority(thread, TRAINING_NICENESS)
  } catch {
    // A sandbox may lack /proc or forbid this. Training still works, but the network may respond more slowly.
  }
}
