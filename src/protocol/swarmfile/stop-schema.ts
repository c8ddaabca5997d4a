// The schema of `run.stop`: when a run ends.
import * as z from 'zod'
import { count, positive } from './values.js'

export const stopSchema = z.strictObject({
  versions: count.optional().describe('Stop after this many versions.'),
  steps: count.optional().describe('Stop after this many local steps by all workers together.'),
  tokens: count.optional().describe('Stop after this many training tokens.'),
  epochs: z
    .union([positive, z.literal('auto')], { error: 'write a number of epochs, or auto' })
    .optional()
    .describe(
      'Stop after this many epochs. With `auto`, smaller datasets get more epochs, and the run stops early if the validation loss rises.',
    ),
  loss: positive
    .optional()
    .describe('Stop once the validation loss has reached this value, in nats per token.'),
  minutes: positive
    .optional()
    .describe('Stop after this many minutes. Time during which every peer is stopped does not count.'),
  until: z.iso
    .datetime({ offset: true, error: 'write a date, a time and a zone, as in 2027-03-01T07:00:00+01:00' })
    .optional()
    .describe("Stop at this instant, by the leader's clock, such as `2027-03-01T07:00:00+01:00`."),
})

export type StopConfig = z.infer<typeof stopSchema>

/** Without `epochs: auto`, which only stands in for an end that nobody named. */
export const namedLimits = ({ epochs, ...others }: StopConfig): StopConfig =>
  typeof epochs === 'number' ? { ...others, epochs } : others
