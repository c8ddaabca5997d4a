// Opens a ZIP archive, which Word, Excel and EPUB files are too. Nothing is written to disk.
import { isUtf8 } from 'node:buffer'
import { crc32 } from 'node:zlib'
import yauzl, { type Entry, type ZipFile } from 'yauzl'
import type { DataFile } from '../data-file.js'
import { encrypted, maxUnpackedBytes, resave, tooLarge, Unreadable, wholeOf } from './unreadable.js'

const maxEntries = 50_000

export class Archive {
  private constructor(
    readonly path: string,
    private readonly zip: ZipFile,
    private readonly entries: ReadonlyMap<string, Entry>,
  ) {}

  /** @param remedy for an archive that is beyond the limits */
  static async open(file: DataFile, remedy = resave): Promise<Archive> {
    const zip = await yauzl.fromBufferPromise(await wholeOf(file, remedy), { decodeStrings: false })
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
    const entry = this.entries.get(name)
    if (entry === undefined) throw new Error(`${name} is missing`)
    const bytes = Buffer.concat(await (await this.zip.openReadStreamPromise(entry)).toArray())
    if (crc32(bytes) !== entry.crc32) throw new Error(`${name} has a wrong checksum`)
    return bytes
  }
}

const utf8Flag = 0x800

/** macOS writes names in UTF-8 without saying so. */
const nameOf = ({ fileNameRaw, extraFields }: Entry): string =>
  yauzl.getFileNameLowLevel(isUtf8(fileNameRaw) ? utf8Flag : 0, fileNameRaw, extraFields, false)
