// Lets the training thread ask the main thread for what a step needs from outside: a block of a streamed dataset, the
// average of a team's gradients, or the verdict on the sum that their engines have made.

import { deserializeError, type SerializedError, serializeError } from '../../../base/serialized-error.js'
import type { TokenArray } from '../../../base/tokens.js'
import type { Vector } from '../../../base/vectors.js'
import type { GroupOutcome, JudgeStep } from '../../../protocol/ports/group.js'
import { type AverageGradient, RoundAborted, type StepGradient } from '../../../protocol/ports/trainer.js'

/** A gradient stays in the training thread, where jobs that the main thread sends replace it with the average. */
type Question =
  | { readonly shard: number; readonly block: number }
  | { readonly gradient: Omit<StepGradient, 'values'> }
  | { readonly outcome: GroupOutcome | null }

export type StepRequest = Question & { readonly id: number }

/** The answer to a request, or null if the round is aborted and all requests are given up. */
export type StepAnswer = ({ readonly id: number } & ({ result: unknown } | { error: SerializedError })) | null

/** The main thread's side. */
export const answerTo = ({ id }: StepRequest, result: Promise<unknown>): Promise<StepAnswer> =>
  result.then(
    (value) => ({ id, result: value }),
    (error) => ({ id, error: serializeError(error) }),
  )

/** The training thread's side. */
export class StepRequests {
  readonly #open = new Map<number, (answer: StepAnswer) => void>()
  #ids = 0
  /** The gradient that is being averaged. */
  averaged: Vector | undefined

  constructor(
    private readonly send: (request: StepRequest) => void,
    /** Whether the trainer is closing, after which the main thread answers nothing. */
    private readonly isClosing: () => boolean,
  ) {}

  readonly tokensOf = (shard: number, block: number): Promise<TokenArray> => this.#ask({ shard, block })

  readonly average: AverageGradient = ({ values, ...gradient }) => {
    this.averaged = values
    return this.#ask<boolean>({ gradient }).finally(() => {
      this.averaged = undefined
    })
  }

  readonly judge: JudgeStep = (outcome) => this.#ask({ outcome })

  hear(answer: StepAnswer): void {
    for (const [id, resolve] of this.#open) if (answer === null || answer.id === id) resolve(answer)
  }

  async #ask<Result>(question: Question): Promise<Result> {
    if (this.isClosing()) throw new RoundAborted('the trainer was closed')
    const id = this.#ids++
    this.send({ id, ...question })
    const answer = await new Promise<StepAnswer>((resolve) => this.#open.set(id, resolve))
    this.#open.delete(id)
    if (answer === null) throw new RoundAborted('aborted while it waited for its data or its team')
    if ('error' in answer) throw deserializeError(answer.error)
    return answer.result as Result
  }
}
