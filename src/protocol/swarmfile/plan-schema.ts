// The part of the recipe's plan that no key of `run` can hold. The genesis stores it, so later releases leave it as it is.
import * as z from 'zod'
import { count, positive } from './values.js'

export const planSchema = z.strictObject({
  learningRate: positive.describe('The peak learning rate of one machine in a short run.'),
  maxLearningRate: positive.optional(),
  shortRun: count.describe('The steps up to which a run counts as short.'),
  lengthPower: positive.describe('Beyond them, the rate falls with this power of the steps.'),
  sequentialSteps: z.int().nonnegative().describe('If the machines take fewer steps each, those get larger.'),
  epochs: count.optional().describe('What `epochs: auto` stands for on one machine.'),
})

export type Plan = z.infer<typeof planSchema>
