// Splits a message that is too large for one frame into equivalent smaller ones.
import type { RunId } from '../../base/ids.js'
import type { Address, Append, Message } from '../core/messages.js'
import { CONTROL_CAP_BYTES } from './codec.js'
import { seal } from './envelope.js'

/**
 * Encodes a message as frames, in the order in which to send them. There is only one frame unless the
 * message has too many entries or addresses.
 *
 * @throws RangeError if the message is too large and cannot be split
 */
export function sealedFrames(run: RunId, message: Message): readonly Uint8Array[] {
  const bytes = seal(run, message)
  if (bytes.byteLength <= CONTROL_CAP_BYTES) return [bytes]
  const parts = split(message)
  if (parts !== null) return parts.flatMap((part) => sealedFrames(run, part))
  throw new RangeError(
    `A ${message.type} message of ${bytes.byteLength} bytes: at most ${CONTROL_CAP_BYTES} can be sent; split it.`,
  )
}

function split(message: Message): readonly Message[] | null {
  switch (message.type) {
    case 'append':
      return message.entries.length > 1 ? halvesOf(message) : null
    case 'entries': {
      const { entries } = message
      const middle = entries.length >> 1
      if (middle === 0) return null
      return [entries.slice(0, middle), entries.slice(middle)].map((some) => ({ ...message, entries: some }))
    }
    case 'welcome':
    case 'redirect': {
      const replicas = withFewerAddresses(message.replicas)
      return replicas === null ? null : [{ ...message, replicas }]
    }
    default:
      return null
  }
}

/** Two messages, the second of which continues the log where the first ends. */
function halvesOf(append: Append): readonly Append[] {
  const { entries } = append
  const middle = entries.length >> 1
  const { index, term } = entries[middle - 1]
  return [
    { ...append, entries: entries.slice(0, middle) },
    { ...append, prev: { index, term }, entries: entries.slice(middle) },
  ]
}

/** Keeps the first half of each replica's addresses, so that all replicas remain reachable. */
function withFewerAddresses(replicas: readonly Address[]): readonly Address[] | null {
  const most = Math.max(0, ...replicas.map(({ addresses }) => addresses.length))
  if (most <= 1) return null
  return replicas.map((one) => ({ ...one, addresses: one.addresses.slice(0, most >> 1) }))
}
