// Unpacks zstd with its reference decoder in WebAssembly, because Node's silently ends at damage between two frames.
//
// The package's own classes overlook a file that is cut short and cannot pause, so this calls its module directly.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { brokenPacking, dataError } from '../data-error.js'

/** Each instance has its own memory, which is collected with it if reading is abandoned. */
interface Decoder {
  readonly memory: WebAssembly.Memory
  zstd_malloc(bytes: number): number
  dctx_new(): number
  /** @returns 0 at the end of a frame, and a negative code for an error */
  decompress_stream(context: number, buffers: number): number
}
let compiled: Promise<WebAssembly.Module> | undefined

/** The largest window that a frame may declare to a 32-bit decoder, with the byte that stands for it. */
const widest = { bytes: 1_920 * 2 ** 20, descriptor: 0xa7 }
const errors = { checksum: -22, window: [-16, -64] }
const inputBytes = 2 ** 17

const tooWide = (name: string): Error =>
  dataError(
    `${name} was compressed with a window of more than 1,920 MiB, which skein cannot unpack`,
    'compress it again with the usual window, as in `zstd -dc --long=31 OLD.zst | zstd -o NEW.zst`',
  )

/** Gives pieces of at most `most` bytes. @throws UserError */
export async function* unpackedZstd(name: string, pieces: AsyncIterable<Uint8Array>, most: number) {
  compiled ??= WebAssembly.compile(
    readFileSync(createRequire(import.meta.url).resolve('@tootallnate/zstd-wasm/zstd.wasm')),
  )
  const zstd = new WebAssembly.Instance(await compiled, {}).exports as unknown as Decoder
  const bytesAt = (place: number, length: number) => new Uint8Array(zstd.memory.buffer, place, length)
  const wordsAt = (place: number) => new Uint32Array(zstd.memory.buffer, place, 2 ** 13)
  const context = zstd.dctx_new()
  const [buffers, input, output] = [24, inputBytes, most].map((bytes) => zstd.zstd_malloc(bytes))
  // The module has no setter for the context's `maxWindowSize`, so that field is found by its default.
  wordsAt(context)[wordsAt(context).indexOf(2 ** 27 + 1)] = 2 ** 32 - 1
  /** The first bytes of the current frame, and how much it has given. */
  let [header, given] = [[] as number[], 0]
  for await (const piece of pieces)
    for (let at = 0; at < piece.length;) {
      const isHeader = header.length < 6
      const next = piece.subarray(at, at + (isHeader ? 6 - header.length : inputBytes))
      if (isHeader) header.push(...next)
      // A wider window, as that of --long=31, makes no difference until the frame has filled the widest.
      const isWider = header[0] === 0x28 && (header[4] & 0x20) === 0 && header[5] > widest.descriptor
      bytesAt(input, next.length).set(next)
      if (isWider && isHeader) bytesAt(input, next.length)[next.length - 1] = widest.descriptor
      wordsAt(buffers).set([input, next.length, 0, output, most, 0])
      const code = zstd.decompress_stream(context, buffers)
      const [, , taken, , , length] = wordsAt(buffers)
      at += taken
      given += length
      if (errors.window.includes(code) || (isWider && given > widest.bytes)) throw tooWide(name)
      if (code < 0)
        throw brokenPacking(
          name,
          'zstd',
          code === errors.checksum ? 'its checksum is wrong' : 'its data is damaged',
        )
      if (code === 0) [header, given] = [[], 0]
      if (length > 0) yield bytesAt(output, length).slice()
    }
  if (header.length > 0) throw brokenPacking(name, 'zstd', 'it is cut short')
}
