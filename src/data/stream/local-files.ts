// Finds the files of a streamed dataset's list on this machine, and makes sure that they are those that were listed.
//
// A file's digest covers all of it, unless its source is too large for that. Then it covers some evenly spaced pieces,
// and begins with their number. An edit between these shows only in the modification time, which differs from copy to
// copy, so each machine remembers its own.

import { createHash } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import pLimit from 'p-limit'
import { sum } from '../../base/statistics.js'
import type { UserError } from '../../base/user-error.js'
import { type DataFile, indexPathOf, localFile } from '../corpus/data-file.js'
import { rootOf } from '../corpus/files.js'
import { Outage } from '../data-error.js'
import { filesIn } from '../documents/read.js'
import type { ListedFile, ListedSource, OpenFile } from './file-list.js'

/** A source is hashed whole up to this size. Beyond it, its files share these pieces, but each has its first and last. */
const usualLimits = { bytes: 2 ** 30, pieces: 2 ** 10 }
const pieceBytes = { sampled: 2 ** 12, whole: 2 ** 20 }
const filesAtOnce = 32

/** Modification times by absolute path. */
export type FileTimes = Record<string, number>

/** What a machine knows about its copy of a dataset. */
export interface LocalCopy {
  /** A file is added when it is first seen. */
  readonly times: FileTimes
  /** How to go on with files that have changed. */
  readonly newData: string
  /** A site lists its files anew at each start, and stores no times. */
  readonly isSite?: boolean
}

class ChangedFile extends Outage {}

const insideOf = ({ member, sheet }: Pick<DataFile, 'member' | 'sheet'>): string =>
  [member, sheet].map((name) => (name === undefined ? '' : `/${name}`)).join('')

/** The path of a file, or of the archive or workbook that holds it. */
export const pathOf = (file: DataFile): string => file.name.slice(0, file.name.length - insideOf(file).length)

const withIndex = (file: DataFile): DataFile[] => (file.index ? [file, file.index] : [file])

export const timesOf = (files: readonly DataFile[]): FileTimes =>
  Object.fromEntries(
    files.flatMap(withIndex).flatMap((file) => (file.changed ? [[resolve(pathOf(file)), file.changed]] : [])),
  )

/** @param pieces 0 for the whole file */
async function hashOf({ bytes, read }: DataFile, pieces: number): Promise<string> {
  const hash = createHash('sha256').update(`${bytes} `)
  for (let at = 0; pieces === 0 && at < bytes; at += pieceBytes.whole)
    hash.update(await read(at, Math.min(bytes, at + pieceBytes.whole)))
  for (let i = 0; i < pieces; i++) {
    const at = Math.floor(((bytes - pieceBytes.sampled) / (pieces - 1)) * i)
    hash.update(await read(at, at + pieceBytes.sampled))
  }
  return hash.digest('hex')
}

const digestFrom = (hash: string, pieces: number, inside: string): string =>
  `${pieces}-${createHash('sha256').update(`${hash}${inside}`).digest('hex').slice(0, 16)}`

/** The digests of a local source's files. Each covers the archive or workbook that holds its file, and its index. */
export async function digestsOf(files: readonly DataFile[], limits = usualLimits): Promise<string[]> {
  const byPath = new Map(files.flatMap(withIndex).map((file) => [pathOf(file), file]))
  const limit = pLimit(filesAtOnce)
  const onDisk = await limit.map(byPath, ([path, file]) => (path === file.name ? file : localFile(path)))
  const total = sum(onDisk.map(({ bytes }) => bytes))
  const hashes = new Map(
    await limit.map(onDisk, async (file) => {
      const share = Math.max(2, Math.ceil((limits.pieces * file.bytes) / total))
      const pieces = total <= limits.bytes || file.bytes <= share * pieceBytes.sampled ? 0 : share
      return [file.name, [await hashOf(file, pieces), pieces]] as const
    }),
  )
  const digestOf = (file: DataFile) => digestFrom(...hashes.get(pathOf(file))!, insideOf(file))
  return files.map((file) => withIndex(file).map(digestOf).join(' '))
}

/** What is expected on disk for a listed file: itself or what holds it, and then its index. */
function expectedOf(root: string, listed: ListedFile) {
  const path = listed.path === '' ? root : join(root, listed.path)
  const [digest, ofIndex] = (listed.digest ?? '').split(' ')
  const file = { path, digest, inside: insideOf(listed), bytes: listed.member ? undefined : listed.bytes }
  return ofIndex
    ? [file, { ...file, path: indexPathOf(path)!, digest: ofIndex, bytes: listed.indexBytes }]
    : [file]
}
type Expected = ReturnType<typeof expectedOf>[number]

