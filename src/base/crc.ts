// Checksums of short messages, which detect every change confined to 32 adjacent bits.

const checksumBy =
  (polynomial: number) =>
  (bytes: Uint8Array): number => {
    let crc = 0xffffffff
    for (const byte of bytes) {
      crc ^= byte
      for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? polynomial : 0)
    }
    return ~crc >>> 0
  }

/** IEEE 802.3. */
export const crc32 = checksumBy(0xedb88320)
/** Castagnoli. */
export const crc32c = checksumBy(0x82f63b78)
