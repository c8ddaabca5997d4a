// The messages between a peer and a trainer in another process. docs/reference/trainer-protocol.md explains them.
import * as z from 'zod'
import { tensorsSchema } from '../model/external.js'

/** Raised when a message changes, together with the one in python/skein/link.py. */
const TRAINER_PROTOCOL = 2

/** Tells a trainer where its peer listens: HOST:PORT:SECRET. */
export const ADDRESS_VARIABLE = 'SKEIN_TRAINER'

export const helloSchema = z.object({
  /** A loop of version 1 takes one step at a time, and does not answer `finish`. */
  protocol: z.literal([1, TRAINER_PROTOCOL]),
  tensors: tensorsSchema,
  device: z.string().max(200),
  ranks: z.number().int().positive(),
  steps: z.number().int().positive().nullish(),
})

export type Hello = z.infer<typeof helloSchema>

export const replySchema = z.object({
  /** Null if it is not finite. */
  loss: z.number().nullish(),
  validationLoss: z.number().optional(),
  /** A loop has ended instead of taking the step. */
  ended: z.literal(true).optional(),
  /** The losses of the steps that a loop took before the last one, if it was granted several. */
  earlier: z.array(z.number().nullable()).optional(),
  /** In place of a loop's answer. The request is then repeated. */
  warning: z.string().optional(),
  /** A loop cannot share its training, and starting it again would not help. */
  mistake: z.object({ what: z.string(), remedy: z.string() }).optional(),
})

export type Reply = z.infer<typeof replySchema>

export type Request =
  | { readonly do: 'write' | 'load' | 'subtract'; readonly file: string }
  | { readonly do: 'rebase'; readonly file: string; readonly since: string }
  | {
      readonly do: 'step'
      readonly progress: number
      /** The progress at each further step that it may take before it answers. */
      readonly later: readonly number[]
      readonly seed: number
      readonly hasCompany: boolean
    }
  | { readonly do: 'finish'; readonly progress: number; readonly file: string | null }
