// Finds the files of a streamed dataset's list on this machine.

import { join } from 'node:path'
import { contentName } from '../../base/node/content-name.js'
import { type DataFile, localFile } from '../corpus/data-file.js'
import { rootOf } from '../corpus/files.js'
import { dataError } from '../data-error.js'
import { filesIn } from '../documents/read.js'
import type { ListedSource, OpenFile } from './file-list.js'

/** A local file is looked up for each section, so that a repair takes effect at once. */
export function localFiles(corpus: string): OpenFile {
  const root = rootOf(corpus)
  /** Listing a large archive takes a while, so only its latest version is listed, once. */
  const archives = new Map<
    string,
    { readonly changed?: number; readonly files: ReturnType<typeof filesIn> }
  >()
  return async ({ path, member, sheet }) => {
    const file = await localFile(path === '' ? root : join(root, path))
    if (member === undefined) return { ...file, sheet }
    if (archives.get(path)?.changed !== file.changed)
      archives.set(path, { changed: file.changed, files: filesIn(file) })
    const found = (await archives.get(path)!.files).find((one) => one.member === member)
    if (found === undefined) throw dataError(`${file.name} has no file ${member}`, 'put it back')
    return { ...found, sheet }
  }
}

const headBytes = 2 ** 12

export const headOf = async ({ bytes, read }: DataFile): Promise<string> =>
  contentName(await read(0, Math.min(bytes, headBytes))).slice(0, 16)

/** Whether a local corpus is a copy of a source. Some of its files may be damaged or missing, but not most. */
export async function isCopyOf({ files }: ListedSource, corpus: string): Promise<boolean> {
  const open = localFiles(corpus)
  const sample = files.filter(({ head }) => head !== undefined)
  const heads = await Promise.all(
    sample.map((file) =>
      open(file)
        .then(headOf)
        .catch(() => null),
    ),
  )
  return 2 * sample.filter(({ head }, i) => head === heads[i]).length > sample.length
}
