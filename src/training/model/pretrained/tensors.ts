// Converts a decoder's parameters to the names and layouts of Hugging Face's transformers and back, without
// changing a number.
import { elements, type LazyTensor, viewOf } from '../../../protocol/vectors/layout.js'
import { llamaNames } from '../llama-sizes.js'
import { type Counterpart, type Decoder, HEAD, type Names } from './decoder.js'
import { gptNames } from './gpt-names.js'

export interface NamedTensor {
  readonly name: string
  readonly shape: readonly number[]
  readonly data: Float32Array
}

export const lazy = ({ name, shape, data }: NamedTensor): LazyTensor => ({
  name,
  shape,
  read: async (begin, end) => data.subarray(begin, end),
})

export const whole = (tensor: LazyTensor): Promise<Float32Array> => tensor.read(0, elements(tensor.shape))

/** Values read at a time. */
const SLICE = 2 ** 20

export function slicesOf({ shape }: LazyTensor): (readonly [begin: number, end: number])[] {
  const size = elements(shape)
  return Array.from({ length: Math.ceil(size / SLICE) }, (_, i) => [
    i * SLICE,
    Math.min(size, (i + 1) * SLICE),
  ])
}

export function transposed(values: Float32Array, columns: number): Float32Array {
  const rows = values.length / columns
  const result = new Float32Array(values.length)
  transposeInto(result, rows, values, columns, [rows, columns])
  return result
}

/** Masks and wavelengths that older files contain besides the parameters. */
const isComputed = (name: string): boolean =>
  /\.attn\.(attention\.)?(masked_)?bias$|\.rotary_emb\.inv_freq$/.test(name)

export const namesOf = (decoder: Decoder): Names =>
  decoder.kind === 'gpt' ? gptNames(decoder.config) : llamaNames(decoder.config)

/** Its name in a model with a head. */
export const fullName = ({ name }: Counterpart, { prefix }: Names): string =>
  name === HEAD ? HEAD : prefix + name

/**
 * Tensors in the form in which transformers saves them. If the layouts agree, they share the memory of
 * `theta`.
 */
export function toPretrained(theta: Float32Array, decoder: Decoder): NamedTensor[] {
  const names = namesOf(decoder)
  return names.counterparts.map((counterpart) => {
    const { shape, ours, firstColumn, transposed } = counterpart
    const name = fullName(counterpart, names)
    const values = viewOf(theta, ours)
    const size = elements(shape)
    if (!transposed) return { name, shape, data: values.subarray(firstColumn, firstColumn + size) }
    const data = new Float32Array(size)
    transposeInto(data, shape[1], values.subarray(firstColumn), ours.shape[1], shape.toReversed())
    return { name, shape, data }
  })
}

/** Explains why a file's tensors do not fit a model of these sizes; null if they do. */
export async function tensorMismatch(
  tensors: readonly LazyTensor[],
  decoder: Decoder,
): Promise<string | null> {
  const names = namesOf(decoder)
  const { counterparts, embedding } = names
  const given = byBareName(tensors, names)
  for (const { name, shape } of counterparts) {
    const tensor = given.get(name)
    if (tensor === undefined) return `it has no tensor ${name}`
    if (tensor.shape.join() !== shape.join())
      return `its tensor ${name} has shape [${tensor.shape.join(', ')}], not [${shape.join(', ')}]`
  }
  const known = new Set(counterparts.map(({ name }) => name))
  const other = [...given.keys()].find((name) => !known.has(name) && name !== HEAD && !isComputed(name))
  if (other !== undefined) return `it also has a tensor ${other}`
  const head = given.get(HEAD)
  const isTied = known.has(HEAD) || head === undefined || (await areEqual(head, given.get(embedding)!))
  return isTied ? null : `its ${HEAD} is not tied to the token embedding`
}

async function areEqual(a: LazyTensor, b: LazyTensor): Promise<boolean> {
  if (a.shape.join() !== b.shape.join()) return false
  for (const slice of slicesOf(a)) {
    const [one, other] = [await a.read(...slice), await b.read(...slice)]
    if (one.some((value, i) => value !== other[i])) return false
  }
  return true
}

/** The tensors that a decoder has, by their full names. If it has fewer tokens or positions, it takes the first. */
export function tensorsFor(tensors: readonly LazyTensor[], decoder: Decoder): readonly LazyTensor[] {
  const names = namesOf(decoder)
  const given = byBareName(tensors, names)
  return names.counterparts.map((one) => ({
    ...given.get(one.name)!,
    name: fullName(one, names),
    shape: one.shape,
  }))
}

/** The parameters from a file that fits. */
export async function fromPretrained(
  tensors: readonly LazyTensor[],
  decoder: Decoder,
): Promise<Float32Array> {
  const names = namesOf(decoder)
  const given = byBareName(tensors, names)
  const theta = new Float32Array(names.layout.size)
  for (const counterpart of names.counterparts) {
    const { name, shape, ours, firstColumn, transposed } = counterpart
    const tensor = { ...given.get(name)!, shape }
    const values = viewOf(theta, ours)
    if (transposed)
      transposeInto(values.subarray(firstColumn), ours.shape[1], await whole(tensor), shape[1], shape)
    else
      for (const [begin, end] of slicesOf(tensor))
        values.set(await tensor.read(begin, end), firstColumn + begin)
  }
  return theta
}

/** The parts of a checkpoint for images, and for predicting several tokens at once. */
const besideText = /^(model\.)?(vision_tower|multi_modal_projector|visual|mtp)\./

/** The name that a tensor of a multimodal checkpoint has in its text model. */
export const inTextModel = (name: string): string => name.replace('language_model.', '')

const byBareName = (tensors: readonly LazyTensor[], { prefix }: Names): Map<string, LazyTensor> =>
  new Map(
    tensors
      .filter(({ name }) => !besideText.test(name))
      .map((tensor) => {
        const name = inTextModel(tensor.name)
        return [name.startsWith(prefix) ? name.slice(prefix.length) : name, tensor]
      }),
  )

/** Rows that are read side by side, so that whole lines of the cache are written. */
const STRIP = 16

/** Either matrix may be some columns of a wider one. */
function transposeInto(
  target: Float32Array,
  targetWidth: number,
  source: Float32Array,
  sourceWidth: number,
  [rows, columns]: readonly number[],
): void {
  for (let first = 0; first < rows; first += STRIP) {
    const end = Math.min(rows, first + STRIP)
    for (let column = 0; column < columns; column++)
      for (let row = first; row < end; row++)
        target[column * targetWidth + row] = source[row * sourceWidth + column]
  }
}
