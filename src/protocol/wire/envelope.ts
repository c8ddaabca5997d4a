// The envelope of every message: protocol version and run, which are checked before the message itself.
import * as z from 'zod'
import type { RunId } from '../../base/ids.js'
import { type Channel, mainChannel } from '../core/messages.js'
import { decode, encode, MalformedMessage } from './codec.js'
import { name, runIdSchema, whole } from './fields.js'

/** Peers with different protocol versions refuse each other. The package's version is `0.PROTOCOL_VERSION.x`. */
export const PROTOCOL_VERSION = 25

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

const channelSchema = z.strictObject({
  swarm: name.nullable(),
  voice: z.strictObject({ cluster: name, epoch: whole, term: whole }).nullable(),
  hearer: name.nullable(),
}) satisfies z.ZodType<Channel>

const envelopeSchema = z.strictObject({
  skein: z.int().nonnegative(),
  run: runIdSchema,
  message: z.unknown(),
  /** Omitted if there is only one swarm. */
  channel: channelSchema.optional(),
})

/** Encodes a message of `run`. */
export function seal(run: RunId, message: unknown, channel: Channel = mainChannel): Uint8Array {
  const envelope = { skein: PROTOCOL_VERSION, run, message }
  return encode(channel === mainChannel ? envelope : { ...envelope, channel })
}

/**
 * Decodes a message of `run`.
 * @throws ForeignMessage for another protocol version or run, stating the difference
 * @throws MalformedMessage if the message is invalid in any other way
 */
export function open<T>(bytes: Uint8Array, run: RunId, schema: z.ZodType<T>, capBytes: number): T {
  return openOn(bytes, run, schema, capBytes).message
}

/** Decodes a message together with its channel. @throws as `open` */
export function openOn<T>(
  bytes: Uint8Array,
  run: RunId,
  schema: z.ZodType<T>,
  capBytes: number,
): { readonly message: T; readonly channel: Channel } {
  const envelope = decode(bytes, envelopeSchema, capBytes)
  if (envelope.skein !== PROTOCOL_VERSION) throw new ForeignMessage(versionRefusal(envelope.skein))
  if (envelope.run !== run) throw new ForeignMessage(`run ${envelope.run}, ours is ${run}`)
  const checked = schema.safeParse(envelope.message)
  if (!checked.success) {
    const issue = checked.error.issues[0]
    throw new MalformedMessage(`message.${issue.path.map(String).join('.')}: ${issue.message}`)
  }
  return { message: checked.data, channel: envelope.channel ?? mainChannel }
}
