// Converts whatever libraries throw into an Error or a readable message.

import type { Diagnosis, DialFailure } from '../protocol/ports/probe.js'

export const asError = (thrown: unknown): Error =>
  thrown instanceof Error ? thrown : new Error(String(thrown))

export const messageOf = (thrown: unknown): string => asError(thrown).message

/** A failed dial whose cause skein has recognized. */
export class DialError extends Error {
  constructor(
    message: string,
    readonly diagnosis: Diagnosis,
  ) {
    super(message)
  }
}

/** The innermost cause, which says the most: libp2p nests the causes of a failed dial. */
function rootOf(error: unknown): unknown {
  if (error instanceof AggregateError && error.errors.length > 0) return rootOf(error.errors[0])
  return error instanceof Error && error.cause instanceof Error ? rootOf(error.cause) : error
}

export const innermost = (error: unknown): string => messageOf(rootOf(error))

/** Explains why a dial failed. */
export function dialFailure(error: unknown): string {
  const message = innermost(error)
  if (message.includes('does not match expected remote peer id')) return anotherPeerAnswers
  return unreadable.test(message) ? unreadableAnswer : message
}

/** Explains why a dial failed, with the diagnosis from which a remedy is chosen. */
export function diagnosed(error: unknown): DialFailure {
  const root = rootOf(error)
  return { reason: dialFailure(error), ...(root instanceof DialError && root.diagnosis) }
}

export const anotherPeerAnswers = 'a different peer answers there'

/** What libp2p reports when it cannot parse the other end's handshake. */
const unreadable = /^Message length |missing newline/
const unreadableAnswer = 'its answer is unreadable; all peers of a private network need its key (--psk)'
