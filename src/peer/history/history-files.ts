// The folder `history` of a run, and how pieces of it are copied. A byte has the same place in every copy, so the
// peers of one folder can write at once without a lock.

import { randomBytes } from 'node:crypto'
import { constants, existsSync, readdirSync } from 'node:fs'
import { copyFile, open, readFile, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import type { Version } from '../../base/ids.js'
import type { HistoryAnswer, HistoryPiece, HistoryRequest } from '../../protocol/ports/history.js'
import { MAX_SESSIONS, PIECE_BYTES, sessionSchema } from '../../protocol/wire/history.js'
import { ensureFolder } from '../store/versioned-files.js'

type Sizes = HistoryRequest['sizes']

export const newSession = (): string =>
  Date.now().toString(16).padStart(12, '0') + randomBytes(4).toString('hex')

export const sessionPath = (folder: string, session: string): string => join(folder, `${session}.jsonl`)

/** Oldest first. */
export const sessionsIn = (folder: string): string[] =>
  (existsSync(folder) ? readdirSync(folder) : [])
    .flatMap((file) => sessionSchema.safeParse(/^(.*)\.jsonl$/.exec(file)?.[1]).data ?? [])
    .sort()

export async function sizesIn(folder: string): Promise<Sizes> {
  const sizeOf = async (session: string) => [session, (await stat(sessionPath(folder, session))).size]
  return Object.fromEntries(await Promise.all(sessionsIn(folder).slice(-MAX_SESSIONS).map(sizeOf)))
}

/** The oldest piece that a copy with these sizes lacks. */
export async function nextPiece(folder: string, theirs: Sizes): Promise<Omit<HistoryAnswer, 'isFinal'>> {
  const named = Object.keys(theirs).sort()
  const oldest = named.length < MAX_SESSIONS ? '' : named[0]
  const lacking = Object.entries(await sizesIn(folder)).filter(
    ([session, size]) => session >= oldest && size > (theirs[session] ?? 0),
  )
  if (lacking.length === 0) return { piece: null, hasMore: false }
  const [[session, size]] = lacking
  const offset = theirs[session] ?? 0
  const file = await open(sessionPath(folder, session))
  const { buffer, bytesRead } = await file
    .read(Buffer.alloc(PIECE_BYTES), 0, PIECE_BYTES, offset)
    .finally(() => file.close())
  const deflated = deflateRawSync(buffer.subarray(0, bytesRead))
  return { piece: { session, offset, deflated }, hasMore: lacking.length > 1 || offset + bytesRead < size }
}

/** @throws Error unless the piece continues the sizes that were asked with, or if it cannot be written */
export async function savePiece(
  folder: string,
  asked: Sizes,
  { session, offset, deflated }: HistoryPiece,
): Promise<void> {
  const bytes = inflateRawSync(deflated, { maxOutputLength: PIECE_BYTES })
  if (offset !== (asked[session] ?? 0) || bytes.length === 0)
    throw new Error('a piece does not continue this copy')
  await ensureFolder(folder)
  const file = await open(sessionPath(folder, session), constants.O_WRONLY | constants.O_CREAT)
  await file.write(bytes, 0, bytes.length, offset).finally(() => file.close())
}

/**
 * Moves the records of the versions after this one to another folder, because a next stage gives their numbers to others.
 * Every machine cuts a session at the same byte, so their copies still agree.
 */
export async function abandonAfter(version: Version, folder: string, aside: string): Promise<void> {
  for (const session of sessionsIn(folder)) {
    const path = sessionPath(folder, session)
    // In latin1, a character's index is that of its byte.
    const text = await readFile(path, 'latin1')
    const first = text.matchAll(versioned).find(([, made]) => Number(made) > version)
    if (first === undefined) continue
    await ensureFolder(aside)
    await copyFile(path, sessionPath(aside, session))
    await truncate(path, first.index)
  }
}

const versioned = /^.*?"type":"(?:applied|validated)".*?"version":(\d+)/gm
