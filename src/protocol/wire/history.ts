// Schemas of a run's history: how peers ask for it, and the records that belong in it.

import * as z from 'zod'
import type { EventRecord } from '../core/reports.js'
import type { RecordOf, RunRecord } from '../records.js'
import { changeSchema } from '../swarmfile/genesis.js'
import { stopSchema } from '../swarmfile/stop-schema.js'
import {
  assignmentIdSchema,
  bytesSchema,
  entryText,
  name,
  type Parsed,
  runIdSchema,
  speed,
  whole,
} from './fields.js'
import { sitesTableFields } from './sites.js'
import { clusterRowSchema, peerStatusSchema, tunedSchema } from './status.js'
import { timeRowsSchema } from './time-spent.js'

/** A request for so many, and a piece of this size, fit into a control message. */
export const MAX_SESSIONS = 2_000
export const PIECE_BYTES = 48 * 1024

/** The time of a peer's start and a random number, so that sessions sort by age. */
export const sessionSchema = z.string().regex(/^[0-9a-f]{20}$/)

export type HistoryRequest = Parsed<typeof historyRequestSchema>
export const historyRequestSchema = z.strictObject({
  run: runIdSchema,
  /** The bytes that the sender has, by session. */
  sizes: z.record(sessionSchema, whole),
  /** Whether it relies on this donor for the end of the run. */
  follows: z.boolean(),
})

export type HistoryAnswer = Parsed<typeof historyAnswerSchema>
export const historyAnswerSchema = z.strictObject({
  /** Null if the peer that asked lacks nothing. */
  piece: z.strictObject({ session: sessionSchema, offset: whole, deflated: bytesSchema }).nullable(),
  hasMore: z.boolean(),
  /** Whether the run has finished and nothing will be added. */
  isFinal: z.boolean(),
})

const [number, string, flag] = [z.number(), z.string(), z.boolean()]
const [version, assignment, reason] = [whole, assignmentIdSchema, entryText]
const [nullable, optional] = [number.nullable(), number.optional()]
const exact = z.object({ right: whole, of: whole }).optional()
const totals = z.record(string, number)
const member = { name, id: string, cluster: string }
const round = { worker: name, assignment, steps: number, batchShare: optional, loss: number, speed }

const fields = {
  leader: { term: whole, leader: name, id: string, reason },
  voters: { voters: z.array(name), next: z.array(name).nullable(), reason },
  joined: { ...member, replica: flag },
  left: { ...member, reason },
  paused: { member: name, paused: flag, forData: z.literal(true).optional() },
  assigned: {
    assignment,
    worker: name,
    version,
    steps: number,
    shard: whole,
    position: number,
    speed: nullable,
    maxSpeed: nullable,
    learningRate: number,
    window: whole,
  },
  applied: {
    ...round,
    version,
    term: whole,
    index: whole,
    fragment: optional,
    staleness: whole,
    parts: z.array(z.object(round)).optional(),
    totalSteps: optional,
    apart: optional,
    lossBefore: optional,
  },
  expired: { assignment, worker: name, reason },
  tuned: { index: whole, ...tunedSchema.shape },
  outlook: peerStatusSchema.shape.outlook.unwrap().shape,
  changed: changeSchema.shape,
  'stop-rule': { stop: stopSchema },
  homes: sitesTableFields,
  clusters: { clusters: z.array(clusterRowSchema) },
  'time-spent': { machines: timeRowsSchema },
  validated: {
    version,
    loss: number,
    perplexity: nullable,
    accuracy: optional,
    exact,
    sources: totals.optional(),
    steps: optional,
    tokens: optional,
  },
  sample: { version, prompt: string, text: string },
  answers: {
    version,
    answers: z.array(z.object({ question: string, expected: string, answer: string })),
    exact,
  },
  drift: { version, changed: number, example: z.object({ question: string, before: string, after: string }) },
  'run-finished': {
    reason,
    ok: flag,
    versions: whole,
    steps: number,
    tokens: number,
    lossBefore: nullable,
    loss: nullable,
    perplexity: nullable,
    seconds: number,
    meanStaleness: number,
    maxStaleness: number,
    utilisation: totals,
    bytes: totals,
    sentBy: totals,
    interClusterBytes: number,
  },
} satisfies {
  [Type in RunRecord['type']]?: Record<Exclude<keyof RecordOf<Type>, keyof EventRecord>, z.ZodType>
}

const common = { time: z.iso.datetime(), peer: name, type: string }
const schemas = new Map<unknown, z.ZodType>(
  Object.entries(fields).map(([type, own]) => [type, z.object({ ...common, ...own })]),
)

export const belongsInHistory = (record: RunRecord): boolean =>
  schemas.has(record.type) && !('isPrivate' in record)

/** Null if the line is no record of a history, for example because a crash cut it short. */
export function historyRecordOf(line: string): EventRecord | null {
  try {
    const value = JSON.parse(line)
    return (schemas.get(value.type)?.parse(value) as EventRecord | undefined) ?? null
  } catch {
    return null
  }
}
