// Questions to the model on the live page: their limits, and how answers arrive.
import { UserError } from '../base/user-error.js'

export const askLimits = { characters: 2_000, tokens: 128, minutes: 5 } as const

/** The header with the owner's key. A browser lets no other origin send a custom header. */
export const keyHeader = 'x-skein-key'
/** Names the command within an invitation, which the page shows as code. */
export const commandHeader = 'x-skein-command'

/** A piece of the trained model's answer, or of its base's. */
export interface AnswerPart {
  readonly by: 'trained' | 'base'
  /** Such as `version 48`. */
  readonly name?: string
  readonly text?: string
  readonly problem?: string
}

/** Resolves when both have answered, or soon after `stop`. @throws UserError */
export type AskModel = (
  question: string,
  show: (part: AnswerPart) => void,
  stop: AbortSignal,
) => Promise<void>

export const problemText = (error: unknown): string =>
  error instanceof UserError ? `${error.message}; ${error.remedy}` : String(error)

export const ownerOnly =
  'This is only for the user who started the run. On that machine, open the whole address that skein printed at its latest start, with #key.'
