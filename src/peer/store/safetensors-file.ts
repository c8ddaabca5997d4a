// Safetensors files on disk, written and read without copying the tensors.

import { type FileHandle, open } from 'node:fs/promises'
import { vectorIn } from '../../base/node/file-vector.js'
import type { FilePlace, VectorHandle } from '../../base/vectors.js'
import type { BulkContent, FetchedFile } from '../../protocol/ports/mesh.js'
import { bf16ToHalf } from '../../protocol/vectors/half.js'
import { elements, type LazyTensor } from '../../protocol/vectors/layout.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import { writeFileAtomically } from './atomic.js'
import {
  arranged,
  byName,
  bytesIn,
  type Header,
  headerLength,
  parseHeader,
  SafetensorsError,
  type StorableTensor,
  type Tensor,
  type TensorFile,
  tensorOf,
} from './safetensors.js'
import { StoreError, storeError } from './store-error.js'

/** Maximum bytes per read: the system's limit is 2 GiB. */
const pieceBytes = 16 * 2 ** 20

/** Writes a safetensors file atomically and durably. @throws StoreError */
export async function writeSafetensors(
  path: string,
  tensors: readonly StorableTensor[],
  metadata: Readonly<Record<string, string>>,
): Promise<void> {
  await writeFileAtomically(path, encoded(tensors, metadata))
}

async function* encoded(
  tensors: readonly StorableTensor[],
  metadata: Readonly<Record<string, string>>,
): AsyncGenerator<Uint8Array> {
  const { header, ordered } = arranged(tensors, metadata)
  yield header
  for (const { data } of ordered) yield* piecesOf(data, pieceBytes)
}

/** The bytes of a tensor, in order, in pieces of at most `pieceBytes` bytes. */
export async function* piecesOf(
  data: StorableTensor['data'],
  pieceBytes: number,
): AsyncGenerator<Uint8Array> {
  const bytes = 'read' in data ? null : bytesUnder(data)
  for (let start = 0; start < bytesIn(data); start += pieceBytes) {
    const end = Math.min(start + pieceBytes, bytesIn(data))
    yield 'read' in data ? await data.read(start, end) : bytes!.subarray(start, end)
  }
}

/**
 * Reads a safetensors file after checking its header.
 *
 * @param withTensors false to read only the metadata
 * @throws StoreError that says what is wrong with it
 */
export const readSafetensors = (path: string, withTensors = true): Promise<TensorFile> =>
  reading(path, async (handle) => {
    const { metadata, spans, dataStart } = await headerOf(handle)
    const tensors = await Array.fromAsync(withTensors ? spans : [], async (span) =>
      tensorOf(span, await readBetween(handle, dataStart + span.begin, dataStart + span.end)),
    )
    return { metadata, tensors: byName(tensors) }
  })

/** Checks the header of a file of floats. Values are read when they are needed. @throws like `readSafetensors` */
export async function openSafetensors(path: string): Promise<readonly LazyTensor[]> {
  const { spans, dataStart } = await reading(path, headerOf)
  return spans.map((span) => {
    const each = (span.end - span.begin) / elements(span.shape)
    const bytesAt = (begin: number, end: number) =>
      readRange(path, dataStart + span.begin + begin * each, (end - begin) * each)
    const read = async (begin: number, end: number) =>
      tensorOf({ ...span, shape: [end - begin] }, await bytesAt(begin, end)).data as Float32Array
    const readHalves = async (begin: number, end: number) =>
      bf16ToHalf(new Uint16Array((await bytesAt(begin, end)).buffer))
    return { name: span.name, shape: span.shape, read, ...(span.dtype === 'BF16' && { readHalves }) }
  })
}

/** A safetensors file whose F32 tensors are read when they are needed, as long as it stays where it is. */
export interface VectorsInFile {
  readonly metadata: ReadonlyMap<string, string>
  readonly tensors: ReadonlyMap<string, Omit<Tensor, 'data'> & { readonly data: VectorHandle }>
}

/** Reads only the header, and leaves out tensors of other types. @throws like `readSafetensors` */
export const openVectors = async (path: string): Promise<VectorsInFile> =>
  vectorsAt(path, await reading(path, headerOf))

/** Like `openVectors`, for a download. @throws SafetensorsError */
export const fetchedVectors = async ({ bytes, read, descriptor }: FetchedFile): Promise<VectorsInFile> =>
  vectorsAt(descriptor, await headerIn(bytes, read))

function vectorsAt(file: FilePlace['file'], { metadata, spans, dataStart }: PlacedHeader): VectorsInFile {
  const tensors = spans
    .filter(({ dtype }) => dtype === 'F32')
    .map(({ name, shape, begin }) => {
      const data = vectorIn({ file, position: dataStart + begin, length: elements(shape) })
      return [name, { name, shape, data }] as const
    })
  return { metadata, tensors: new Map(tensors) }
}

/** @throws StoreError */
export const readRange = (path: string, position: number, length: number): Promise<Uint8Array> =>
  reading(path, (handle) => readBetween(handle, position, position + length))

async function reading<Result>(path: string, read: (handle: FileHandle) => Promise<Result>): Promise<Result> {
  try {
    await using handle = await open(path, 'r')
    return await read(handle)
  } catch (error) {
    if (!(error instanceof SafetensorsError)) throw storeError('read', path, error)
    throw new StoreError(
      path,
      `cannot read ${path} as a safetensors file: ${error.message}`,
      'get another copy of the file; if a run wrote it, there may be an older one in the same folder',
      { cause: error },
    )
  }
}

type PlacedHeader = Header & { readonly dataStart: number }

async function headerOf(handle: FileHandle): Promise<PlacedHeader> {
  const { size } = await handle.stat()
  return headerIn(size, (start, end) => readBetween(handle, start, end))
}

async function headerIn(size: number, read: BulkContent['read']): Promise<PlacedHeader> {
  const start = await read(0, Math.min(8, size))
  const dataStart = start.length + headerLength(start, size)
  return { ...parseHeader(await read(start.length, dataStart), size - dataStart), dataStart }
}

/** @throws like `readAll` */
export async function readBetween(handle: FileHandle, start: number, end: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(end - start)
  await readAll(handle, bytes, start)
  return bytes
}

/** Fills `bytes` from a position in the file. @throws SafetensorsError if the file ends too early */
export async function readAll(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  let done = 0
  while (done < bytes.length) {
    const length = Math.min(pieceBytes, bytes.length - done)
    const { bytesRead } = await handle.read(bytes, done, length, position + done)
    if (bytesRead === 0) throw new SafetensorsError(`it ends at byte ${position + done}`)
    done += bytesRead
  }
}
