// Writes a graph as an ONNX model file. Field numbers are those of onnx.proto (IR version 10).

import { basename } from 'node:path'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import { onnxType } from '../trace/elementwise.js'
import { type Attribute, bytesOf, type Graph, type Node, sizeOf, type Value } from '../trace/graph.js'
import { SIZES } from '../trace/resizable.js'
import { isInFile, storedName } from '../trace/stored.js'

const IR_VERSION = 10

/** The ONNX opsets of a graph. Blockwise scales need 21; other graphs use 20, for which GPUs have more operators. */
const operatorSetsOf = ({ nodes }: Graph) => ({
  '': nodes.some(({ operator }) => operator === 'DequantizeLinear') ? 21 : 20,
  'com.microsoft': 1,
})

/**
 * Uniform values with more elements than this are created
 * when the graph runs instead of being stored in the file.
 */
const STORED_ELEMENTS = 1024

/**
 * @param sequence name of an additional first output that is no tensor but an empty sequence
 * @returns the bytes of a ModelProto, which ONNX Runtime and viewers read
 */
export function modelFile(graph: Graph, sequence?: string): Uint8Array {
  const names = nameValues(graph)
  return message((model) => {
    integer(model, 1, IR_VERSION)
    text(model, 2, 'skein')
    bytes(model, 7, graphProto(graph, names, sequence))
    const operatorSet = (domain: string, version: number) =>
      message((set) => integer(text(set, 1, domain), 2, version))
    for (const [domain, version] of Object.entries(operatorSetsOf(graph)))
      bytes(model, 8, operatorSet(domain, version))
  })
}

/** The slash avoids conflicts with the names of inputs and outputs. */
const innerName = (id: number): string => `/${id}`

const constantName = (value: Value): string => (isInFile(value) ? storedName(value) : innerName(value.id))

/** Names all values. The name of an output takes precedence over the generated name. */
function nameValues(graph: Graph): Map<number, string> {
  const names = new Map<number, string>()
  for (const { outputs } of graph.nodes) for (const { id } of outputs) names.set(id, innerName(id))
  for (const { name, value } of graph.outputs) if (value.source.kind === 'node') names.set(value.id, name)
  for (const { name, value } of graph.inputs) names.set(value.id, name)
  return names
}

function graphProto(graph: Graph, names: Map<number, string>, sequence?: string): Uint8Array {
  const nameOf = (value: Value): string => names.get(value.id) ?? constantName(value)
  return message((proto) => {
    const made = new Set<string>()
    const use = (value: Value): void => {
      if (names.has(value.id) || made.has(nameOf(value))) return
      made.add(nameOf(value))
      writeConstant(proto, value)
    }
    for (const { operator, domain, inputs, outputs, attributes } of graph.nodes) {
      inputs.forEach(use)
      bytes(proto, 1, nodeProto(operator, domain, inputs.map(nameOf), outputs.map(nameOf), attributes))
    }
    for (const { name, value } of graph.outputs) {
      // An output that was not computed by a node, or that already has another name, is copied.
      if (names.get(value.id) === name && value.source.kind === 'node') continue
      use(value)
      bytes(proto, 1, nodeProto('Identity', '', [nameOf(value)], [name], {}))
    }
    if (sequence !== undefined) {
      bytes(proto, 1, nodeProto('SequenceEmpty', '', [], [sequence], {}))
      const untyped = message((info) => text(info, 1, sequence))
      bytes(proto, 12, untyped)
    }
    text(proto, 2, 'program')
    for (const { name, value } of graph.inputs) bytes(proto, 11, valueInfo(name, value))
    for (const { name, value } of graph.outputs) bytes(proto, 12, valueInfo(name, value))
  })
}

