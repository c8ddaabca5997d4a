// Continues a text token by token, with the logits of any engine.
import { randomStream } from '../../../base/random-stream.js'
import { UserError } from '../../../base/user-error.js'
import type { Completion, GenerationRequest } from '../../../protocol/ports/trainer.js'
import { sample } from './sampling.js'

export class Continuation {
  readonly #uniform: () => number
  readonly #text: number[]
  readonly #end: StopSequences
  readonly #written: number[] = []
  #hasEnded = false

  /** @throws UserError if the model cannot read the prompt */
  constructor(
    private readonly request: GenerationRequest,
    private readonly model: { readonly context: number; readonly vocabulary: number },
    private readonly onToken: (token: number) => void = () => {},
  ) {
    checkPrompt(request.prompt, model.vocabulary)
    this.#uniform = randomStream(request.seed)
    this.#text = [...request.prompt]
    this.#end = new StopSequences(request.endings ?? [])
  }

  /** If an engine fails, a call with another one goes on where it stopped. @returns all new tokens */
  async write(nextLogits: (tokens: readonly number[]) => Promise<Float32Array>): Promise<number[]> {
    const text = this.#text
    while (!this.isOver)
      this.advance(await nextLogits(text.slice(contextStart(text.length, this.model.context))))
    return this.#written
  }

  /** Samples the next token from the logits that follow `text`. */
  advance(logits: Float32Array): void {
    const token = sample(logits, this.request, this.#uniform())
    const known = this.#end.add(token)
    this.#hasEnded = known === null
    if (known === null) return
    this.#text.push(token)
    this.#show(known)
    if (this.isOver) this.#show(this.#end.rest())
  }

  /** The prompt and all that was sampled after it. */
  get text(): readonly number[] {
    return this.#text
  }

  get isOver(): boolean {
    return this.#hasEnded || this.#text.length >= this.request.prompt.length + this.request.length
  }

  get result(): Omit<Completion, 'id'> {
    return { tokens: this.#written, isTruncated: !this.#hasEnded }
  }

  #show(tokens: readonly number[]): void {
    this.#written.push(...tokens)
    tokens.forEach(this.onToken)
  }
}

/**
 * Position of the first token that the model sees. It moves by half a context at a time, because every move
 * changes the positions of all tokens, and the model has to read them again.
 */
export function contextStart(length: number, context: number): number {
  const half = Math.ceil(context / 2)
  return Math.max(0, Math.ceil((length - context) / half) * half)
}

function checkPrompt(prompt: readonly number[], vocabulary: number): void {
  const foreign = prompt.find((token) => !(token >= 0 && token < vocabulary))
  if (foreign !== undefined) {
    throw new UserError(
      'usage',
      `the prompt contains token ${foreign}, but the model's vocabulary has only ${vocabulary} tokens`,
      'change the prompt',
    )
  }
  if (prompt.length === 0) {
    throw new UserError('usage', 'the prompt is empty', 'give at least one character to continue')
  }
}

/**
 * Detects the end of a generated text. It ends with one of
 * several token sequences, which are not part of the text.
 */
export class StopSequences {
  /** The last tokens, held back because they may be the beginning of an ending. */
  #held: number[] = []

  constructor(private readonly endings: readonly (readonly number[])[]) {}

  /** @returns the tokens that certainly do not belong to an ending; null if the text has ended */
  add(token: number): readonly number[] | null {
    this.#held.push(token)
    if (this.endings.some((ending) => isSame(ending, this.#held.slice(-ending.length)))) return null
    const free = this.#held.findIndex((_, i) => this.#mayBegin(this.#held.slice(i)))
    return this.#held.splice(0, free < 0 ? this.#held.length : free)
  }

  /** Releases the tokens that were held back, after the last token. */
  rest(): readonly number[] {
    return this.#held.splice(0)
  }

  #mayBegin(tokens: readonly number[]): boolean {
    return this.endings.some((ending) => isSame(ending.slice(0, tokens.length), tokens))
  }
}

const isSame = (one: readonly number[], other: readonly number[]): boolean =>
  one.length > 0 && one.length === other.length && one.every((token, i) => token === other[i])
