// Content is named by the SHA-256 over its size and the SHA-256 hashes of its chunks. Given a name, a peer
// can verify a list of chunks and then each chunk on its own, no matter who sends it.
import type { Hash, Sha256 } from './ids.js'

/** Smallest chunk size. 256 KiB to 1 MiB crossed a gossip mesh fastest; 10 Mbit/s carry 256 KiB in 200 ms. */
export const CHUNK_BYTES = 256 * 1024
/** Largest chunk in gossip. Its messages over 4 MiB are lost, and the envelope and signature need room too. */
export const MAX_CHUNK_BYTES = 2 * 1024 * 1024
/** Most chunks per piece of content. Each takes 66 bytes, and the whole list has to fit in a control message. */
export const MAX_CHUNKS = 768

/** Chunk size for content of this size, doubled until the list of hashes fits in a control message. */
export function chunkBytesOf(bytes: number): number {
  let chunkBytes = CHUNK_BYTES
  while (bytes > chunkBytes * MAX_CHUNKS) chunkBytes *= 2
  return chunkBytes
}

/** Number of chunks for content of this size. */
export const chunkCountOf = (bytes: number): number => Math.ceil(bytes / chunkBytesOf(bytes))

/** Views of the chunks of some content, in order. The last one may be shorter. */
export function splitIntoChunks(
  content: Uint8Array,
  chunkBytes = chunkBytesOf(content.byteLength),
): Uint8Array[] {
  const chunks: Uint8Array[] = []
  for (let start = 0; start < content.byteLength; start += chunkBytes) {
    chunks.push(content.subarray(start, start + chunkBytes))
  }
  return chunks
}

/** The name of content: the hash of a text with one line for its size and one for each chunk. */
export function nameOfChunks(bytes: number, chunks: readonly Hash[], sha256: Sha256): Hash {
  return sha256(new TextEncoder().encode([bytes, ...chunks].join('\n')))
}

/** Computes the name of some content. */
export function nameOf(content: Uint8Array, sha256: Sha256): Hash {
  return nameOfChunks(content.byteLength, splitIntoChunks(content).map(sha256), sha256)
}