function writeConstant(proto: BinaryWriter, value: Value): void {
  const { type, shape, source } = value
  const name = constantName(value)
  if (source.kind === 'stored') {
    const place = { location: basename(source.path), offset: source.offset, length: bytesOf(value) }
    bytes(proto, 5, tensorProto(name, onnxType[type], shape, place))
  } else if (source.kind === 'constant') {
    bytes(proto, 5, tensorProto(name, onnxType[type], shape, source.data))
  } else if (source.kind === 'uniform' && sizeOf(shape) <= STORED_ELEMENTS) {
    bytes(proto, 5, tensorProto(name, onnxType[type], shape, filled(type, sizeOf(shape), source.value)))
  } else if (source.kind === 'uniform') {
    bytes(proto, 5, tensorProto(`${name}.shape`, 7, [shape.length], BigInt64Array.from(shape, BigInt)))
    bytes(proto, 5, tensorProto(`${name}.value`, onnxType[type], [], filled(type, 1, source.value)))
    bytes(proto, 1, nodeProto('Expand', '', [`${name}.value`, `${name}.shape`], [name], {}))
  } else {
    throw new Error(`a value of kind ${source.kind} reached the file without a node`)
  }
}

function filled(type: Value['type'], length: number, value: number): ArrayBufferView {
  switch (type) {
    case 'float32':
      return new Float32Array(length).fill(value)
    case 'int32':
      return new Int32Array(length).fill(value)
    case 'int64':
      return new BigInt64Array(length).fill(BigInt(value))
    case 'bool':
    case 'uint8':
    case 'int8':
      return new Uint8Array(length).fill(value)
    default:
      throw new Error(`only stored tensors have the type ${type}`)
  }
}

function nodeProto(
  operator: string,
  domain: string,
  inputs: readonly string[],
  outputs: readonly string[],
  attributes: Node['attributes'],
): Uint8Array {
  return message((node) => {
    for (const input of inputs) text(node, 1, input)
    for (const output of outputs) text(node, 2, output)
    text(node, 3, outputs[0])
    text(node, 4, operator)
    for (const [name, value] of Object.entries(attributes)) bytes(node, 5, attributeProto(name, value))
    if (domain !== '') text(node, 7, domain)
  })
}

function attributeProto(name: string, value: Attribute): Uint8Array {
  return message((attribute) => {
    text(attribute, 1, name)
    if (typeof value === 'number') {
      integer(integer(attribute, 3, value), 20, 2)
    } else if (typeof value === 'string') {
      integer(text(attribute, 4, value), 20, 3)
    } else if ('float' in value) {
      integer(attribute.tag(2, WireType.Bit32).float(value.float), 20, 1)
    } else {
      for (const element of value) integer(attribute, 8, element)
      integer(attribute, 20, 7)
    }
  })
}

/** @param data the values, or where they are in another file */
function tensorProto(
  name: string,
  type: number,
  shape: readonly number[],
  data: ArrayBufferView | { location: string; offset: number; length: number },
): Uint8Array {
  return message((tensor) => {
    for (const extent of shape) integer(tensor, 1, extent)
    integer(tensor, 2, type)
    text(tensor, 8, name)
    if (ArrayBuffer.isView(data)) return bytes(tensor, 9, bytesUnder(data))
    const entry = ([key, value]: [string, unknown]) =>
      message((pair) => text(text(pair, 1, key), 2, String(value)))
    for (const one of Object.entries(data)) bytes(tensor, 13, entry(one))
    return integer(tensor, 14, 1)
  })
}

function valueInfo(name: string, { type, shape }: Value): Uint8Array {
  const dimension = (extent: number) => message((proto) => integer(proto, 1, extent))
  const shapeProto = message((proto) => {
    for (const extent of shape) bytes(proto, 1, dimension(extent))
  })
  // If it knew the shape of the sizes, the runtime would infer symbolic shapes from them, which takes 30 times as long.
  const tensorType = message((proto) => {
    integer(proto, 1, onnxType[type])
    if (name !== SIZES) bytes(proto, 2, shapeProto)
  })
  const typeProto = message((proto) => bytes(proto, 1, tensorType))
  return message((info) => bytes(text(info, 1, name), 2, typeProto))
}

function message(write: (writer: BinaryWriter) => unknown): Uint8Array {
  const writer = new BinaryWriter()
  write(writer)
  return writer.finish()
}

const integer = (writer: BinaryWriter, field: number, value: number) =>
  writer.tag(field, WireType.Varint).int64(value)
const text = (writer: BinaryWriter, field: number, value: string) =>
  writer.tag(field, WireType.LengthDelimited).string(value)
const bytes = (writer: BinaryWriter, field: number, value: Uint8Array) =>
  writer.tag(field, WireType.LengthDelimited).bytes(value)
