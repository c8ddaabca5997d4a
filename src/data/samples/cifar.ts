// Reads the binary version of CIFAR-10. A record is a class and a 32 x 32 image: all red values, then green,
// then blue.
import { dataError } from '../data-error.js'
import type { ReadFiles, WholeFile } from './folder-files.js'
import type { SampleSet, SampleSplits } from './sample-set.js'

const SIDE = 32
const CHANNELS = 3
const PLANE = SIDE * SIDE
const RECORD = 1 + CHANNELS * PLANE
const CLASSES = 10

/** Reads CIFAR-10 from a folder; null if it has none of the batch files. */
export async function cifar(folder: string, read: ReadFiles): Promise<SampleSplits | null> {
  const batches = await read(/^data_batch_\d+\.bin$/)
  const tests = await read(/^test_batch\.bin$/)
  if (batches.length === 0 && tests.length === 0) return null
  if (batches.length === 0)
    throw dataError(
      `${folder} contains only test_batch.bin of CIFAR-10`,
      'copy data_batch_1.bin through data_batch_5.bin into the folder',
    )
  for (const file of [...batches, ...tests]) check(file)
  const test = tests.length === 0 ? null : recordsOf(tests)
  return { shape: [SIDE, SIDE, CHANNELS], classes: CLASSES, train: recordsOf(batches), test }
}

function check({ path, bytes }: WholeFile): void {
  const remedy = 'download the binary version of CIFAR-10 again and unpack it'
  if (bytes.length === 0 || bytes.length % RECORD !== 0)
    throw dataError(
      `${path} is damaged: its ${bytes.length} bytes are not whole records of ${RECORD}`,
      remedy,
    )
  for (let start = 0; start < bytes.length; start += RECORD)
    if (bytes[start] >= CLASSES)
      throw dataError(
        `${path} is damaged: record ${start / RECORD} has class ${bytes[start]}, but there are only ${CLASSES} classes`,
        remedy,
      )
}

function recordsOf(files: readonly WholeFile[]): SampleSet {
  const records = files.flatMap(({ bytes }) =>
    Array.from({ length: bytes.length / RECORD }, (_, i) => bytes.subarray(i * RECORD, (i + 1) * RECORD)),
  )
  return {
    count: records.length,
    write: (index, record) => {
      const from = records[index]
      for (let place = 0; place < PLANE; place++)
        for (let channel = 0; channel < CHANNELS; channel++)
          record[place * CHANNELS + channel] = from[1 + channel * PLANE + place]
      record[CHANNELS * PLANE] = from[0]
    },
  }
}
