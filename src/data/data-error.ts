// Error messages about a corpus: the path, the reason and the remedy.

import { lstatSync } from 'node:fs'
import { UserError } from '../base/user-error.js'
import type { LeftOut } from '../protocol/ports/corpus-summary.js'

export class DataError extends UserError {
  constructor(message: string, remedy: string, cause?: unknown) {
    super('data', message, remedy, cause === undefined ? undefined : { cause })
  }
}

export const dataError = (message: string, remedy: string, cause?: unknown): UserError =>
  new DataError(message, remedy, cause)

/** A table or record lacks the column with the text. */
export class MissingColumn extends DataError {}

/** The files of a streamed dataset cannot be had at the moment. Unlike damage, this never makes a run skip them. */
export class Outage extends DataError {
  /** Tells it from other errors once it has left its thread. */
  readonly code = 'outage'
}

/** The hub says that it does not have a revision, or a file at a commit. */
export class NotOnHub extends Outage {}

/** Whether an error is the fault of a file's content, and so recurs on every machine. */
export const isDamage = (error: unknown): error is UserError =>
  error instanceof UserError && error.kind === 'data' && !(error instanceof Outage)

/** The entry for a file that is skipped. It leaves the path out of the reason, so that equal reasons are listed together. */
export const skippedFor = ({ message, remedy }: UserError, path: string, bytes?: number): LeftOut => ({
  path,
  bytes,
  remedy,
  why: message.startsWith(`${path} `) ? `it${message.slice(path.length)}` : message,
})

/** Where most commands take the path of a text from. */
export const whereNamed = ', in --corpus or in run.data.corpus of the swarm file'

/** Runs `read` and removes `--corpus` from its error's remedy, for commands that take the path as an argument. */
export async function ofArgument<T>(read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    if (!(error instanceof UserError)) throw error
    throw new UserError(error.kind, error.message, error.remedy.replace(whereNamed, ''), { cause: error })
  }
}

/** A file or folder that cannot be opened or read. */
export function unreadableError(path: string, cause: unknown): UserError {
  if (cause instanceof UserError) return cause
  const { code, message } = cause as NodeJS.ErrnoException
  switch (code) {
    case 'ENOENT':
      if (isLink(path))
        return dataError(`${path} is a broken link`, 'fix the link, or name the file itself', cause)
      return dataError(
        `there is no corpus at ${path}`,
        `check the path${whereNamed}${path === 'chats.jsonl' ? '; `skein example` writes a small dataset of that name' : ''}`,
        cause,
      )
    case 'ENOTDIR':
      return dataError(
        `there is no corpus at ${path}: a part of the path is a file, not a folder`,
        `check the path${whereNamed}`,
        cause,
      )
    case 'EACCES':
    case 'EPERM':
      return dataError(
        `the corpus ${path} cannot be read: permission denied (${code})`,
        'change its permissions, or choose another dataset',
        cause,
      )
    default:
      return dataError(
        `the corpus ${path} cannot be read: ${message}`,
        'check the disk and the path, or choose another dataset',
        cause,
      )
  }
}

const isLink = (path: string): boolean =>
  lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true

export const notTextError = (path: string, what: string): UserError =>
  dataError(
    `${path} is not UTF-8 text: ${what}`,
    'remove the invalid bytes, for example with `iconv -c -f UTF-8 -t UTF-8`, or remove the file from the corpus',
  )

export const brokenPacking = (path: string, format: 'gzip' | 'zstd', why: string): UserError =>
  dataError(
    `${path} is not a complete ${format} file: ${why}`,
    `download the file again (${format} -t checks it), or unpack it`,
  )

export function noTextIn(corpus: string, leftOut: readonly LeftOut[]): Error {
  const first = leftOut.find(({ remedy }) => remedy !== undefined) ?? leftOut.at(0)
  const others = leftOut.length > 1 ? `, and ${leftOut.length - 1} more were skipped` : ''
  const why =
    first === undefined
      ? 'it contains only empty or hidden files'
      : `${first.path} was skipped because ${first.why}${others}`
  return dataError(
    `${corpus} has no text: ${why}`,
    first?.remedy ??
      'add .txt, .csv, .jsonl or .parquet files (.gz or .zst will do, too), or choose another folder',
  )
}
