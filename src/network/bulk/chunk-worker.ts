// The program of the thread that verifies chunks: hashes each one, and writes it to its file if it is
// correct.
import { closeSync, openSync, writeSync } from 'node:fs'
import { parentPort } from 'node:worker_threads'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { serve } from '../../base/node/thread-calls.js'
import type { ChunkTask, ChunkWriter } from './chunk-thread.js'

/** Open files by path. */
const files = new Map<string, number>()

serve<ChunkWriter>(parentPort, { take, release })

function take({ chunk, expected, path, position }: ChunkTask): Hash {
  const hash = sha256(chunk)
  if (hash !== expected) return hash
  const file = files.getOrInsertComputed(path, () => openSync(path, 'r+'))
  if (writeSync(file, chunk, 0, chunk.byteLength, position) < chunk.byteLength)
    throw new Error(`${path}: only part of the chunk could be written`)
  return hash
}

function release(path: string): void {
  const file = files.get(path)
  files.delete(path)
  if (file !== undefined) closeSync(file)
}
