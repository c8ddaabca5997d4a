// Why a document gives no text, and the limits on what is read into memory.
import { UserError } from '../../base/user-error.js'
import type { DataFile } from '../corpus/data-file.js'
import { openBytes } from '../formats/bytes.js'

/** A document that gives no text. It is fatal if the user named the file; within a folder, the file is skipped. */
export class Unreadable extends UserError {
  /** @param why follows the name of the file, for example `is encrypted` */
  constructor(path: string, why: string, remedy: string, cause?: unknown) {
    super('data', `${path} ${why}`, remedy, { cause })
  }
}

export const maxUnpackedBytes = 256 * 2 ** 20
/** The maximum nesting depth, far above that of real documents. The XML parser slows down with depth. */
export const maxDepth = 1_000

export const resave = 'open it in its own program, save it as plain text or CSV, and use that file'

export const tooLarge = (path: string, remedy = resave): Error =>
  new Unreadable(
    path,
    `unpacks to more than ${maxUnpackedBytes / 2 ** 20} MiB, the limit for one file`,
    remedy,
  )

/** Counts bytes towards the limit for one file. @throws Unreadable beyond it */
export type Grow = (bytes: number) => void

/** The memory that a list item, a repeated cell or a part of an equation takes besides its text. */
export const bytesPerPiece = 128

/** Makes a counter that limits a reader's output. A small file can repeat a long text or span a huge grid. */
export function sizeLimit(path: string): Grow {
  let size = 0
  return (bytes) => {
    size += bytes
    if (size > maxUnpackedBytes) throw tooLarge(path)
  }
}

export const tooDeep = (path: string): Error =>
  new Unreadable(path, `is nested more than ${maxDepth} levels deep`, resave)

export const withoutPassword = 'save a copy that is not encrypted, and use that file'
export const encrypted = (path: string): Error => new Unreadable(path, 'is encrypted', withoutPassword)

const speaksForItself = (error: unknown): error is Error =>
  error instanceof UserError ||
  (error as Error).name === 'AbortError' ||
  (error as NodeJS.ErrnoException).code === 'ERR_MODULE_NOT_FOUND'

/** Reports a parser's exception as a damaged file. @param what for example `a PDF` */
export const damaged = (path: string, what: string, cause: unknown): Error =>
  speaksForItself(cause)
    ? cause
    : new Unreadable(
        path,
        `is ${what}, but damaged: ${(cause as Error).message.split(/\.(\s|$)/)[0]}`,
        'save or download it again, and use that file',
        cause,
      )

/** @throws Unreadable beyond the limit */
export async function wholeOf(file: DataFile): Promise<Buffer> {
  if (file.bytes > maxUnpackedBytes) throw tooLarge(file.name)
  const pieces: Uint8Array[] = []
  let length = 0
  for await (const piece of openBytes(file)) {
    length += piece.length
    if (length > maxUnpackedBytes) throw tooLarge(file.name)
    pieces.push(piece)
  }
  return Buffer.concat(pieces)
}
