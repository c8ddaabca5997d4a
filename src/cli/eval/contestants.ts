// The models that answer a test set, and how each of them is asked.

import { existsSync } from 'node:fs'
import { UserError } from '../../base/user-error.js'
import { chatmlFor } from '../../data/chat/chatml.js'
import { opening, UnusableConversation } from '../../data/chat/conversation.js'
import { type ChatTemplate, TemplateError, templateOf } from '../../data/chat/template.js'
import { adaptToTemplate } from '../../data/chat/template-support.js'
import type { Question } from '../../data/corpus/test-set.js'
import type { Metric } from '../../lab/scoring/metrics.js'
import { sideNames } from '../../lab/scoring/results-text.js'
import { longestContext } from '../../peer/checkpoints/generation.js'
import { baseModelIn } from '../../peer/checkpoints/origin.js'
import type { TrainedModel } from '../../peer/checkpoints/trained-model.js'
import { isOfLanguage } from '../../training/model/config.js'
import type { Io } from '../io.js'
import { savedSwarm } from '../launch/saved-swarm.js'
import { loadModelArgument } from '../options/model-argument.js'
import { baseParameters, type SourceRun } from '../source-run.js'

export class Contestant {
  readonly template: ChatTemplate
  readonly maxContext: number
  instruction: Metric['instruction']

  constructor(
    readonly name: string,
    readonly trained: TrainedModel,
    readonly isBase = false,
  ) {
    const { model, template, tokenizer, path } = trained
    if (!isOfLanguage(model))
      throw new UserError(
        'usage',
        `${path} holds a ${model.kind}, which writes no answers`,
        'leave out --compare, --answers and --metric',
      )
    this.template = templateOf(template ?? chatmlFor(tokenizer))
    this.maxContext = longestContext(trained)
  }

  /** The tokens of a question's prompt, or why the model cannot be asked. */
  promptFor(question: Question): number[] | string {
    try {
      if (question.problem !== undefined) return question.problem
      const prompt = [...this.trained.tokenizer.encode(this.#render(question))]
      const what =
        this.instruction === undefined ? 'the prompt' : 'the prompt with the instruction for the base'
      return prompt.length < this.maxContext
        ? prompt
        : `${what} fills the context of ${this.maxContext} tokens`
    } catch (error) {
      if (error instanceof UnusableConversation || (error instanceof TemplateError && !error.isOverLimit))
        return error.message
      throw error
    }
  }

  #render({ messages: given, tools }: Question): string {
    const { system, hasReasoning } = this.trained.origin?.data?.chats ?? {}
    const whole = [
      ...(given[0]?.role === 'system' ? [] : opening(system)),
      ...given,
      { role: 'assistant', content: '.' },
    ]
    const messages = adaptToTemplate(this.template, { messages: whole, tools, column: '' }).messages.slice(
      0,
      -1,
    )
    const last = messages.findLastIndex(({ role }) => role === 'user')
    if (this.instruction !== undefined && last >= 0)
      messages[last] = { ...messages[last], content: this.instruction(messages[last].content) }
    // A base that thinks by default would reach the length limit before it answers.
    return this.template.ask(messages, tools, this.isBase && !hasReasoning ? { enable_thinking: false } : {})
  }
}

/** @param compare true for the base, or where another model is @throws UserError */
export async function contestantsFor(
  place: string,
  trained: TrainedModel,
  run: SourceRun | null,
  compare: string | true | undefined,
  io: Io,
): Promise<Contestant[]> {
  const own = new Contestant(place, trained)
  if (compare === undefined) return [own]
  const against = (base: TrainedModel) => [
    new Contestant(sideNames.tuned, trained),
    new Contestant(sideNames.base, base, true),
  ]
  const { origin } = trained
  if (compare !== true) {
    const other = await loadModelArgument(compare, undefined, io)
    const found =
      other.origin === undefined && other.adapter === undefined ? await baseModelIn(other.place) : null
    const isBase = found !== null && !found.isIndirect && found.name === origin?.base?.name
    return isBase ? against({ ...other, origin }) : [own, new Contestant(compare, other)]
  }
  const local = run && savedSwarm(run.paths.root)?.run.warmStart
  const theta = await baseParameters(trained, run?.genesis, local && existsSync(local) ? local : undefined)
  if (theta !== null) return against({ ...trained, theta })
  throw new UserError(
    'usage',
    (origin?.base ?? run?.genesis.warmStart) === undefined
      ? `${place} has no base model to compare with`
      : `skein does not know where the base of ${place} is`,
    'name the other model after --compare: a run, a folder or hf://OWNER/NAME',
  )
}
