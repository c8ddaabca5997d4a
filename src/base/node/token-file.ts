// Token ids in a file. The operating system caches what was read last, so a machine holds a text in memory
// once, however many peers and threads read it.
import { openSync, readSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import {
  bytesOfToken,
  hasWideTokens,
  isArray,
  type TokenArray,
  type TokenFile,
  type Tokens,
  tokensIn,
} from '../tokens.js'
import { privateFile } from './owner-only.js'

/** Opens tokens for reading; an array is used as it is. */
export const openTokens = (tokens: TokenArray | TokenFile): Tokens =>
  isArray(tokens) ? tokens : new TokensInFile(tokens)

/** For a file in a cache, which may be deleted at any time. It stays open for the life of the thread. */
export const keptOpen = (path: string) => ({ path, descriptor: openSync(path, 'r') })

type Split = Readonly<Record<'train' | 'heldOut', TokenArray | TokenFile>>

/** Opens both parts of a corpus. */
export const openSplit = <Whole extends Split>({ train, heldOut, ...rest }: Whole) => ({
  ...rest,
  train: openTokens(train),
  heldOut: openTokens(heldOut),
})

class TokensInFile implements Tokens {
  readonly length: number
  readonly BYTES_PER_ELEMENT: number
  #file: number | null = null

  constructor(private readonly place: TokenFile) {
    this.length = place.length
    this.BYTES_PER_ELEMENT = bytesOfToken(hasWideTokens(place))
  }

  /** @throws Error if the file has become shorter */
  subarray(begin: number, end: number): TokenArray {
    const length = Math.max(0, Math.min(end, this.length) - begin)
    const bytes = new Uint8Array(length * this.BYTES_PER_ELEMENT)
    this.#file ??= this.place.descriptor ?? openSync(this.place.path, 'r')
    for (let at = 0; at < bytes.length;) {
      const from = (this.place.begin + begin) * this.BYTES_PER_ELEMENT + at
      const read = readSync(this.#file, bytes, at, bytes.length - at, from)
      if (read === 0) throw new Error(`${this.place.path} ends before token ${this.place.begin + end}`)
      at += read
    }
    return tokensIn(hasWideTokens(this.place), bytes.buffer)
  }
}

/** Bytes. */
const writtenAtOnce = 2 ** 20

/** Writes tokens one after the other. */
export class TokenWriter {
  #length = 0
  /** Reused, because the memory of a new buffer for each piece would be freed late. */
  readonly #room = Buffer.alloc(writtenAtOnce)
  #buffered = 0

  private constructor(
    private readonly path: string,
    private readonly file: FileHandle,
  ) {}

  static async open(path: string): Promise<TokenWriter> {
    return new TokenWriter(path, await open(path, 'w', privateFile))
  }

  /** @param pieces all of one width @returns where the tokens are in the file */
  async write(pieces: AsyncIterable<TokenArray>): Promise<TokenFile> {
    const begin = this.#length
    let isWide = false
    for await (const piece of pieces) {
      isWide = hasWideTokens(piece)
      this.#length += piece.length
      const bytes = Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength)
      if (this.#buffered + bytes.length > writtenAtOnce) await this.#flush()
      if (bytes.length > writtenAtOnce) await this.file.writeFile(bytes).catch(this.#fail)
      else this.#buffered += bytes.copy(this.#room, this.#buffered)
    }
    await this.#flush()
    return { path: this.path, begin, length: this.#length - begin, ...(isWide && { isWide }) }
  }

  /** Makes everything durable first. */
  async close(): Promise<void> {
    try {
      await this.file.sync().catch(this.#fail)
    } finally {
      await this.file.close()
    }
  }

  async #flush(): Promise<void> {
    await this.file.writeFile(this.#room.subarray(0, this.#buffered)).catch(this.#fail)
    this.#buffered = 0
  }

  /** The system does not name the file of a failed write. */
  readonly #fail = (error: Error) => Promise.reject(Object.assign(error, { path: this.path }))
}
