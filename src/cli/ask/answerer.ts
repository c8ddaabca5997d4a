// Answers a question with the newest checkpoint of a run, and with the model that the run began with.

import { statSync } from 'node:fs'
import { globSync } from 'tinyglobby'
import { quoted } from '../../base/node/shell.js'
import { sum } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import { opening } from '../../data/chat/conversation.js'
import { endTokensOf } from '../../data/chat/end-tokens.js'
import { templateOf } from '../../data/chat/template.js'
import { endsOf, plainTokens } from '../../data/tokenizers/special-tokens.js'
import { AnswerStream, TextStream } from '../../data/tokenizers/text-stream.js'
import { latestCheckpoint } from '../../peer/checkpoints/checkpoints.js'
import { loadTrainedModel, openTrained, type TrainedModel } from '../../peer/checkpoints/trained-model.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { GenerationRequest, Trainer } from '../../protocol/ports/trainer.js'
import { spareMemory } from '../../training/engine/memory/available-memory.js'
import type { EngineName } from '../../training/engine/names.js'
import { predictionsOf } from '../../training/model/config.js'
import { bytes } from '../../views/format/numbers.js'
import { type AnswerPart, askLimits, problemText } from '../../views/questions.js'
import { baseParameters } from '../source-run.js'
import type { AskedRun } from './asker.js'

/** About what the program, a tokenizer and an engine take without weights. */
const FIXED_BYTES = 600e6
/** Copies of the trained parameters in memory: both models, the engine's copy, and one in transit. */
const COPIES = 4

export class Answerer {
  #trainer: Trainer | null = null

  constructor(
    private readonly run: AskedRun,
    private readonly freeBytes: () => number = spareMemory,
  ) {}

  /** Never throws: a problem is shown in the place of the answer. */
  async answer(question: string, show: (part: AnswerPart) => void): Promise<void> {
    let by: AnswerPart['by'] = 'trained'
    try {
      const trained = await this.#newest()
      const request = requestFor(question, trained)
      const trainer = await this.#open(trained)
      const write = async (theta: Float32Array) => {
        const stream = new (trained.template === null ? TextStream : AnswerStream)(trained.tokenizer)
        const tokens = await trainer.generate(theta, request, (token) =>
          show({ by, text: stream.add(token) }),
        )
        show({ by, text: stream.end() + (tokens.length < request.length ? '' : '…') })
      }
      show({ by, name: trained.name })
      await write(trained.theta)
      if (trained.origin?.base === undefined) return
      by = 'base'
      show({ by })
      await write(await this.#base(trained))
    } catch (error) {
      show({ by, problem: problemText(error) })
    }
  }

  async close(): Promise<void> {
    await this.#trainer?.close()
  }

  async #newest(): Promise<TrainedModel> {
    const { folder } = this.run
    const path = await latestCheckpoint(runPaths(folder).checkpoints)
    if (path === null)
      throw new UserError(
        'usage',
        'this machine has no trained version yet',
        'ask again after the first round',
      )
    if (this.#trainer === null) this.#checkMemory(COPIES * sizeOf(path))
    return loadTrainedModel(folder, 'last')
  }

  async #open(trained: TrainedModel): Promise<Trainer> {
    if (this.#trainer !== null) return this.#trainer
    // skein's engines map the file of a base, which training has in memory already. transformers loads and widens it.
    const cwd = trained.transformers?.folder
    if (cwd !== undefined)
      this.#checkMemory(2 * sum(globSync('*.{safetensors,bin}', { cwd, absolute: true }).map(sizeOf)))
    const { int8 = 'auto' } = this.run
    const open = (engine: EngineName) =>
      openTrained(trained, { engine, int8 }, new Uint16Array(0), () => {}, 1)
    // Avoids `auto`, which would take the GPU. `wasm` is the fallback for machines without ONNX Runtime.
    this.#trainer = await open('onnx-cpu').catch((error) =>
      open('wasm').catch(() => Promise.reject<Trainer>(error)),
    )
    return this.#trainer
  }

  #checkMemory(weights: number): void {
    const [needed, free] = [FIXED_BYTES + weights, this.freeBytes()]
    if (needed > free)
      throw new UserError(
        'training',
        `answering takes about ${bytes(needed)} of memory, and training leaves ${bytes(free)}`,
        `close other programs, or wait for the end of the run and use skein sample ${quoted(this.run.folder)}`,
      )
  }

  async #base(trained: TrainedModel): Promise<Float32Array> {
    const genesis = await loadGenesis(runPaths(this.run.folder).genesis)
    const theta = await baseParameters(trained, genesis, this.run.warmStart)
    if (theta !== null) return theta
    throw new UserError(
      'storage',
      'this machine has no copy of the model that the run began with',
      'ask it with skein sample on a machine that has one',
    )
  }
}

/** The size of a file, or 0 if it is gone: a run in progress deletes old checkpoints. */
const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

/** Builds the request. Without a chat template it samples a continuation, as greedy decoding would soon loop. */
function requestFor(
  content: string,
  { template: source, tokenizer, model, origin }: TrainedModel,
): GenerationRequest {
  const common = { length: askLimits.tokens, seed: 1 }
  if (source === null) {
    const endings = endsOf(tokenizer).map((id) => [id])
    return { ...common, temperature: 0.8, prompt: [...plainTokens(tokenizer, content)], endings }
  }
  const template = templateOf(source)
  const prompt = [
    ...tokenizer.encode(template.ask([...opening(origin?.data?.chats?.system), { role: 'user', content }])),
  ]
  const context = predictionsOf(model)
  if (prompt.length >= context)
    throw new UserError(
      'usage',
      `with its template the question has ${prompt.length} tokens, which fill the run's context of ${context}`,
      'shorten it',
    )
  const length = Math.min(common.length, context - prompt.length)
  return { ...common, length, temperature: 0, prompt, endings: endTokensOf(template, tokenizer) }
}
