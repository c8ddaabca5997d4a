// Reads images and classes in idx, MNIST's format: a magic number, the dimensions as 32-bit integers, then
// one byte per value.
import { dataError } from '../data-error.js'
import type { ReadFiles, WholeFile } from './folder-files.js'
import type { SampleSet, SampleSplits } from './sample-set.js'

/** Magic numbers for unsigned bytes; the last byte is the number of dimensions. */
const MAGIC = { images: 0x0803, labels: 0x0801 } as const

interface Split {
  /** Height and width. */
  readonly shape: readonly number[]
  readonly labels: Uint8Array
  readonly set: SampleSet
}

/** Reads the images and labels in a folder; null if it has no idx training files. */
export async function idxImages(folder: string, read: ReadFiles): Promise<SampleSplits | null> {
  const train = await splitOf(folder, 'train', read)
  if (train === null) return null
  const test = (await splitOf(folder, 't10k', read)) ?? (await splitOf(folder, 'test', read))
  if (test !== null && String(test.shape) !== String(train.shape))
    throw dataError(
      `${folder} has training images of ${train.shape.join(' x ')}, but test images of ${test.shape.join(' x ')}`,
      'keep the files of only one data set in the folder',
    )
  const largest = ({ labels }: Split) => labels.reduce((a, b) => Math.max(a, b), 0)
  const classes = Math.max(largest(train), largest(test ?? train)) + 1
  return { shape: [...train.shape, 1], classes, train: train.set, test: test?.set ?? null }
}

async function splitOf(folder: string, name: string, read: ReadFiles): Promise<Split | null> {
  const [images] = await read(new RegExp(`^${name}-images[-.]idx3-ubyte$`))
  const [labels] = await read(new RegExp(`^${name}-labels[-.]idx1-ubyte$`))
  if (images === undefined && labels === undefined) return null
  if (images === undefined || labels === undefined) {
    const [has, lacks] =
      images === undefined ? ['labels', 'images-idx3-ubyte'] : ['images', 'labels-idx1-ubyte']
    throw dataError(`${folder} has only the ${has} of ${name}`, `add ${name}-${lacks} to the folder`)
  }
  const [[count, ...shape], values] = valuesOf(images, 'images')
  const [[labelled], classes] = valuesOf(labels, 'labels')
  if (count !== labelled)
    throw dataError(
      `${images.path} has ${count} images, but ${labels.path} has ${labelled} labels`,
      'download both files again, from the same source',
    )
  const size = values.length / count
  const write = (index: number, record: Uint8Array) => {
    record.set(values.subarray(index * size, (index + 1) * size))
    record[size] = classes[index]
  }
  return { shape, labels: classes, set: { count, write } }
}

/** The dimensions of a file and its values. */
function valuesOf({ path, bytes }: WholeFile, kind: keyof typeof MAGIC): [number[], Uint8Array] {
  const remedy = 'download the file again, and check that it is the one its name says'
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const dimensions = MAGIC[kind] & 0xff
  const start = 4 * (1 + dimensions)
  if (bytes.length < start || view.getUint32(0) !== MAGIC[kind])
    throw dataError(`${path} is not an idx file of ${kind}`, remedy)
  const extents = Array.from({ length: dimensions }, (_, i) => view.getUint32(4 * (i + 1)))
  const size = extents.reduce((product, extent) => product * extent, 1)
  if (size === 0 || bytes.length !== start + size)
    throw dataError(
      `${path} is damaged: it has ${bytes.length - start} values instead of ${extents.join(' x ')}`,
      remedy,
    )
  return [extents, bytes.subarray(start)]
}
