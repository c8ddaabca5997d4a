// The storage format of labelled samples. Each record has one byte per value and one for the class, and is padded to a
// whole number of 16-bit tokens.

const BYTES_PER_TOKEN = Uint16Array.BYTES_PER_ELEMENT

/** Size in bytes of a record with this many values, including the class. */
const recordBytes = (rowLength: number): number => Math.ceil(rowLength / BYTES_PER_TOKEN) * BYTES_PER_TOKEN

export const recordCount = (tokens: Uint16Array, rowLength: number): number =>
  Math.floor(tokens.byteLength / recordBytes(rowLength))

/** Allocates shared memory for this many records. */
export function allocateRecords(count: number, rowLength: number): Uint16Array {
  return new Uint16Array(new SharedArrayBuffer(count * recordBytes(rowLength)))
}

/** A view of a record, without copying it. */
export function recordAt(tokens: Uint16Array, index: number, rowLength: number): Uint8Array {
  return new Uint8Array(tokens.buffer, tokens.byteOffset + index * recordBytes(rowLength), rowLength)
}
