// The files of a streamed dataset as its founder saw them.
//
// Every peer derives the order of the data from this list, and not from the files themselves. So a folder may grow
// without changing which worker reads what.

import * as z from 'zod'
import type { DataFile } from '../corpus/data-file.js'

const positive = z.number().positive()

/**
 * How a file is entered: near any of its `bytes`, only from its `start`, or as a `whole`. `compressed` is like `start`,
 * but its places count decompressed bytes. One that is `unpacked` is read through once, into a cache.
 */
const accessSchema = z.enum(['bytes', 'start', 'compressed', 'whole', 'unpacked'])
export type Access = z.infer<typeof accessSchema>

const fileSchema = z.strictObject({
  /** Relative to its source, with slashes; empty if the source is this file. */
  path: z.string().refine((path) => !path.split(/[/\\]/).includes('..')),
  bytes: z.int().nonnegative(),
  access: accessSchema,
  /** The bytes of its documents, if it is unpacked. */
  length: z.int().nonnegative().optional(),
  /** Set if only this file of an archive is meant, or this sheet of a workbook. */
  member: z.string().optional(),
  sheet: z.string().optional(),
  /** The size of its index, if it has one. */
  indexBytes: z.int().nonnegative().optional(),
  /** A hash of its content, by which a copy is recognized and a change is noticed. */
  digest: z.string().optional(),
})

const sourceSchema = z.strictObject({
  /** Its address at a commit, if it is on the hub. */
  address: z.string().optional(),
  /** Its share of the training tokens. */
  share: positive,
  /** Set if the files hold token ids: the column of Parquet files, or `raw`. */
  ids: z.string().optional(),
  /** The factor by which its compressed files grow. */
  growth: positive,
  /** The longest way that was seen between two places at which a file can be entered. */
  grain: positive,
  /** The hashes of the pieces that are held out. No source of the run is trained on them. */
  heldOut: z.array(z.number()),
  files: z.array(fileSchema).min(1),
  /** Set if its passages keep the length of an earlier stage, because cursors count them. */
  passageBytes: positive.optional(),
  /** The most tokens that one of its shards skips at the start of a stage. */
  mostSkipped: z.int().nonnegative().optional(),
  /** Set if it came after training had begun, so that copies of what it holds out may have been trained on. */
  isLate: z.literal(true).optional(),
})

const fileListSchema = z.strictObject({
  seed: z.number(),
  shards: z.int().positive(),
  sources: z.array(sourceSchema).min(1),
  /** The sources of earlier stages, with their place in each shard. What they held out is still not trained on. */
  dropped: z.array(sourceSchema.extend({ places: z.array(z.array(z.number())) })).optional(),
})

export type ListedFile = z.infer<typeof fileSchema>
export type ListedSource = z.infer<typeof sourceSchema>
export type FileList = z.infer<typeof fileListSchema>

export type OpenFile = (file: ListedFile) => Promise<DataFile>

/** Enough for several million files. */
export const maxFileListBytes = 2 ** 28

export const fileListBytes = (list: FileList): Uint8Array => new TextEncoder().encode(JSON.stringify(list))

export const parseFileList = (bytes: Uint8Array): FileList =>
  fileListSchema.parse(JSON.parse(new TextDecoder().decode(bytes)))
