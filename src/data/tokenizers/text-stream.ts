// Decodes text token by token. A character that spans several tokens is held back until it is complete.

import { shownAnswer } from '../chat/reasoning.js'
import type { Tokenizer } from './tokenizer.js'

/** The replacement for an incomplete character. */
const UNKNOWN = '\u{fffd}'

export class TextStream {
  /** Tokens of the current line, because the text of a token may depend on those before it. */
  #line: number[] = []
  #shown = ''

  constructor(private readonly tokenizer: Pick<Tokenizer, 'decode'>) {}

  /** Adds a token. @returns the new text that can be shown */
  add(token: number): string {
    this.#line.push(token)
    const text = this.tokenizer.decode(this.#line)
    return text.endsWith(UNKNOWN) ? '' : this.#show(text)
  }

  /** @returns the text that was held back */
  end(): string {
    return this.#show(this.tokenizer.decode(this.#line))
  }

  #show(text: string): string {
    const fresh = text.slice(this.#shown.length)
    const isWholeLine = text.endsWith('\n')
    if (isWholeLine) this.#line = []
    this.#shown = isWholeLine ? '' : text
    return fresh
  }
}

/** Decodes an answer, without the tags of empty reasoning. */
export class AnswerStream extends TextStream {
  /** Text that is held back because it may be empty reasoning; null once the answer has begun. */
  #held: string | null = ''

  override add(token: number): string {
    return this.#pass(super.add(token), false)
  }

  override end(): string {
    return this.#pass(super.end(), true)
  }

  #pass(text: string, isComplete: boolean): string {
    if (this.#held === null) return text
    const shown = shownAnswer(this.#held + text, isComplete)
    this.#held = shown === '' ? this.#held + text : null
    return shown
  }
}
