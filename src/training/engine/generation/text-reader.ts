// Computes the logits after a text. Keys and values are
// cached here, so that the model reads every token only once.
import { mapValues } from '../../../base/records.js'
import type { TextModel } from '../../model/model.js'

/** Tokens read at once if several are new. The number is small, so that short texts waste little. */
const MAX_ROWS = 64

/** A TextPiece as plain arrays. */
export interface PieceNumbers {
  readonly tokens: Int32Array
  readonly places: Int32Array
  readonly last: Int32Array
  readonly memory: Readonly<Record<string, Float32Array>>
}

/** A TextRead as plain arrays. */
export interface ReadNumbers {
  readonly logits: Float32Array
  readonly kept: Readonly<Record<string, Float32Array>>
}

export class TextReader {
  readonly #memory: TextMemory
  /** The tokens whose keys and values are in the memory. */
  #known: readonly number[] = []

  /** @param read runs the model on a piece, which always has one of two lengths */
  constructor(
    private readonly model: TextModel,
    private readonly read: (piece: PieceNumbers) => Promise<ReadNumbers>,
    private readonly padsSingleTokens = false,
  ) {
    this.#memory = new TextMemory(model.memory)
  }

  /**
   * Logits [V] of the token after `tokens`, which has 1 to T of
   * them. A prefix shared with the previous call is not read again.
   */
  async nextLogits(tokens: readonly number[]): Promise<Float32Array> {
    const shared = this.#known.findIndex((token, i) => token !== tokens[i])
    const known = shared === -1 ? this.#known.length : shared
    // At least one token has to be read to get logits.
    let first = Math.min(known, tokens.length - 1)
    this.#known = tokens.slice(0, first)
    for (;;) {
      const rest = tokens.length - first
      const rows = rest === 1 && !this.padsSingleTokens ? 1 : Math.min(MAX_ROWS, this.model.context)
      const count = Math.min(rest, rows)
      const { logits, kept } = await this.read({
        tokens: Int32Array.from({ length: rows }, (_, i) => (i < count ? tokens[first + i] : 0)),
        // The positions of the padding do not matter, but they must be valid.
        places: Int32Array.from({ length: rows }, (_, i) => Math.min(first + i, this.model.context - 1)),
        last: Int32Array.of(count - 1),
        memory: this.#memory.values,
      })
      this.#memory.keep(kept, first, rows, count)
      first += count
      this.#known = tokens.slice(0, first)
      if (first === tokens.length) return logits
    }
  }
}

/** Keys and values of the tokens that were read. */
export class TextMemory {
  readonly values: Readonly<Record<string, Float32Array>>

  constructor(
    private readonly shapes: TextModel['memory'],
    allocate = (length: number) => new Float32Array(length),
  ) {
    this.values = mapValues(shapes, ([heads, T, size]) => allocate(heads * T * size))
  }

  /** Copies `count` of [heads, rows, size], from `row` on, to their places in [heads, T, size]. */
  keep(kept: ReadNumbers['kept'], first: number, rows: number, count: number, row = 0): void {
    for (const [name, [heads, T, size]] of Object.entries(this.shapes))
      for (let head = 0; head < heads; head++) {
        const from = (head * rows + row) * size
        const part = kept[name].subarray(from, from + count * size)
        this.values[name].set(part, (head * T + first) * size)
      }
  }
}
