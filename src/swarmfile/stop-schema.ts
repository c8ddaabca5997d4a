// The schema of `run.stop`: when a run ends.
import * as z from 'zod'
import { count, positive } from './values.js'

export const stopSchema = z.strictObject({
  versions: count.optional().describe('Stop after this many versions.'),
  steps: count.optional().describe('Stop after this many local steps by all workers together.'),
  tokens: count.optional().describe('Stop after this many training tokens.'),
  loss: positive
    .optional()
    .describe('Stop once the validation loss has reached this value, in nats per token.'),
  minutes: positive.optional().describe('Stop after this many minutes.'),
})

export type StopConfig = z.infer<typeof stopSchema>
