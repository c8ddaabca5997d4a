// Safetensors files with a seal, a SHA-256 over names, shapes, metadata and data. It detects flipped bits,
// which the bare format does not.
import { createHash } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { bytesIn, contentOf, type StorableTensor, type TensorFile } from './safetensors.js'
import {
  openVectors,
  piecesOf,
  readSafetensors,
  type VectorsInFile,
  writeSafetensors,
} from './safetensors-file.js'
import { failedTo, StoreError } from './store-error.js'

const sealKey = 'sha256'
/** Bytes hashed without a pause: about a millisecond, so the thread keeps answering the network. */
const hashedAtOnceBytes = 2 ** 20

/** @throws StoreError */
export async function writeSealed(
  path: string,
  tensors: readonly StorableTensor[],
  metadata: Readonly<Record<string, string>>,
): Promise<void> {
  const seal = await sealOf(tensors, metadata)
  await writeSafetensors(path, tensors, { ...metadata, [sealKey]: seal })
}

/** @throws StoreError if the file cannot be read, is malformed, or does not match its seal */
export async function readSealed(path: string): Promise<TensorFile> {
  const file = await readSafetensors(path)
  await checkSeal(path, [...file.tensors.values()], file.metadata)
  return file
}

/** Like `readSealed` for a file of F32 tensors, which stay in it. */
export async function openSealed(path: string): Promise<VectorsInFile> {
  const file = await openVectors(path)
  const tensors = [...file.tensors.values()].map((tensor) => ({ ...tensor, data: contentOf(tensor.data) }))
  await checkSeal(path, tensors, file.metadata).catch(failedTo('read', path))
  return file
}

async function checkSeal(
  path: string,
  tensors: readonly StorableTensor[],
  all: TensorFile['metadata'],
): Promise<void> {
  const { [sealKey]: seal, ...metadata } = Object.fromEntries(all)
  if (seal === (await sealOf(tensors, metadata))) return
  throw new StoreError(
    path,
    `${path} is damaged: its content does not match its checksum`,
    'check the disk; then remove the file and continue with --resume',
  )
}

/** Does not depend on the order of the tensors, which the format may change. */
async function sealOf(
  tensors: readonly StorableTensor[],
  metadata: Readonly<Record<string, string>>,
): Promise<string> {
  const ordered = [...tensors].sort((a, b) => (a.name < b.name ? -1 : 1))
  const shapes = ordered.map(({ name, shape, data }) => [name, shape, bytesIn(data)])
  const hash = createHash('sha256').update(canonicalJson([metadata, shapes]))
  for (const { data } of ordered) {
    let left = bytesIn(data)
    for await (const piece of piecesOf(data, hashedAtOnceBytes)) {
      hash.update(piece)
      left -= piece.length
      if (left > 0) await setImmediate()
    }
  }
  return hash.digest('hex')
}
