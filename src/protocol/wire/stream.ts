// The schemas of what messages and entries say about a streamed dataset.

import * as z from 'zod'
import { type Bookmark, type Cursor, maxCursorPlaces, type StreamOrder } from '../inner/token-stream.js'
import { exactly, index, whole } from './fields.js'

export const cursorSchema = exactly<Cursor>()(
  z.strictObject({ block: z.int(), places: z.array(whole).max(maxCursorPlaces).readonly() }),
)

export const bookmarkSchema = exactly<Bookmark>()(
  z.strictObject({ cursor: cursorSchema, position: whole, epochSteps: index.optional() }),
)

export const streamOrderSchema = exactly<StreamOrder>()(
  z.strictObject({ cursor: cursorSchema.optional(), readAheadTo: whole, scheduled: whole }),
)
