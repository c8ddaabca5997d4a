// What the peers of `skein bench network` have in place of a run: handlers that ignore everything, and made-up content.
import { clientHandlers } from '../../../peer/status/query-status.js'
import type { MeshHandlers } from '../../../protocol/ports/mesh.js'

export const loopback = '/ip4/127.0.0.1/tcp/0'

export const idleHandlers: MeshHandlers = {
  ...clientHandlers,
  hello: () => ({ accepted: true, genesis: '{}', leader: null, leaderAddresses: [] }),
}

export function pseudoRandomBytes(bytes: number, seed = 1): Uint8Array {
  const words = new Uint32Array(Math.ceil(bytes / 4))
  let word = seed
  for (let i = 0; i < words.length; i++) {
    word = (Math.imul(word, 1664525) + 1013904223) >>> 0
    words[i] = word
  }
  return new Uint8Array(words.buffer, 0, bytes)
}
