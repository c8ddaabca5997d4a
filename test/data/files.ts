// Creates folders with files for the corpus tests.

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { zstdCompressSync } from 'node:zlib'
import { parquetWriteBuffer } from 'hyparquet-writer'
import type { Text } from '../../src/data/corpus/text-builder.js'

/** Calls `use` with a temporary folder that contains these files, and removes it afterwards. */
export async function withFiles(
  files: Readonly<Record<string, string | Uint8Array>>,
  use: (folder: string) => Promise<void>,
): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'skein-data-'))
  try {
    for (const [name, content] of Object.entries(files)) {
      await mkdir(dirname(join(folder, name)), { recursive: true })
      await writeFile(join(folder, name), content)
    }
    await use(folder)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** A Parquet file with these columns. */
export const parquetOf = (columns: Readonly<Record<string, unknown[]>>, rowGroupSize?: number): Uint8Array =>
  new Uint8Array(
    parquetWriteBuffer({
      columnData: Object.entries(columns).map(([name, data]) => ({ name, data })),
      rowGroupSize,
    }),
  )

export const zstdOf = (bytes: Uint8Array): Uint8Array => zstdCompressSync(bytes)

/** The whole text. */
export const wholeText = (text: Text): Uint8Array => text.subarray(0, text.length)

/** The `.idx` that Megatron writes for documents, each given by the lengths of its sequences. */
export function megatronIndexOf(documents: readonly (readonly number[])[], width: 2 | 4 | 8): Buffer {
  const lengths = documents.flat()
  const startsOf = (sizes: readonly number[]) => {
    const starts = [0]
    for (const size of sizes) starts.push(starts[starts.length - 1] + size)
    return BigInt64Array.from(starts, BigInt)
  }
  const lists = [
    BigInt64Array.from([lengths.length, documents.length + 1], BigInt),
    Int32Array.from(lengths),
    startsOf(lengths.map((length) => width * length)).slice(0, -1),
    startsOf(documents.map(({ length }) => length)),
  ]
  const header = Buffer.from(`MMIDIDX\0\0\x01\0\0\0\0\0\0\0${{ 2: '\x08', 4: '\x04', 8: '\x05' }[width]}`)
  return Buffer.concat([header, ...lists.map(({ buffer }) => Buffer.from(buffer))])
}
