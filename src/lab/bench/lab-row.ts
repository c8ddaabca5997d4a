// A row of `skein bench lab`: the cost of simulating a swarm, and of its training.
import * as z from 'zod'

export const labRowSchema = z.strictObject({
  what: z
    .enum(['first run', 'next run', 'toy'])
    .describe(
      'The first and the second run of a process with real gradients, or peers that train a toy model.',
    ),
  peers: z.number().int().positive(),
  parameters: z.number().int().positive(),
  versions: z.number().int().positive(),
  steps: z.number().int().positive().describe('Local steps of all peers together.'),
  startSeconds: z
    .number()
    .nonnegative()
    .describe('Processor time before the first round, for program, dataset and engine; 0 for the toy.'),
  gradientSeconds: z
    .number()
    .nonnegative()
    .describe('Processor time for training and validation; 0 for the toy.'),
  simulatorSeconds: z.number().positive().describe('The rest of the processor time.'),
  eventsPerSecond: z
    .number()
    .positive()
    .nullable()
    .describe("Events of all peers per second of the simulator's processor time; only for the toy."),
})
export type LabRow = z.infer<typeof labRowSchema>
