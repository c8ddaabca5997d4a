// Turns conversations into text with a model's Jinja template, or with ChatML, which most programs know.
import { Template } from '@huggingface/jinja'
import { UserError } from '../../base/user-error.js'
import { dataError } from '../data-error.js'
import { chatml } from './chatml.js'
import type { Conversation, Fields, Message } from './conversation.js'
import { asInPython } from './jinja/as-in-python.js'
import { render, TemplateLimitExceeded, TemplateRejection } from './jinja/sandbox.js'
import { withDate } from './template-settings.js'

/** Caches the last template, because parsing it takes longer than rendering most conversations. */
let latest: ChatTemplate | null = null

/** @throws UserError if it is not a valid template */
export function templateOf(source = chatml): ChatTemplate {
  if (latest?.source !== source) latest = new ChatTemplate(source)
  return latest
}

/** The longest real ones have about 20,000 characters. */
const longestTemplate = 200_000

/** A template has failed on certain messages. */
export class TemplateError extends UserError {
  readonly isOverLimit: boolean

  constructor(cause: Error) {
    const isOverLimit = cause instanceof TemplateLimitExceeded
    const [message, remedy] = isOverLimit
      ? [
          `the chat template is stopped because it ${cause.message}`,
          'use a model with another template, or set run.data.template for a new run; if only very long conversations fail, divide them',
        ]
      : cause instanceof TemplateRejection
        ? [
            `the chat template rejects the conversation: ${cause.message.slice(0, 200)}`,
            'change the messages accordingly, or use a model with another template',
          ]
        : [
            `the chat template has an error, or uses a part of Jinja that skein lacks: ${cause.message.slice(0, 200)}`,
            'set run.data.template to a corrected copy, or use another model',
          ]
    super('data', message, remedy, { cause })
    this.isOverLimit = isOverLimit
  }
}

const question = { role: 'user', content: 'Who flies?' }
const answer = { role: 'assistant', content: 'Geese do.' }

export class ChatTemplate {
  readonly #template: Pick<Template, 'parsed'>
  /** Caches `afterAnswer`; null until it is first needed. */
  #afterAnswer: string | null = null
  #ending: string | null = null

  /** @throws UserError if it is not a valid template */
  constructor(readonly source: string) {
    try {
      if (source.length > longestTemplate) throw new Error(`it has more than ${longestTemplate} characters`)
      // A new run has written its date into the source. Any other template gets today's, if it cannot do without one.
      const dated = source.includes('strftime_now is defined') ? source : withDate(source, new Date())
      this.#template = { parsed: asInPython(new Template(dated).parsed) }
    } catch (cause) {
      throw dataError(
        `the chat template cannot be read: ${(cause as Error).message}`,
        'leave out run.data.template, or copy it from the tokenizer_config.json of a model',
        cause,
      )
    }
  }

  /** @throws TemplateError */
  write(messages: readonly Message[], tools?: Conversation['tools']): string {
    return this.#render({ messages, ...(tools && { tools }), add_generation_prompt: false })
  }

  /** The text up to where the next answer begins. @throws TemplateError */
  ask(messages: readonly Message[], tools?: Conversation['tools'], variables?: Fields): string {
    return this.#render({ ...variables, messages, ...(tools && { tools }), add_generation_prompt: true })
  }

  #render(variables: Readonly<Record<string, unknown>>): string {
    try {
      return render(this.#template, { tools: null, documents: null, ...variables })
    } catch (cause) {
      throw new TemplateError(cause as Error)
    }
  }

  /** Everything that follows the last answer. */
  get afterAnswer(): string {
    this.#afterAnswer ??= pastAnswer(this.write([question, answer]))
    return this.#afterAnswer
  }

  /**
   * What ends an answer, for example `<|im_end|>`; '' if the template adds only whitespace. Further lines end the
   * conversation or begin the next turn.
   */
  get ending(): string {
    this.#ending ??= this.#findEnding()
    return this.#ending
  }

  #findEnding(): string {
    const line = /^\s*.*/.exec(this.afterAnswer)![0].trimEnd()
    const tag = /^\s*<[^<>\s]+>(?=.)/.exec(line)?.[0]
    if (tag === undefined) return line
    // Phi ends a turn with one token, and the whole conversation with another.
    const betweenTurns = pastAnswer(this.ask([question, answer, question]))
    return betweenTurns.startsWith(tag) && !betweenTurns.startsWith(line) ? tag : line
  }
}

const pastAnswer = (text: string): string =>
  text.slice(text.lastIndexOf(answer.content) + answer.content.length)
