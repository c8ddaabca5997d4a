// Answers many prompts greedily, with continuous batching. As in replay, each text has a lane of the KV cache, and their
// common start is read once. Prompts are packed into prefill passes, a decoding pass adds a token to every lane, and a
// lane whose answer has ended takes the next prompt.
import { median, sum } from '../../../base/statistics.js'
import type { BatchProgress, BatchRequest } from '../../../protocol/ports/trainer.js'
import type { TextModel } from '../../model/model.js'
import type { BatchProgram, BatchShape } from '../engine.js'
import { Continuation } from './continuation.js'
import { releasableMemory, renamed, resized, slotBytesOf } from './lane-cache.js'
import { UNSEEN } from './lanes.js'
import { TextMemory } from './text-reader.js'

/** The maximum number of tokens in a forward pass. Larger passes would hardly be faster per token. */
const maxRows = { prefill: 256, decoding: 64 }
/** Texts longer than this multiple of the median wait for a later batch, as they would enlarge every lane. */
const OUTLIER = 4

export interface BatchModel extends Pick<TextModel, 'context' | 'memory'> {
  readonly vocabulary: number
  /** How large the KV cache may be. */
  readonly cacheBytes: number
  compile(shape: BatchShape): Promise<BatchProgram>
}

/** Prompts must be shorter than the context. An answer ends where it fills the context. */
export async function generateBatched(
  model: BatchModel,
  request: BatchRequest,
  onProgress: (progress: BatchProgress) => void,
): Promise<void> {
  const sizeOf = (prompt: readonly number[]) => prompt.length + request.length
  let waiting = [...request.prompts]
  while (waiting.length > 0) {
    const limit = OUTLIER * median(waiting.map(([, prompt]) => sizeOf(prompt)))
    const prompts = new Map(waiting.filter(([, prompt]) => sizeOf(prompt) <= limit))
    await new Batch(model, { ...request, prompts }, onProgress).run()
    waiting = waiting.filter(([id]) => !prompts.has(id))
  }
}

export const greedyContinuation = (
  prompt: readonly number[],
  { length, endings }: BatchRequest,
  model: Pick<BatchModel, 'context' | 'vocabulary'>,
): Continuation =>
  new Continuation(
    { prompt, length: Math.min(length, model.context - prompt.length), endings, temperature: 0, seed: 0 },
    model,
  )

interface PromptToken {
  readonly token: number
  readonly place: number
  /** The token's lane; null if it belongs to the common prefix. */
  readonly lane: number | null
}

class Batch {
  /** The tokens that all prompts begin with. A prompt's last token is never among them, as decoding reads it. */
  readonly #start: readonly number[]
  readonly #longestPrompt: number
  readonly #laneSlots: number
  readonly #prefillRows: number
  readonly #lanes: ({ readonly id: number; readonly answer: Continuation } | null)[]
  readonly #unread: PromptToken[]
  readonly #allocator = releasableMemory()
  /** Holds the common start, followed by the prompt that was read last and may go on in the next pass. */
  readonly #common: TextMemory
  readonly #own: TextMemory

