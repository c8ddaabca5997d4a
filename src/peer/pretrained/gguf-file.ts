// The file format of llama.cpp and its relatives: metadata about a model, then its tensors in 16 or 8 bits.
import { type GGUFTypedMetadata, GGUFValueType, serializeGgufMetadata } from '@huggingface/gguf'
import { narrowToHalf } from '../../protocol/vectors/half.js'
import { elements } from '../../protocol/vectors/layout.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import type { GgufTensor } from '../../training/model/pretrained/gguf.js'
import { writeFileAtomically } from '../store/atomic.js'

export type GgufPrecision = 'f16' | 'q8_0'

type Known =
  | string
  | { readonly integer: number }
  | { readonly float: number }
  | boolean
  | readonly string[]
  | readonly number[]
  | { readonly floats: readonly number[] }

export interface GgufContent {
  /** Lists of numbers contain integers. */
  readonly known: Readonly<Record<string, Known>>
  readonly tensors: readonly GgufTensor[]
}

/** Tensors start at multiples of this. */
const ALIGNMENT = 32
const aligned = (bytes: number): number => Math.ceil(bytes / ALIGNMENT) * ALIGNMENT

/** In 8-bit precision, this many values share one scale. */
const BLOCK = 32

/** For each type, its id in the format and the size in bytes of a number of values. */
const types = {
  f32: { id: 0, bytes: (size: number) => 4 * size },
  f16: { id: 1, bytes: (size: number) => 2 * size },
  q8_0: { id: 8, bytes: (size: number) => (size / BLOCK) * (BLOCK + 2) },
} as const

/**
 * Chooses the type in which a tensor is stored. Only matrices are narrowed. Position embeddings stay F32 because
 * llama.cpp requires it.
 */
function typeOf(
  { name, shape, isExact, hasLargeInputs }: GgufTensor,
  precision: GgufPrecision,
): keyof typeof types {
  if (shape.length < 2 || isExact || name.startsWith('position_embd.')) return 'f32'
  if (precision === 'q8_0' && shape[shape.length - 1] % BLOCK === 0) return 'q8_0'
  // llama.cpp converts the inputs of a product to the type of its matrix.
  return hasLargeInputs ? 'f32' : 'f16'
}

/** @throws StoreError */
export const writeGguf = (path: string, content: GgufContent, precision: GgufPrecision): Promise<void> =>
  writeFileAtomically(path, encodeGguf(content, precision))

async function* encodeGguf(
  { known, tensors }: GgufContent,
  precision: GgufPrecision,
): AsyncGenerator<Uint8Array> {
  const metadata = {
    version: { value: 3, type: GGUFValueType.UINT32 },
    tensor_count: { value: BigInt(tensors.length), type: GGUFValueType.UINT64 },
    kv_count: { value: BigInt(Object.keys(known).length), type: GGUFValueType.UINT64 },
    ...Object.fromEntries(Object.entries(known).map(([key, value]) => [key, entryOf(value)])),
  } as GGUFTypedMetadata
  // Unaligned, because the tensor descriptions follow immediately.
  const header = serializeGgufMetadata(metadata, { alignment: 1 })
  let offset = 0
  const placed = tensors.map((tensor) => {
    const type = typeOf(tensor, precision)
    const at = offset
    offset += aligned(types[type].bytes(elements(tensor.shape)))
    return { tensor, type, at }
  })
  const infos = placed.map(({ tensor, type, at }) => infoOf(tensor, types[type].id, at))
  const length = header.length + infos.reduce((sum, info) => sum + info.length, 0)
  yield header
  yield* infos
  yield new Uint8Array(aligned(length) - length)
  for (const { tensor, type } of placed) {
    for await (const slice of tensor.slices()) yield encoded(slice, type)
    const bytes = types[type].bytes(elements(tensor.shape))
    yield new Uint8Array(aligned(bytes) - bytes)
  }
}

function entryOf(value: Known) {
  if (typeof value === 'string') return { value, type: GGUFValueType.STRING }
  if (typeof value === 'boolean') return { value, type: GGUFValueType.BOOL }
  if ('integer' in value) return { value: value.integer, type: GGUFValueType.UINT32 }
  if ('float' in value) return { value: value.float, type: GGUFValueType.FLOAT32 }
  if ('floats' in value)
    return { value: value.floats, type: GGUFValueType.ARRAY, subType: GGUFValueType.FLOAT32 }
  const subType = typeof value[0] === 'number' ? GGUFValueType.INT32 : GGUFValueType.STRING
  return { value, type: GGUFValueType.ARRAY, subType }
}

/** The description of a tensor: name, dimensions from the innermost outwards, type and offset. */
function infoOf({ name, shape }: GgufTensor, type: number, at: number): Uint8Array {
  const text = Buffer.from(name)
  const u32 = (value: number) => Buffer.from(Uint32Array.of(value).buffer)
  const u64 = (value: number) => Buffer.from(BigUint64Array.of(BigInt(value)).buffer)
  const extents = shape.toReversed().map(u64)
  return Buffer.concat([u64(text.length), text, u32(shape.length), ...extents, u32(type), u64(at)])
}

function encoded(values: Float32Array, type: keyof typeof types): Uint8Array {
  if (type === 'f32') return bytesUnder(values)
  if (type === 'f16') return bytesUnder(narrowToHalf(values))
  return inEightBits(values)
}

/** Encodes each block as a 16-bit scale and the block's values as multiples of it. */
function inEightBits(values: Float32Array): Uint8Array {
  const scales = Float32Array.from({ length: values.length / BLOCK }, (_, block) => {
    let most = 0
    for (let i = block * BLOCK; i < (block + 1) * BLOCK; i++) most = Math.max(most, Math.abs(values[i]))
    return most / 127
  })
  const halves = narrowToHalf(scales)
  const bytes = new Uint8Array(types.q8_0.bytes(values.length))
  const view = new DataView(bytes.buffer)
  for (const [block, scale] of scales.entries()) {
    const place = block * (BLOCK + 2)
    view.setUint16(place, halves[block], true)
    for (let i = 0; i < BLOCK; i++)
      view.setInt8(place + 2 + i, scale === 0 ? 0 : Math.round(values[block * BLOCK + i] / scale))
  }
  return bytes
}
