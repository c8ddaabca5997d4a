// Collects the documents of a corpus in memory, or in a file once they grow too large.
import { randomUUID } from 'node:crypto'
import { closeSync, mkdirSync, openSync, readSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { privateFolder } from '../../base/node/owner-only.js'
import { skeinCache } from '../../base/node/user-cache.js'
import { dataError } from '../data-error.js'

/** Text with random access. */
export interface Text {
  /** In bytes. */
  readonly length: number
  /** The result is valid until the next call, because a long text is not held in memory as a whole. */
  subarray(begin: number, end: number): Uint8Array
}

/** A part of a text, [begin, end), in bytes. */
export interface Range {
  readonly begin: number
  readonly end: number
}

export interface CollectedText {
  readonly text: Text
  /** Where each document starts, in bytes, ascending. */
  readonly documentStarts: readonly number[]
  /** For each document that is a conversation, the hash of its messages. */
  readonly conversationHashes?: readonly (number | undefined)[]
  /** The starts of the documents in which the name of the end token is ordinary text. */
  readonly quotingStarts?: ReadonlySet<number>
  /** Whether some of it is read but not learned, as marks in the text indicate (chat/loss-mask.ts). */
  readonly isMarked?: boolean
  /** Whether its documents are kept apart in training, so that the first token of each is marked. */
  readonly isApart?: boolean
}

const firstBytes = 2 ** 20
/** Longer texts are kept in a file. */
export const maxBytesInMemory = 16 * 2 ** 20

export class TextBuilder {
  private buffer = new Uint8Array(firstBytes)
  private length = 0
  private spilled: TextInFile | null = null
  private readonly starts: number[] = []
  private readonly hashes: number[] = []
  private readonly quotingStarts = new Set<number>()
  isMarked = false

  get bytes(): number {
    return this.length
  }

  /** Starts a new document with the next bytes; repeated calls start only one. */
  startDocument(conversationHash?: number, quotesEnd = false): void {
    if (quotesEnd) this.quotingStarts.add(this.length)
    if (this.starts.at(-1) !== this.length) this.starts.push(this.length)
    if (conversationHash !== undefined) this.hashes[this.starts.length - 1] = conversationHash
  }

  append(bytes: Uint8Array): void {
    const needed = this.length + bytes.length
    if (this.spilled === null && needed > maxBytesInMemory) {
      this.spilled = new TextInFile()
      this.spilled.append(this.buffer.subarray(0, this.length))
      this.buffer = new Uint8Array(0)
    }
    if (this.spilled === null) {
      if (needed > this.buffer.length) this.grow(needed)
      this.buffer.set(bytes, this.length)
    } else this.spilled.append(bytes)
    this.length = needed
  }

  private grow(needed: number): void {
    const larger = new Uint8Array(Math.min(maxBytesInMemory, Math.max(needed, 2 * this.buffer.length)))
    larger.set(this.buffer.subarray(0, this.length))
    this.buffer = larger
  }

  /** Returns the collected text. Nothing may be appended afterwards. */
  finish(): CollectedText {
    if (this.starts.at(-1) === this.length) this.starts.pop()
    const text = this.spilled ?? this.buffer.subarray(0, this.length)
    const { starts, hashes, quotingStarts, isMarked } = this
    return { text, documentStarts: starts, conversationHashes: hashes, quotingStarts, isMarked }
  }
}

/** Size of one read or write. */
const windowBytes = 2 ** 20
const noWindow = { begin: 0, bytes: new Uint8Array(0) }

/** The folder for data derived from texts that belongs to no run. */
export const textCacheFolder = (env: NodeJS.ProcessEnv): string => skeinCache(env, 'texts')

/** A text in an unlinked file, whose disk space is freed once the text is no longer used. */
class TextInFile implements Text {
  length = 0
  /** Buffers writes, and later the last read. It is reused, because newly allocated memory is released late. */
  readonly #room = new Uint8Array(windowBytes)
  #waiting = 0
  /** The last section read, which usually contains the next one. */
  #window = noWindow
  private readonly path: string
  private readonly file: number

  constructor() {
    const folder = textCacheFolder(process.env)
    this.path = join(folder, `${randomUUID()}.text`)
    try {
      mkdirSync(folder, { recursive: true, mode: privateFolder })
      this.file = openSync(this.path, 'w+')
      // Windows cannot remove an open file; there it remains until someone clears the folder.
      if (process.platform !== 'win32') rmSync(this.path)
      left.register(this, this.file)
    } catch (cause) {
      throw dataError(
        `a long text cannot be stored in ${folder} while it is being read: ${(cause as Error).message}`,
        'set XDG_CACHE_HOME to a folder that you can write to',
        cause,
      )
    }
  }

  append(bytes: Uint8Array): void {
    this.#window = noWindow
    if (this.#waiting + bytes.length > windowBytes) this.#flush()
    if (bytes.length > windowBytes) this.#write(bytes)
    else {
      this.#room.set(bytes, this.#waiting)
      this.#waiting += bytes.length
    }
    this.length += bytes.length
  }

  subarray(begin: number, end: number): Uint8Array {
    this.#flush()
    const last = Math.min(end, this.length)
    const { begin: from, bytes } = this.#window
    if (begin >= from && last <= from + bytes.length) return bytes.subarray(begin - from, last - from)
    const read = this.#read(begin, Math.min(this.length, Math.max(last, begin + windowBytes)))
    this.#window = { begin, bytes: read }
    return read.subarray(0, Math.max(0, last - begin))
  }

  #read(begin: number, end: number): Uint8Array<ArrayBuffer> {
    const length = Math.max(0, end - begin)
    const bytes = length <= windowBytes ? this.#room.subarray(0, length) : new Uint8Array(length)
    for (let at = 0; at < bytes.length;) {
      const read = readSync(this.file, bytes, at, bytes.length - at, begin + at)
      if (read === 0) throw new Error('A text became shorter while it was being read.')
      at += read
    }
    return bytes
  }

  #flush(): void {
    this.#write(this.#room.subarray(0, this.#waiting))
    this.#waiting = 0
  }

  #write(bytes: Uint8Array): void {
    try {
      for (let at = 0; at < bytes.length;) at += writeSync(this.file, bytes, at)
    } catch (error) {
      // The system does not name the file of a failed write.
      throw Object.assign(error as Error, { path: this.path })
    }
  }
}

/** Closes the files of texts that have been garbage-collected. */
const left = new FinalizationRegistry((file: number) => closeSync(file))