  constructor(
    private readonly model: BatchModel,
    private readonly request: BatchRequest,
    private readonly onProgress: (progress: BatchProgress) => void,
  ) {
    const prompts = [...request.prompts.values()]
    const shared = prompts[0].findIndex((token, at) =>
      prompts.some((one) => one[at] !== token || at === one.length - 1),
    )
    this.#start = prompts[0].slice(0, shared)
    this.#unread = this.#start.map((token, place) => ({ token, place, lane: null }))
    this.#longestPrompt = Math.max(...prompts.map(({ length }) => length))
    this.#laneSlots = Math.min(model.context, this.#longestPrompt + request.length) - shared
    const fitting = Math.floor(model.cacheBytes / slotBytesOf(model.memory) / this.#laneSlots)
    this.#lanes = new Array(Math.max(1, Math.min(maxRows.decoding, fitting, prompts.length))).fill(null)
    this.#prefillRows = Math.min(maxRows.prefill, this.#lanes.length * this.#longestPrompt)
    this.#common = new TextMemory(resized(model.memory, this.#longestPrompt), this.#allocator.allocate)
    this.#own = new TextMemory(
      resized(model.memory, this.#lanes.length * this.#laneSlots),
      this.#allocator.allocate,
    )
  }

  async run(): Promise<void> {
    const [lanes, rows] = [this.#lanes.length, this.#prefillRows]
    const common = resized(this.model.memory, this.#longestPrompt)
    const both = { ...common, ...renamed(resized(this.model.memory, this.#laneSlots, lanes)) }
    const shapes = [
      { rows, predictions: 1, memory: common, columns: this.#longestPrompt + rows },
      {
        rows: lanes,
        predictions: lanes,
        memory: both,
        columns: this.#longestPrompt + lanes + this.#laneSlots,
      },
    ]
    const programs: BatchProgram[] = []
    try {
      for (const shape of shapes) programs.push(await this.model.compile(shape))
      await this.#answerAll(programs[0], programs[1])
    } finally {
      for (const program of programs) await program.dispose()
      this.#allocator.free()
    }
  }

  async #answerAll(prefill: BatchProgram, decoding: BatchProgram): Promise<void> {
    const waiting = [...this.request.prompts].reverse()
    while (this.#unread.length > 0) await this.#prefill(prefill)
    while (waiting.length > 0 || this.#lanes.some(Boolean)) {
      while (waiting.length > 0 && this.#lanes.includes(null)) this.#admit(...waiting.pop()!)
      // A partly filled pass costs as much as a full one, so a few lanes may wait for more prompts.
      const unready = new Set(this.#unread.map(({ lane }) => lane))
      const mayWait = waiting.length === 0 ? 0 : this.#lanes.length / 4
      if (this.#unread.length >= this.#prefillRows || unready.size > mayWait) await this.#prefill(prefill)
      else await this.#decode(decoding, unready)
    }
  }

  #admit(id: number, prompt: readonly number[]): void {
    const lane = this.#lanes.indexOf(null)
    this.#lanes[lane] = { id, answer: greedyContinuation(prompt, this.request, this.model) }
    for (let place = this.#start.length; place < prompt.length - 1; place++)
      this.#unread.push({ token: prompt[place], place, lane })
  }

  async #prefill(program: BatchProgram): Promise<void> {
    const rows = this.#prefillRows
    const read = this.#unread.splice(0, rows)
    const pass = new Pass(rows, this.#longestPrompt, 0)
    for (const [row, { token, place, lane }] of read.entries()) {
      const first = read.findIndex((one) => one.lane === lane)
      pass.set(row, token, place)
      pass.show(row, 0, 0, read[first].place)
      pass.show(row, this.#longestPrompt + first, read[first].place, place)
    }
    const { kept } = await program.read({ ...pass.inputs, ...this.#common.values })
    for (const [row, { place, lane }] of read.entries()) {
      if (lane === read.at(-1)!.lane) this.#common.keep(kept, place, rows, 1, row)
      if (lane !== null) this.#own.keep(kept, this.#slotOf(lane, place), rows, 1, row)
    }
  }

  async #decode(program: BatchProgram, unready: ReadonlySet<number | null>): Promise<void> {
    const rows = this.#lanes.length
    const active = this.#lanes.flatMap((one, lane) =>
      one === null || unready.has(lane) ? [] : [{ ...one, lane, place: one.answer.text.length - 1 }],
    )
    const pass = new Pass(rows, this.#longestPrompt, this.#laneSlots)
    for (const { lane, place, answer } of active) {
      pass.set(lane, answer.text[place], place)
      pass.show(lane, 0, 0, this.#start.length)
      pass.show(lane, this.#longestPrompt + rows, this.#start.length, place)
    }
    const { logits, kept } = await program.read({
      ...pass.inputs,
      ...this.#common.values,
      ...renamed(this.#own.values),
    })
    const size = logits.length / rows
    for (const { lane, place, answer } of active) {
      this.#own.keep(kept, this.#slotOf(lane, place), rows, 1, lane)
      answer.advance(logits.subarray(lane * size, (lane + 1) * size))
      if (answer.isOver) this.#lanes[lane] = null
    }
    this.onProgress({
      completions: active.flatMap(({ id, answer }) => (answer.isOver ? [{ id, ...answer.result }] : [])),
      underway: sum(this.#lanes.map((one) => one?.answer.result.tokens.length ?? 0)) / this.request.length,
    })
  }

  #slotOf(lane: number, place: number): number {
    return lane * this.#laneSlots + place - this.#start.length
  }
}

/** The inputs of a forward pass. The columns of its distances are the common slots, its own rows, and a lane's slots. */
class Pass {
  readonly inputs
  readonly #columns: number

  constructor(rows: number, commonSlots: number, laneSlots: number) {
    this.#columns = commonSlots + rows + laneSlots
    const distances = new Float32Array(rows * this.#columns).fill(UNSEEN)
    for (let row = 0; row < rows; row++) distances[row * this.#columns + commonSlots + row] = 0
    this.inputs = { tokens: new Int32Array(rows), places: new Int32Array(rows), distances }
  }

  set(row: number, token: number, place: number): void {
    this.inputs.tokens[row] = token
    this.inputs.places[row] = place
  }

  /** Lets a row attend to the positions `from` up to `to` of its text, which are stored from `column` on. */
  show(row: number, column: number, from: number, to: number): void {
    const { places, distances } = this.inputs
    for (let place = from; place < to; place++)
      distances[row * this.#columns + column + place - from] = places[row] - place
  }
}
