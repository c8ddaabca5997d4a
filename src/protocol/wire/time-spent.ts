// How a machine has spent its time since the first round of a start, as it tells its leader.

import * as z from 'zod'
import { sum } from '../../base/statistics.js'
import { name, type Parsed } from './fields.js'

export const timeUses = [
  'computing',
  'data',
  'gradients',
  'transfers',
  'saving',
  'waiting',
  'validation',
] as const
export type TimeUse = (typeof timeUses)[number]

/** In ms. Every moment counts for one use, and a moment in which the machine computes counts for no other. */
export type TimeSpent = TimeOfStart['ms']

export type TimeOfStart = Parsed<typeof timeOfStartSchema>
export const timeOfStartSchema = z.strictObject({
  /** Any number that tells a machine's starts apart. */
  start: z.number(),
  ms: z.record(z.enum(timeUses), z.number().nonnegative()),
})

export const totalOf = (ms: TimeSpent): number => sum(Object.values(ms))

export const shareOf = (ms: TimeSpent, use: TimeUse): number => ms[use] / (totalOf(ms) || 1)

/** The most machines in a table. */
export const MAX_TIME_ROWS = 32

export type TimeRow = Parsed<typeof rowSchema>
const rowSchema = timeOfStartSchema.extend({ name })
export const timeRowsSchema = z.array(rowSchema).max(MAX_TIME_ROWS).readonly()
