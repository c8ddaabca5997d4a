// Replaces node:crypto with synchronous hashes. The browser's own are asynchronous.

import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex } from '@noble/hashes/utils.js'

type Data = string | ArrayBufferView | ArrayBuffer

function bytesOf(data: Data): Uint8Array {
  if (typeof data === 'string') return new TextEncoder().encode(data)
  if (!ArrayBuffer.isView(data)) return new Uint8Array(data)
  return new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
}

/** Hashes data like Node's function. Only SHA-256 is needed. */
export const hash = (algorithm: string, data: Data, encoding?: string): string | Uint8Array =>
  createHash(algorithm).update(data).digest(encoding)

export function createHash(_: string) {
  const state = sha256.create()
  const hasher = {
    update(data: Data) {
      state.update(bytesOf(data))
      return hasher
    },
    digest(encoding?: string): string | Uint8Array {
      const digest = state.digest()
      return encoding === 'hex' ? bytesToHex(digest) : digest
    },
  }
  return hasher
}

export const randomBytes = (count: number): Uint8Array => crypto.getRandomValues(new Uint8Array(count))
/** Makes a random id, also on pages loaded over http, where browsers lack their own function for this. */
export const randomUUID = (): string => bytesToHex(randomBytes(16))
