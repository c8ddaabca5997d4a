// Writes small files that other programs may read at any time, and whose latest content a crash may undo.
import { renameSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { privateFile } from '../../base/node/owner-only.js'
import { moveFile } from '../../base/node/write-aside.js'

/** Replaces a file atomically, but without waiting for the disk. If this fails, the old content stays. */
export function replaceFile(path: string, text: string): void {
  const aside = `${path}.new`
  try {
    writeFileSync(aside, text, { mode: privateFile })
    renameSync(aside, path)
  } catch {
    // A full disk will be reported by writes that have to be durable.
  }
}

/**
 * A file that is replaced often. While gigabytes are written to the same disk, a rename can take seconds, for which a
 * leader must not fall silent.
 */
export class ReplacedFile {
  /** The newest text, until it is in the file. */
  #pending: string | null = null
  /** Resolves once the newest text is in the file. */
  written = Promise.resolve()

  constructor(private readonly path: string) {}

  /** Like `replaceFile`, unless a write is under way; this one then follows it. */
  now(text: string): void {
    if (this.#pending === null) replaceFile(this.path, text)
    else this.#pending = text
  }

  /** Replaces it without blocking the thread. Texts that are outdated before their turn are skipped. */
  soon(text: string): void {
    const isIdle = this.#pending === null
    this.#pending = text
    if (isIdle) this.written = this.#write()
  }

  async #write(): Promise<void> {
    const aside = `${this.path}.new`
    while (this.#pending !== null) {
      const text = this.#pending
      await writeFile(aside, text, { mode: privateFile })
        .then(() => moveFile(aside, this.path))
        .catch(() => {})
      if (this.#pending === text) this.#pending = null
    }
  }
}
