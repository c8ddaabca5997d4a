// Compresses control messages and ledger entries, whose keys and ids would otherwise fill much of a slow link.
import { concatBytes } from '@noble/hashes/utils.js'
import { deflateSync, inflateSync } from 'fflate'
import { CONTROL_CAP_BYTES } from '../protocol/wire/codec.js'

/** Marks a compressed frame. No msgpack value begins with this byte. */
const DEFLATED = 0xc1
/** Enough to hold the ledger entries of a round, and the heartbeats between them. */
const HISTORY_BYTES = 8 * 1024
/** A message that fills this buffer is cut off, and then refused for its size. */
const inflating = new Uint8Array(CONTROL_CAP_BYTES + 1)

export function deflate(message: Uint8Array, dictionary?: Uint8Array): Uint8Array {
  const frame = concatBytes(Uint8Array.of(DEFLATED), deflateSync(message, { dictionary }))
  return frame.length < message.length ? frame : message
}

/** A frame beyond the size of a control message is never compressed. @throws Error if the frame is corrupt */
export const inflate = (frame: Uint8Array, dictionary?: Uint8Array): Uint8Array =>
  frame[0] === DEFLATED && frame.length <= CONTROL_CAP_BYTES
    ? inflateSync(frame.subarray(1), { dictionary, out: inflating }).slice()
    : frame

/** One end of a stream in which each message may refer to those before it. */
export class CompressedStream {
  #history: Uint8Array = new Uint8Array()

  deflate(message: Uint8Array): Uint8Array {
    const frame = deflate(message, this.#history)
    this.#remember(message)
    return frame
  }

  inflate(frame: Uint8Array): Uint8Array {
    const message = inflate(frame, this.#history)
    this.#remember(message)
    return message
  }

  #remember(message: Uint8Array): void {
    this.#history = concatBytes(this.#history, message).subarray(-HISTORY_BYTES)
  }
}
