// Explains file errors to the user: the path, the cause and what to do about it.
import { UserError } from '../../base/user-error.js'

export class StoreError extends UserError {
  constructor(
    readonly path: string,
    message: string,
    remedy: string,
    options?: ErrorOptions,
  ) {
    super('storage', message, remedy, options)
  }
}

interface Explanation {
  readonly why: string
  readonly remedy: string
}

const elsewhere = 'choose another folder with --out'
const again = 'run the command again'
const explanations: Readonly<Record<string, Explanation>> = {
  ENOSPC: {
    why: 'the disk is full',
    remedy: `free some space, then ${again}`,
  },
  EDQUOT: {
    why: 'the disk quota is used up',
    remedy: `free some space, then ${again}`,
  },
  EROFS: { why: 'the file system is read-only', remedy: elsewhere },
  EACCES: { why: 'permission was denied', remedy: `change the permissions, or ${elsewhere}` },
  EPERM: { why: 'the operation is not permitted', remedy: `change the permissions, or ${elsewhere}` },
  ENOENT: { why: 'it does not exist', remedy: 'check the path' },
  ENOTDIR: { why: 'part of the path is a file, not a folder', remedy: `check the path, or ${elsewhere}` },
  EISDIR: { why: 'it is a folder, not a file', remedy: `check the path, or ${elsewhere}` },
  EMFILE: { why: 'this process has too many files open', remedy: 'raise the limit (ulimit -n)' },
  ENFILE: { why: 'this machine has too many files open', remedy: 'close other programs' },
  EIO: {
    why: 'the device failed',
    remedy: `check the disk (its log, its cable), then ${again}`,
  },
}

/** Wraps the error of a file operation; `doing` is a verb such as `write`. A StoreError stays as it is. */
export function storeError(doing: string, path: string, cause: unknown): StoreError {
  if (cause instanceof StoreError) return cause
  const code = errorCode(cause)
  const known = code === null ? undefined : explanations[code]
  const { why, remedy } = known ?? {
    why: cause instanceof Error ? cause.message : String(cause),
    remedy: `check the disk and the path, then ${again}`,
  }
  const label = known === undefined ? '' : ` (${code})`
  return new StoreError(path, `cannot ${doing} ${path}: ${why}${label}`, remedy, { cause })
}

/** For the `catch` of a file operation: throws its error as `storeError` wraps it. */
export const failedTo = (doing: string, path: string) => (cause: unknown) => {
  throw storeError(doing, path, cause)
}

/** For the `catch` of a read: gives `fallback` if the path does not exist, and is like `failedTo` otherwise. */
export function ifMissing<const Fallback>(path: string, fallback: Fallback) {
  return (cause: unknown): Fallback => {
    if (errorCode(cause) === 'ENOENT') return fallback
    throw storeError('read', path, cause)
  }
}

/**
 * Like `storeError`, for a system error that nothing has explained yet. Null if the user could not fix it: a
 * missing file, for one, may well be the program's own fault.
 */
export function storeErrorIn(error: unknown): StoreError | null {
  const code = errorCode(error)
  if (error instanceof StoreError || code === null || code === 'ENOENT' || !(code in explanations))
    return null
  const { path = 'a file' } = error as NodeJS.ErrnoException
  return storeError('use', path, error)
}

/** Completes the remedy of a file error for a run that has begun. Not every command has that option: a lab does not. */
export const withResume = (error: unknown): unknown =>
  error instanceof UserError && error.remedy.endsWith(`, then ${again}`)
    ? Object.assign(error, { remedy: `${error.remedy}, with --resume where it has that option` })
    : error

/** The system's code for an error, such as ENOENT; null if it has none. */
export function errorCode(error: unknown): string | null {
  const code = error instanceof Error && 'code' in error ? error.code : null
  return typeof code === 'string' ? code : null
}
