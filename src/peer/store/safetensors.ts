// The safetensors format: a JSON header that lists the tensors and their offsets, then their bytes. A header
// from elsewhere is checked in full before any data is read. Data is little-endian, like every platform this
// program has engines for, so it is written as it is in memory.

import { isObject } from '../../base/records.js'
import { sliceOf, type Vector } from '../../base/vectors.js'
import { bf16 } from '../../protocol/vectors/bf16.js'
import { widenHalf } from '../../protocol/vectors/half.js'
import { elements } from '../../protocol/vectors/layout.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'

/** The reference implementation's limit, against headers made to exhaust memory. */
const maxHeaderBytes = 100_000_000
/** The header is padded so that the data starts at a multiple of this. */
const alignmentBytes = 8
const lengthBytes = 8
const metadataKey = '__metadata__'

/** F32 or U8, according to the type of `data`. F16 and BF16 are read as F32, which keeps them exact. */
export interface Tensor {
  readonly name: string
  readonly shape: readonly number[]
  readonly data: Float32Array | Uint8Array
}

/** Bytes that are read only when needed. */
export interface Content {
  /** F32 by default. */
  readonly dtype?: 'F32' | 'F16' | 'BF16'
  readonly bytes: number
  read(start: number, end: number): Promise<Uint8Array>
}

/** A tensor to be written. */
export type StorableTensor = Omit<Tensor, 'data'> & { readonly data: Tensor['data'] | Content }

/** The bytes of a vector, or of its values in [from, to). */
export function contentOf(vector: Vector, from = 0, to = vector.length): Content {
  return {
    bytes: (to - from) * bytesOf.F32,
    read: async (start, end) => {
      const first = Math.floor(start / bytesOf.F32)
      const values = await sliceOf(vector, from + first, from + Math.ceil(end / bytesOf.F32))
      return bytesUnder(values).subarray(start - first * bytesOf.F32, end - first * bytesOf.F32)
    },
  }
}

export interface TensorFile {
  readonly metadata: ReadonlyMap<string, string>
  readonly tensors: ReadonlyMap<string, Tensor>
}

/** Where a tensor is, in bytes from the start of the data. */
export interface Span {
  readonly name: string
  readonly dtype: Dtype
  readonly shape: readonly number[]
  readonly begin: number
  readonly end: number
}

export interface Header {
  readonly metadata: ReadonlyMap<string, string>
  /** Where each tensor lies, in the order of the data and without gaps. */
  readonly spans: readonly Span[]
}

const bytesOf = { F32: 4, F16: 2, BF16: 2, U8: 1, BOOL: 1 } as const
type Dtype = keyof typeof bytesOf
const isDtype = (dtype: unknown): dtype is Dtype => typeof dtype === 'string' && Object.hasOwn(bytesOf, dtype)
const dtypeOf = (data: StorableTensor['data']): Dtype =>
  data instanceof Uint8Array ? 'U8' : (('dtype' in data ? data.dtype : undefined) ?? 'F32')
export const bytesIn = (data: StorableTensor['data']): number =>
  'byteLength' in data ? data.byteLength : data.bytes

/** The bytes are not a safetensors file, or not one of the expected kind. The message says what is wrong. */
export class SafetensorsError extends Error {
  override readonly name = 'SafetensorsError'
}

/**
 * The pieces of a safetensors file, in order: the header, then each tensor's bytes as a view of its data. F32
 * tensors come before U8 ones, so that each is aligned to its element size.
 *
 * @throws SafetensorsError on a duplicate or reserved name, or a shape that does not match its data
 */
export function encodeSafetensors(
  tensors: readonly Tensor[],
  metadata: Readonly<Record<string, string>>,
): Uint8Array[] {
  const { header, ordered } = arranged(tensors, metadata)
  return [header, ...ordered.map(({ data }) => bytesUnder(data))]
}

/**
 * The header of a file, and the tensors in the order in which they follow it.
 *
 * @throws like `encodeSafetensors`
 */
