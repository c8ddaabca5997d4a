// Lists the files of a streamed source, and decides how each is entered.

import { relative, sep } from 'node:path'
import pLimit from 'p-limit'
import { sum } from '../../base/statistics.js'
import type { DataFile } from '../corpus/data-file.js'
import { isDocument } from '../documents/read.js'
import { decompressed, isCompressed } from '../formats/bytes.js'
import type { Access, ListedFile } from './file-list.js'
import { pathOf } from './local-files.js'
import { isReadInOrder } from './sections.js'

/** An even sample for each shard needs this many places at which the source can be entered. */
export const leastPlaces = 512
/** Files that can only be read from their starts are sampled there if they are this many, and this large in all. */
const many = { files: 20, bytes: 2 ** 28 }

export function listedFile(file: DataFile, root: string, ids: string | undefined): ListedFile {
  const { bytes, member, sheet, index, digest } = file
  return {
    path: relative(root, pathOf(file)).replaceAll(sep, '/'),
    bytes,
    access: ids === undefined ? accessOf(file) : 'bytes',
    ...{ member, sheet, indexBytes: index?.bytes, digest },
  }
}

/** Files on the hub are judged by their names. A wrong guess makes reading slower, but not wrong. */
function accessOf({ name, form, member }: DataFile): Access {
  if (form?.kind === 'parquet' || /\.parquet$/i.test(name)) return 'bytes'
  if (isDocument({ form }) || form?.kind === 'html') return 'whole'
  if (isCompressed(name)) return 'compressed'
  const hasLines =
    form === undefined ? !/\.(csv|tsv|arrow|json)$/i.test(name) : ['text', 'json-lines'].includes(form.kind)
  return hasLines && member === undefined ? 'bytes' : 'start'
}

const bytesOf = (files: readonly ListedFile[]): number => sum(files.map(({ bytes }) => bytes))

/** Whether the beginnings of the files that are read in order have to do as a sample of them. */
export function areMany(files: readonly ListedFile[]): boolean {
  const total = bytesOf(files.filter(isReadInOrder))
  return total > many.bytes && files.every((file) => !isReadInOrder(file) || file.bytes <= total / many.files)
}

/** Beside such training files, validation files are read through only if that takes no more than some seconds. */
export const areLarge = (validation: readonly ListedFile[]): boolean => bytesOf(validation) > 2 ** 25

const usualGrowth = 3
const growthSample = { bytes: 2 ** 18, atOnce: 2 ** 14, files: 12 }

/** Measures how much compressed files grow, by their beginnings. */
export async function growthOf(files: readonly DataFile[]): Promise<number> {
  const growths = await pLimit(growthSample.files).map(files, async ({ name, bytes, read }) => {
    let [given, used, after] = [0, 0, 0]
    async function* head() {
      const all = await read(0, Math.min(bytes, growthSample.bytes))
      while (given < all.length) {
        const slice = all.subarray(given, given + growthSample.atOnce)
        given += slice.length
        yield slice
      }
    }
    try {
      for await (const piece of decompressed(name, head(), growthSample.atOnce))
        [used, after] = [given, after + piece.length]
    } catch {
      // The sample ends in the middle of the file. Other errors recur when its windows are read.
    }
    return after > 0 ? after / used : []
  })
  return sum(growths.flat()) / growths.flat().length || usualGrowth
}
