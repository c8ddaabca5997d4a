// The envelope of every message: protocol version and run, which are checked before the message itself.
import * as z from 'zod'
import type { RunId } from '../../base/ids.js'
import { decode, encode, MalformedMessage } from './codec.js'
import { runIdSchema } from './fields.js'

/** Peers with different protocol versions refuse each other. The package's version is `0.PROTOCOL_VERSION.x`. */
export const PROTOCOL_VERSION = 32

/** Describes another peer's protocol version, and says which machine to upgrade. @param own that of the reader */
export function versionMismatch(
  theirs: number,
  own = PROTOCOL_VERSION,
): { readonly what: string; readonly remedy: string } {
  return {
    what: `it uses protocol version ${theirs}, and this machine version ${own}`,
    remedy: `upgrade ${theirs < own ? 'that' : 'this'} machine to skein 0.${Math.max(theirs, own)}`,
  }
}

/** The same in one line, as the reason for a refusal. */
export function versionRefusal(theirs: number, own = PROTOCOL_VERSION): string {
  const { what, remedy } = versionMismatch(theirs, own)
  return `${what}; ${remedy}`
}

/** A valid message for another run or protocol version. */
export class ForeignMessage extends Error {
  override readonly name = 'ForeignMessage'
  constructor(readonly reason: string) {
    super(reason)
  }
}

const envelopeSchema = z.strictObject({
  skein: z.int().nonnegative(),
  run: runIdSchema,
  message: z.unknown(),
})

/** Encodes a message of `run`. */
export const seal = (run: RunId, message: unknown): Uint8Array =>
  encode({ skein: PROTOCOL_VERSION, run, message })

/**
 * Decodes a message of `run`.
 * @throws ForeignMessage for another protocol version or run, stating the difference
 * @throws MalformedMessage if the message is invalid in any other way
 */
export function open<T>(bytes: Uint8Array, run: RunId, schema: z.ZodType<T>, capBytes: number): T {
  const envelope = decode(bytes, envelopeSchema, capBytes)
  if (envelope.skein !== PROTOCOL_VERSION) throw new ForeignMessage(versionRefusal(envelope.skein))
  if (envelope.run !== run) throw new ForeignMessage(`run ${envelope.run}, ours is ${run}`)
  const checked = schema.safeParse(envelope.message)
  if (!checked.success) {
    const issue = checked.error.issues[0]
    throw new MalformedMessage(`message.${issue.path.map(String).join('.')}: ${issue.message}`)
  }
  return checked.data
}