export function arranged<One extends StorableTensor>(
  tensors: readonly One[],
  metadata: Readonly<Record<string, string>>,
): { readonly header: Uint8Array; readonly ordered: readonly One[] } {
  const ordered = [...tensors].sort((a, b) => bytesOf[dtypeOf(b.data)] - bytesOf[dtypeOf(a.data)])
  const header = new Map<string, unknown>()
  if (Object.keys(metadata).length > 0) header.set(metadataKey, metadata)
  let end = 0
  for (const { name, shape, data } of ordered) {
    if (name === metadataKey || header.has(name))
      throw new SafetensorsError(`there are two tensors named ${name}`)
    const dtype = dtypeOf(data)
    const count = bytesIn(data) / bytesOf[dtype]
    if (elements(shape) !== count) {
      throw new SafetensorsError(
        `tensor ${name} has ${count} elements, which does not match its shape [${shape}]`,
      )
    }
    const begin = end
    end += bytesIn(data)
    header.set(name, { dtype, shape, data_offsets: [begin, end] })
  }
  return { header: headerBytes(header), ordered }
}

function headerBytes(header: ReadonlyMap<string, unknown>): Uint8Array {
  // Built member by member: an object would reorder names that look like numbers and lose `__proto__`.
  const members = [...header].map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`)
  const json = new TextEncoder().encode(`{${members.join(',')}}`)
  const padded = Math.ceil(json.length / alignmentBytes) * alignmentBytes
  const bytes = new Uint8Array(lengthBytes + padded).fill(0x20)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(padded), true)
  bytes.set(json, lengthBytes)
  return bytes
}

/**
 * Reads a whole file from memory.
 *
 * @param as whether tensors are copies, or views of the same memory where alignment allows
 * @throws SafetensorsError
 */
export function decodeSafetensors(bytes: Uint8Array, as: 'copies' | 'views' = 'copies'): TensorFile {
  const length = headerLength(bytes.subarray(0, lengthBytes), bytes.length)
  const dataStart = lengthBytes + length
  const { metadata, spans } = parseHeader(bytes.subarray(lengthBytes, dataStart), bytes.length - dataStart)
  const tensors = spans.map((span) => {
    const own = bytes.subarray(dataStart + span.begin, dataStart + span.end)
    const isView = as === 'views' && own.byteOffset % Float32Array.BYTES_PER_ELEMENT === 0
    return tensorOf(span, isView ? own : new Uint8Array(own))
  })
  return { metadata, tensors: byName(tensors) }
}

export const byName = (tensors: readonly Tensor[]): Map<string, Tensor> =>
  new Map(tensors.map((tensor) => [tensor.name, tensor]))

/**
 * @param bytes the tensor's bytes, aligned to its element size; the result is a view of them where possible
 */
export function tensorOf({ name, dtype, shape }: Span, bytes: Uint8Array): Tensor {
  const { buffer, byteOffset } = bytes
  const length = elements(shape)
  switch (dtype) {
    case 'F32':
      return { name, shape, data: new Float32Array(buffer, byteOffset, length) }
    case 'F16':
      return { name, shape, data: widenHalf(new Uint16Array(buffer, byteOffset, length)) }
    case 'BF16':
      return { name, shape, data: bf16.decode(bytes, length) }
    case 'U8':
    case 'BOOL':
      return { name, shape, data: bytes }
  }
}

/** Length of the JSON header, read from the first eight bytes of a file. @throws SafetensorsError */
export function headerLength(start: Uint8Array, fileBytes: number): number {
  if (start.length < lengthBytes) throw new SafetensorsError(`it is only ${fileBytes} bytes long`)
  const length = new DataView(start.buffer, start.byteOffset).getBigUint64(0, true)
  if (length > maxHeaderBytes) {
    throw new SafetensorsError(
      `its header claims to have ${length} bytes, but the limit is ${maxHeaderBytes}`,
    )
  }
  if (length > fileBytes - lengthBytes) {
    throw new SafetensorsError(
      `its header claims to have ${length} bytes, but only ${fileBytes - lengthBytes} follow`,
    )
  }
  return Number(length)
}

/**
 * Parses and checks a header: types must be known, dimensions whole numbers, names unique, and the offsets
 * must match the shapes and cover the data exactly.
 *
 * @throws SafetensorsError
 */
export function parseHeader(json: Uint8Array, dataBytes: number): Header {
  const header = jsonObject(json)
  const metadata = metadataOf(header[metadataKey])
  const spans = Object.entries(header)
    .filter(([name]) => name !== metadataKey)
    .map(([name, value]) => spanOf(name, value))
    .sort((a, b) => a.begin - b.begin || a.end - b.end)
  let covered = 0
  for (const { name, begin, end } of spans) {
    if (begin < covered) throw new SafetensorsError(`tensor ${name} overlaps another at byte ${begin}`)
    if (begin > covered) throw new SafetensorsError(`bytes ${covered} to ${begin} belong to no tensor`)
    covered = end
  }
  if (covered !== dataBytes) {
    throw new SafetensorsError(`its tensors take up ${covered} bytes, but it has ${dataBytes} bytes of data`)
  }
  return { metadata, spans }
}

function jsonObject(bytes: Uint8Array): Record<string, unknown> {
  let text: string
  let value: unknown
  try {
    text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    value = JSON.parse(text)
  } catch (error) {
    throw new SafetensorsError(`its header is not JSON (${(error as Error).message})`)
  }
  if (!isObject(value)) throw new SafetensorsError('its header is not a JSON object')
  const repeated = repeatedKey(text)
  if (repeated !== null) throw new SafetensorsError(`its header contains ${repeated} twice`)
  return value
}

/** Matches a key with its colon, any other string, or a curly bracket in valid JSON. */
const jsonToken = /("[^"\\]*(?:\\.[^"\\]*)*")\s*:|"[^"\\]*(?:\\.[^"\\]*)*"|([{}])/g

/** The first duplicate key in any object of valid JSON; JSON.parse would silently keep the last one. */
function repeatedKey(json: string): string | null {
  const open: Set<string>[] = []
  for (const [, key, bracket] of json.matchAll(jsonToken)) {
    if (bracket === '{') open.push(new Set())
    else if (bracket === '}') open.pop()
    else if (key !== undefined) {
      const keys = open.at(-1)!
      const name = JSON.parse(key) as string
      if (keys.has(name)) return name
      keys.add(name)
    }
  }
  return null
}

function metadataOf(value: unknown): Map<string, string> {
  if (value === undefined) return new Map()
  if (!isObject(value)) throw new SafetensorsError('its metadata is not an object')
  return new Map(
    Object.entries(value).map(([key, text]) => {
      if (typeof text !== 'string') throw new SafetensorsError(`its metadata entry ${key} is not a string`)
      return [key, text]
    }),
  )
}

function spanOf(name: string, value: unknown): Span {
  const fault = (what: string): SafetensorsError => new SafetensorsError(`tensor ${name}: ${what}`)
  if (!isObject(value)) throw fault('its entry is not an object')
  const { dtype, shape, data_offsets: offsets } = value
  if (!isDtype(dtype))
    throw fault(`its type is ${JSON.stringify(dtype)}, not one of ${Object.keys(bytesOf).join(', ')}`)
  if (!isWholeNumbers(shape)) throw fault('its shape is not a list of whole numbers')
  if (!isWholeNumbers(offsets) || offsets.length !== 2)
    throw fault('its data_offsets are not two whole numbers')
  const [begin, end] = offsets
  if (end - begin !== elements(shape) * bytesOf[dtype]) {
    throw fault(`its shape [${shape}] does not match its bytes, ${begin} to ${end}`)
  }
  return { name, dtype, shape, begin, end }
}

const isWholeNumbers = (value: unknown): value is number[] =>
  Array.isArray(value) && value.every((item) => Number.isSafeInteger(item) && item >= 0)
