// Reads whole files of a folder by name, decompressed.
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { localFile } from '../corpus/data-file.js'
import { dataError, unreadableError } from '../data-error.js'
import { decompressedName, isCompressed, openBytes } from '../formats/bytes.js'

/** A file with its decompressed content. */
export interface WholeFile {
  readonly path: string
  readonly bytes: Uint8Array
}

/** Reads the files whose names match, ignoring the extension for compression. */
export type ReadFiles = (name: RegExp) => Promise<readonly WholeFile[]>

/** Files are returned in the order of their names. */
export async function filesOf(folder: string): Promise<ReadFiles> {
  const names = await namesIn(folder)
  // If a file exists both compressed and uncompressed, only the latter is read.
  const isSecond = (name: string) => isCompressed(name) && names.includes(decompressedName(name))
  return async (pattern) => {
    const found = names.filter((name) => pattern.test(decompressedName(name)) && !isSecond(name))
    return Array.fromAsync(found, (name) => readWhole(join(folder, name)))
  }
}

async function namesIn(folder: string): Promise<string[]> {
  try {
    if ((await stat(folder)).isDirectory()) return (await readdir(folder)).sort()
  } catch (error) {
    throw unreadableError(folder, error)
  }
  throw dataError(`${folder} is a file, but images are read from a folder`, 'pass their folder with --corpus')
}

async function readWhole(path: string): Promise<WholeFile> {
  return { path, bytes: Buffer.concat(await Array.fromAsync(openBytes(await localFile(path)))) }
}