/** Returns a function that looks up a file and checks it. It hashes the file again only if that has been touched. */
function checker({ times, newData, isSite }: LocalCopy) {
  const hashes = new Map<string, { readonly stamp?: string; readonly hash: Promise<string> }>()
  return async ({ path, digest, inside, bytes }: Expected, isHashed = true): Promise<DataFile> => {
    const unavailable = (error: UserError) => {
      hashes.delete(path)
      throw outageOf(path, error, newData)
    }
    const file = await localFile(path).catch(unavailable)
    const pieces = Number.parseInt(digest, 10)
    const hasDigest = async () => {
      if (hashes.get(path)?.stamp !== file.stamp)
        hashes.set(path, { stamp: file.stamp, hash: hashOf(file, pieces) })
      return digestFrom(await hashes.get(path)!.hash.catch(unavailable), pieces, inside) === digest
    }
    const hasSize = bytes === undefined ? file.bytes > pieces * pieceBytes.sampled : file.bytes === bytes
    if (!hasSize || (isHashed && !(await hasDigest())))
      throw new ChangedFile(
        `${path} differs from the file that the run began with`,
        `put that file back, or ${newData}`,
      )
    if (pieces === 0) return file
    times[resolve(path)] ??= file.changed!
    if (times[resolve(path)] === file.changed) return file
    throw new ChangedFile(
      `${path} has a new modification time, and the dataset is too large to be compared in full`,
      isSite
        ? newData
        : `if only the time has changed, delete file-times.json in the run's folder and resume the run; otherwise ${newData}`,
    )
  }
}

function outageOf(path: string, error: UserError, newData: string): Outage {
  const { code, message } = error.cause as NodeJS.ErrnoException
  return code === 'ENOENT' || code === 'ENOTDIR'
    ? new Outage(`${path} is missing`, `put it back, or ${newData}`, error)
    : new Outage(`${path} cannot be read (${code ?? message})`, 'check its permissions and its disk', error)
}

/** Opening and reading throw an Outage for as long as a file is missing, unreadable or changed. */
export function localFiles(corpus: string, copy: LocalCopy): OpenFile {
  const [root, check] = [rootOf(corpus), checker(copy)]
  const open = async (expected: Expected): Promise<DataFile> => {
    let file = await check(expected)
    const read: DataFile['read'] = async (start, end) => {
      const before = file
      const [bytes] = await Promise.allSettled([before.read(start, end)])
      file = await check(expected)
      // It may have been another file for a moment.
      if (file.stamp !== before.stamp) return read(start, end)
      if (bytes.status === 'rejected') throw outageOf(file.name, bytes.reason, copy.newData)
      return bytes.value
    }
    return { ...file, read, since: undefined }
  }
  /** Listing a large archive takes a while. */
  const archives = new Map<string, ReturnType<typeof filesIn>>()
  return async (listed) => {
    const { path, member, sheet } = listed
    const [file, index] = await Promise.all(expectedOf(root, listed).map(open))
    if (member === undefined) return { ...file, index, sheet }
    const members = archives.getOrInsertComputed(path, () => filesIn(file))
    members.catch(() => archives.delete(path))
    return { ...(await members).find((one) => one.member === member)!, changed: file.changed, sheet }
  }
}

/**
 * Compares a local corpus with a source. Of a large one with many files, it leaves most digests until they are read.
 *
 * @returns `other` if the corpus has files, but none of the source's
 * @throws ChangedFile
 */
export async function compareCopy({ files }: Pick<ListedSource, 'files'>, corpus: string, copy: LocalCopy) {
  const [root, check] = [rootOf(corpus), checker(copy)]
  const isSmall = sum(files.map(({ bytes }) => bytes)) <= usualLimits.bytes
  const step = isSmall ? 1 : Math.ceil(files.length / usualLimits.pieces)
  const isThere = (file: ListedFile, i: number) =>
    Promise.all(expectedOf(root, file).map((one) => check(one, i % step === 0))).then(
      () => true,
      (error) => (error instanceof ChangedFile ? Promise.reject(error) : false),
    )
  const limit = pLimit(filesAtOnce)
  const found = await limit.map(files, isThere).finally(limit.clearQueue)
  if (found.includes(true)) return found.includes(false) ? 'incomplete' : 'same'
  // A disk that is not mounted leaves an empty folder, or none.
  const names = await readdir(root).catch(({ code }) =>
    code === 'ENOTDIR' && files[0].path !== '' ? [root] : [],
  )
  return names.length > 0 && !names.includes(files[0].path.split('/')[0]) ? 'other' : 'incomplete'
}
