// Queues the decoded pages of a Parquet column, and cuts them at rows.
//
// A nested column has only its values that are not null. Definition levels say where the nulls are, and a repetition
// level of zero begins a row. A column that needs no levels of a kind has none.
import type { readColumn, readPage } from 'hyparquet/src/column.js'

export type ColumnValues = ReturnType<typeof readColumn>

const none = new Uint8Array()

export class DecodedRows {
  #values: unknown[] = []
  #definitions: Uint8Array = none
  #repetitions: Uint8Array = none
  /** Where the first row that has not been taken begins. */
  #next: { row: number; level: number; value: number }

  /**
   * @param end the row after the last that has begun
   * @param defined the definition level of a value that is not null
   */
  constructor(
    public end: number,
    private readonly defined: number,
  ) {
    this.#next = { row: end, level: 0, value: 0 }
  }

  add({ data = [], definitionLevels = none, repetitionLevels = none }: ReturnType<typeof readPage>): void {
    const { row, level, value } = this.#next
    this.#values = this.#values.slice(value).concat(Array.from(data))
    this.#definitions = Buffer.concat([this.#definitions.subarray(level), definitionLevels as Uint8Array])
    this.#repetitions = Buffer.concat([this.#repetitions.subarray(level), repetitionLevels as Uint8Array])
    this.#next = { row, level: 0, value: 0 }
    this.end +=
      repetitionLevels.length > 0
        ? repetitionLevels.filter((depth) => depth === 0).length
        : definitionLevels.length || data.length
  }

  /** Removes the rows before this one. */
  takeUpTo(end: number): ColumnValues {
    const first = this.#next
    let { row, level, value } = first
    for (; row < end; row++)
      do if (!(this.#definitions[level++] < this.defined)) value++
      while (this.#repetitions[level] > 0)
    this.#next = { row, level, value }
    const taken = this.#values.slice(first.value, value)
    // Many files are open at once, and each would hold a whole page.
    this.#values.fill(undefined, first.value, value)
    return {
      skipped: first.row,
      data: [taken],
      definitionLevels: this.#definitions.subarray(first.level, level),
      repetitionLevels: this.#repetitions.subarray(first.level, level),
    }
  }
}
