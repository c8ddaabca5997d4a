// The size of control messages in virtual time: the same number of bytes that a real peer would send.

import { runId } from '../../../base/ids.js'
import { memoized } from '../../../base/memoized.js'
import type { Message } from '../../../protocol/core/messages.js'
import { encode } from '../../../protocol/wire/codec.js'
import { seal } from '../../../protocol/wire/envelope.js'

/** Every message is preceded by its length. */
const prefixBytes = 2
/** Size of the envelope, which is the same in every run. The null message inside takes one byte. */
const envelopeBytes = seal(runId('0'.repeat(64)), null).byteLength - 1

/** Remembered, because the same message is often sent to many peers. */
export const messageBytes = memoized(
  (message: Message) => prefixBytes + envelopeBytes + encode(message).byteLength,
)
