// The bytes of a journal: a magic line, then frames. A frame has a header (length, CRC-32 of the record,
// CRC-32 of these two fields) and the record. The header's own checksum tells a truncated record from one
// with a damaged length.
import { crc32 } from 'node:zlib'

const magic = new TextEncoder().encode('skein journal 2\n')
const frameHeaderBytes = 12
/** The most that a disk writes atomically. */
const sectorBytes = 512

type Damage =
  /** The file ends inside its last record, as after a crash during a write. */
  | { readonly kind: 'torn' }
  /** No crash explains the frame that starts at `offset`. */
  | { readonly kind: 'corrupt'; readonly offset: number; readonly what: string }

export interface Frames {
  readonly records: readonly Uint8Array[]
  /** Bytes up to the end of the last complete record. */
  readonly wholeBytes: number
  readonly end: { readonly kind: 'clean' } | Damage
}

/** The frame of one record: its header, and the record itself. */
export function frame(record: Uint8Array): [Uint8Array, Uint8Array] {
  const header = new Uint8Array(frameHeaderBytes)
  const view = new DataView(header.buffer)
  view.setUint32(0, record.length, true)
  view.setUint32(4, crc32(record), true)
  view.setUint32(8, crc32(header.subarray(0, 8)), true)
  return [header, record]
}

/** A complete journal with these records. */
export const journalOf = (records: readonly Uint8Array[]): Uint8Array[] => [magic, ...records.flatMap(frame)]

/** The offset at which the frame of record `number` (from 0) starts in a journal of these records. */
export const frameOffset = (records: readonly Uint8Array[], number: number): number =>
  records.slice(0, number).reduce((sum, { length }) => sum + frameHeaderBytes + length, magic.length)

/** Reads all complete records, as views of `bytes`. */
export function readFrames(bytes: Uint8Array): Frames {
  const records: Uint8Array[] = []
  let offset = magic.length
  const start = bytes.subarray(0, offset)
  if (!start.every((byte, i) => byte === magic[i])) {
    return { records, wholeBytes: 0, end: { kind: 'corrupt', offset: 0, what: 'the file is not a journal' } }
  }
  if (start.length < magic.length) return { records, wholeBytes: 0, end: { kind: 'torn' } }
  while (offset < bytes.length) {
    const next = readFrame(bytes, offset)
    if ('kind' in next) return { records, wholeBytes: offset, end: next }
    records.push(next)
    offset += frameHeaderBytes + next.length
  }
  return { records, wholeBytes: offset, end: { kind: 'clean' } }
}

/** Reads the record of the frame at `offset`, which must be before the end. */
function readFrame(bytes: Uint8Array, offset: number): Uint8Array | Damage {
  const rest = bytes.subarray(offset)
  if (rest.length < frameHeaderBytes) return { kind: 'torn' }
  const view = new DataView(rest.buffer, rest.byteOffset, rest.byteLength)
  if (view.getUint32(8, true) !== crc32(rest.subarray(0, 8))) {
    // A file that was extended before its data reached the disk ends in zeros.
    if (isZero(rest)) return { kind: 'torn' }
    return { kind: 'corrupt', offset, what: 'the checksum of a record header is wrong' }
  }
  const end = frameHeaderBytes + view.getUint32(0, true)
  if (rest.length < end) return { kind: 'torn' }
  const record = rest.subarray(frameHeaderBytes, end)
  if (view.getUint32(4, true) === crc32(record)) return record
  // The last record may have been extended before all its data was written; any earlier one was durable.
  if (rest.length === end && hasUnwrittenSector(record, offset + frameHeaderBytes)) return { kind: 'torn' }
  return { kind: 'corrupt', offset, what: 'the checksum of a record is wrong' }
}

/** Whether a record that starts at `offset` in the file is all zeros within one of the disk's sectors. */
function hasUnwrittenSector(record: Uint8Array, offset: number): boolean {
  let start = 0
  while (start < record.length) {
    const end = start + sectorBytes - ((offset + start) % sectorBytes)
    if (isZero(record.subarray(start, end))) return true
    start = end
  }
  return false
}

const isZero = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0)
