// Opens a ZIP archive, which Word, Excel and EPUB files are too. Nothing is written to disk.
import { isUtf8 } from 'node:buffer'
import { Readable } from 'node:stream'
import { crc32 } from 'node:zlib'
import yauzl, { type Entry, type ZipFile } from 'yauzl'
import type { DataFile } from '../corpus/data-file.js'
import { damaged, encrypted, maxUnpackedBytes, resave, tooLarge, Unreadable, wholeOf } from './unreadable.js'

const maxEntries = 50_000
const options = { decodeStrings: false, autoClose: false }
const pieceBytes = 2 ** 16

class Ranges extends yauzl.RandomAccessReader {
  constructor(private readonly file: DataFile) {
    super()
  }

  override _readStreamForRange(start: number, end: number): Readable {
    const { read } = this.file
    async function* pieces() {
      for (let at = start; at < end; at += pieceBytes) yield await read(at, Math.min(end, at + pieceBytes))
    }
    return Readable.from(pieces(), { objectMode: false })
  }
}

export class Archive {
  private constructor(
    readonly path: string,
    private readonly zip: ZipFile,
    private readonly entries: ReadonlyMap<string, Entry>,
  ) {}

  /** Opens a document, which is read into memory. */
  static async open(file: DataFile): Promise<Archive> {
    return Archive.#of(file, await yauzl.fromBufferPromise(await wholeOf(file), options), resave)
  }

  /** Opens an archive of a dataset, which stays on disk. @param remedy for one that is beyond the limits */
  static async onDisk(file: DataFile, remedy: string): Promise<Archive> {
    return Archive.#of(
      file,
      await yauzl.fromRandomAccessReaderPromise(new Ranges(file), file.bytes, options),
      remedy,
    )
  }

  static async #of(file: DataFile, zip: ZipFile, remedy: string): Promise<Archive> {
    if (zip.entryCount > maxEntries)
      throw new Unreadable(file.name, `holds more than ${maxEntries} files, the limit for an archive`, remedy)
    const entries = new Map<string, Entry>()
    let bytes = 0
    for await (const entry of zip.eachEntry()) {
      // The stated sizes can be trusted: yauzl stops as soon as an entry turns out larger.
      bytes += entry.uncompressedSize
      if (bytes > maxUnpackedBytes) throw tooLarge(file.name, remedy)
      if (entry.isEncrypted()) throw encrypted(file.name)
      if (entry.compressionMethod !== 0 && entry.compressionMethod !== 8)
        throw new Unreadable(file.name, 'is compressed by another method than deflate', remedy)
      entries.set(nameOf(entry), entry)
    }
    return new Archive(file.name, zip, entries)
  }

  get names(): readonly string[] {
    return [...this.entries.keys()].filter((name) => !name.endsWith('/')).sort()
  }

  has(name: string): boolean {
    return this.entries.has(name)
  }

  async read(name: string): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.#unpacked(name)))
  }

  /** An entry as a file that is not kept in memory. Reading on continues to unpack it, and going back begins again. */
  file(name: string): Pick<DataFile, 'bytes' | 'read'> {
    const bytes = this.entries.get(name)!.uncompressedSize
    /** Where earlier readings have stopped. Several sections may be read side by side. */
    const stops = new Map<number, { readonly pieces: AsyncGenerator<Buffer>; readonly rest: Buffer }>()
    const read = async (start: number, end: number) => {
      const part = new Uint8Array(end - start)
      let at = stops.has(start) ? start : 0
      let { pieces, rest } = stops.get(start) ?? { pieces: this.#unpacked(name), rest: Buffer.alloc(0) }
      stops.delete(start)
      while (true) {
        if (at + rest.length > start)
          part.set(rest.subarray(Math.max(0, start - at), end - at), Math.max(0, at - start))
        if (at + rest.length >= end) break
        at += rest.length
        rest = (await pieces.next()).value
      }
      // One more step checks the checksum. Most readings of a file's head are not continued.
      if (end === bytes) await pieces.next()
      else if (start > 0) stops.set(end, { pieces, rest: rest.subarray(end - at) })
      for (const old of [...stops.keys()].slice(0, -maxStops)) stops.delete(old)
      return part
    }
    return {
      bytes,
      read: (...range) =>
        read(...range).catch((error) => Promise.reject(damaged(this.path, 'a ZIP archive', error))),
    }
  }

  async *#unpacked(name: string): AsyncGenerator<Buffer> {
    const entry = this.entries.get(name)
    if (entry === undefined) throw new Error(`${name} is missing`)
    let checksum = 0
    for await (const piece of await this.zip.openReadStreamPromise(entry)) {
      checksum = crc32(piece, checksum)
      yield piece
    }
    if (checksum !== entry.crc32) throw new Error(`${name} has a wrong checksum`)
  }
}

const maxStops = 16

const utf8Flag = 0x800

/** macOS writes names in UTF-8 without saying so. */
const nameOf = ({ fileNameRaw, extraFields }: Entry): string =>
  yauzl.getFileNameLowLevel(isUtf8(fileNameRaw) ? utf8Flag : 0, fileNameRaw, extraFields, false)
