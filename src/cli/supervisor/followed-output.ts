// Reads the lines that a peer's program adds to its log, for --follow.
import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

/** A progress bar redraws its line, of which a terminal would show the last state. */
const lastState = (line: string): string => line.slice(line.trimEnd().lastIndexOf('\r') + 1)

export class FollowedOutput {
  readonly #decoder = new StringDecoder()
  #position: number
  #unfinished = ''

  /** Skips what is there already. The file need not exist yet. */
  constructor(private readonly path: string) {
    this.#position = sizeOf(path)
  }

  /** @param isLast also gives a line that has no end yet */
  newLines(isLast = false): string[] {
    const lines = (this.#unfinished + this.#added()).split('\n').map(lastState)
    this.#unfinished = isLast ? '' : lines.pop()!
    return lines.map((line) => line.trimEnd()).filter(Boolean)
  }

  #added(): string {
    const added = Buffer.alloc(Math.max(0, sizeOf(this.path) - this.#position))
    if (added.length === 0) return ''
    const file = openSync(this.path, 'r')
    const read = readSync(file, added, 0, added.length, this.#position)
    closeSync(file)
    this.#position += read
    return this.#decoder.write(added.subarray(0, read))
  }
}
