// Errors as plain data, because messages between threads preserve neither their class nor their fields.
import { type ErrorKind, UserError } from './user-error.js'

export interface SerializedError {
  readonly message: string
  readonly stack: string
  /** The error's own strings and numbers, such as the `code` of a system error. */
  readonly fields: Readonly<Record<string, string | number>>
}

export function serializeError(thrown: unknown): SerializedError {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown))
  const plain = Object.entries(error).filter(([, value]) => ['string', 'number'].includes(typeof value))
  return { message: error.message, stack: error.stack ?? '', fields: Object.fromEntries(plain) }
}

/** A UserError if it was one, otherwise an Error whose cause is the original stack trace. */
export function deserializeError({ message, stack, fields }: SerializedError): Error {
  if (typeof fields.remedy === 'string')
    return new UserError(fields.kind as ErrorKind, message, fields.remedy)
  return Object.assign(new Error(message, { cause: stack }), fields)
}
