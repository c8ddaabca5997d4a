// A file of a corpus, local or remote, with random access to its bytes.
import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { unreadableError } from '../data-error.js'

/** Separates the cells of a table. */
export type Separator = ',' | ';' | '\t' | '|'

/**
 * How a quote inside a quoted cell is written: doubled, or after a backslash. With `letters`, quotes mean
 * nothing special.
 */
export type Quotes = 'doubled' | 'escaped' | 'letters'

export interface TableDialect {
  readonly kind: 'table'
  readonly separator: Separator
  readonly quotes: Quotes
}

/** A program for chats between people. */
export interface Messenger {
  readonly name: string
  /** The field of its export that has the text of a message. */
  readonly column?: string
  /** Who writes at the beginning of the chat, if it can be read as conversations. */
  readonly speakers?: readonly string[]
}

export type DocumentKind = 'pdf' | 'docx' | 'xlsx' | 'epub' | 'rtf' | 'mail' | 'mbox' | 'zip'

/** The format of a file. */
export type FileFormat = { readonly messenger?: Messenger } & (
  | { readonly kind: 'text' | 'html' | 'parquet' | 'arrow' | 'ids' }
  /** JSON: one record per line, one list of records, or records that span several lines. */
  | { readonly kind: 'json-lines' | 'json-list' | 'json-values' }
  | TableDialect
  | { readonly kind: DocumentKind }
)

export interface DataFile {
  /** Its format, if already known. */
  readonly form?: FileFormat
  /** Path or name. The extension hints at the format; messages quote it. */
  readonly name: string
  /** Receives the share of its rows that is done, from readers that load many rows at once. */
  readonly onRows?: (share: number) => void
  readonly bytes: number
  /** Modification time in ms since 1970, for local files only. */
  readonly changed?: number
  /** For local files: differs after any change, even one that keeps the size and the modification time. */
  readonly stamp?: string
  /** For a file on the hub: the first 16 hex digits of its hash, and then those of its index. */
  readonly digest?: string
  /** If this is a section of a larger file: the offset where the section begins. */
  readonly from?: number
  /** Set if it is skipped when it cannot be read, as is a document that happens to lie in a folder. */
  readonly isOptional?: boolean
  /** Set if it comes from an archive in a folder. */
  readonly isPacked?: boolean
  /** Its name in the archive that holds it. */
  readonly member?: string
  /** For a workbook: the only sheet to read. */
  readonly sheet?: string
  /** For a `.bin` of Megatron: the index beside it. */
  readonly index?: DataFile
  /** Reads all bytes from `start` up to `end`, which must not exceed the size. @throws UserError */
  read(start: number, end: number): Promise<Uint8Array>
  /** For a file on the hub: reads like `read`, but downloads only these bytes and does not keep them. */
  readonly fetch?: DataFile['read']
  /** Gives its decompressed bytes, if they are not to be read from front to back as usual. */
  readonly stream?: () => AsyncGenerator<Uint8Array, void, undefined>
  /** Whether the file has changed since it was opened; for local files only. */
  readonly since?: () => FileChange
}

/** A file may be written to while it is read. */
export type FileChange = 'same' | 'grown' | 'changed'

/** Where the index of a file would be; null if such a file has none. */
export const indexPathOf = (path: string): string | null =>
  path.endsWith('.bin') ? path.replace(/bin$/, 'idx') : null

/** @throws UserError if it does not exist or may not be read */
export async function localFile(path: string): Promise<DataFile> {
  try {
    const { size, mtimeMs, ctimeMs, ino } = await stat(path)
    const index = indexPathOf(path)
    return {
      name: path,
      bytes: size,
      changed: mtimeMs,
      stamp: `${ino} ${size} ${mtimeMs} ${ctimeMs}`,
      ...(index !== null && existsSync(index) && { index: await localFile(index) }),
      read: (start, end) => readLocal(path, start, end),
      since: () => sinceThen(path, size, mtimeMs),
    }
  } catch (error) {
    throw unreadableError(path, error)
  }
}

function sinceThen(path: string, bytes: number, changed: number): FileChange {
  const now = statSync(path, { throwIfNoEntry: false })
  if (now === undefined || (now.size === bytes && now.mtimeMs === changed)) return 'same'
  return now.size > bytes ? 'grown' : 'changed'
}

/**
 * Up to this size files are read synchronously, which is ten times as fast: a corpus may be thousands of
 * small files.
 */
const smallBytes = 2 ** 16

async function readLocal(path: string, start: number, end: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(end - start)
  try {
    if (bytes.length <= smallBytes) readAtOnce(path, start, bytes)
    else await readSlowly(path, start, bytes)
    return bytes
  } catch (error) {
    throw unreadableError(path, error)
  }
}

function readAtOnce(path: string, start: number, bytes: Uint8Array): void {
  const file = openSync(path, 'r')
  try {
    for (let at = 0; at < bytes.length;) at += some(readSync(file, bytes, at, bytes.length - at, start + at))
  } finally {
    closeSync(file)
  }
}

async function readSlowly(path: string, start: number, bytes: Uint8Array): Promise<void> {
  await using file = await open(path, 'r')
  for (let at = 0; at < bytes.length;)
    at += some((await file.read(bytes, at, bytes.length - at, start + at)).bytesRead)
}

function some(read: number): number {
  if (read === 0) throw new Error('it became shorter while it was being read')
  return read
}
