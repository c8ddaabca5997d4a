// Reads the header of an Arrow message: its kind and the length of its body. The Arrow library trusts every
// length in it, so that a damaged one could exhaust memory. Here each length is checked against the actual
// number of bytes.

/** Arrow's numbers for kinds of messages. */
const [schema, dictionary, recordBatch] = [1, 2, 3]
/** Arrow's number for the union type, which lists other types. */
const union = 14

/** @throws Error if it is inconsistent */
export function arrowHead(bytes: Uint8Array): { readonly bodyBytes: number; readonly hasRows: boolean } {
  const head = new FlatBuffer(bytes)
  const message = head.tableAt(0)
  const kind = message.byte(1)
  const bodyBytes = message.long(3)
  const content = message.table(2)
  if (kind === schema) checkFields(content, 1)
  if (kind === dictionary) checkBatch(content.table(1), bodyBytes)
  if (kind === recordBatch) checkBatch(content, bodyBytes)
  return { bodyBytes, hasRows: kind === recordBatch }
}

/** Checks the fields of a schema, or those nested in a field. */
function checkFields(table: Table, field: number): void {
  for (const child of table.tables(field)) {
    if (child.byte(2) === union) child.table(3).structs(1, 4)
    checkFields(child, 5)
  }
  table.tables(field + 1)
}

/** Every row, and every value of a column, takes at least one bit. */
function checkBatch(batch: Table, bodyBytes: number): void {
  for (const length of [batch.long(0), ...batch.longs(1, 16)])
    if (length > 8 * bodyBytes) throw new Error(`it has ${bodyBytes} bytes for ${length} values`)
  batch.structs(2, 16)
  batch.structs(4, 8)
}

/** A buffer in Google's FlatBuffers format. */
class FlatBuffer {
  readonly view: DataView
  /** How many more tables it can contain. Exceeding that means that its references form a loop. */
  #left: number

  constructor(bytes: Uint8Array) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.#left = bytes.byteLength / 4
  }

  /** @param place position of the offset that points to the table */
  tableAt(place: number): Table {
    if (this.#left-- < 0) throw new Error('its header refers to itself')
    return new Table(this, place + this.view.getUint32(place, true))
  }
}

class Table {
  readonly #fields: number

  constructor(
    private readonly buffer: FlatBuffer,
    private readonly at: number,
  ) {
    this.#fields = at - buffer.view.getInt32(at, true)
  }

  byte(field: number): number {
    const place = this.#placeOf(field)
    return place === null ? 0 : this.buffer.view.getUint8(place)
  }

  long(field: number): number {
    const place = this.#placeOf(field)
    return place === null ? 0 : Number(this.buffer.view.getBigInt64(place, true))
  }

  table(field: number): Table {
    const place = this.#placeOf(field)
    if (place === null) throw new Error('part of its header is missing')
    return this.buffer.tableAt(place)
  }

  tables(field: number): readonly Table[] {
    const { begin, length } = this.structs(field, 4)
    return Array.from({ length }, (_, i) => this.buffer.tableAt(begin + 4 * i))
  }

  /** The first number of each struct. */
  longs(field: number, bytesOfEach: number): readonly number[] {
    const { begin, length } = this.structs(field, bytesOfEach)
    return Array.from({ length }, (_, i) =>
      Number(this.buffer.view.getBigInt64(begin + i * bytesOfEach, true)),
    )
  }

  /** @throws Error if they do not fit in the buffer */
  structs(field: number, bytesOfEach: number): { readonly begin: number; readonly length: number } {
    const place = this.#placeOf(field)
    if (place === null) return { begin: 0, length: 0 }
    const { view } = this.buffer
    const vector = place + view.getUint32(place, true)
    const length = view.getUint32(vector, true)
    if (vector + 4 + length * bytesOfEach > view.byteLength) throw new Error('its header is truncated')
    return { begin: vector + 4, length }
  }

  /** The position of a field; null if it is omitted, which means that it has its default value. */
  #placeOf(field: number): number | null {
    const { view } = this.buffer
    const at = 4 + 2 * field
    const offset = at < view.getUint16(this.#fields, true) ? view.getUint16(this.#fields + at, true) : 0
    return offset === 0 ? null : this.at + offset
  }
}
