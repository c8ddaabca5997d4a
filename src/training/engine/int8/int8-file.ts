// The file with a base's matrices in int8. It is written once, and all peers of the machine map it into memory.
// It is next to the base, because ONNX Runtime reads all files of a graph from one folder.
import { createHash, randomInt } from 'node:crypto'
import { existsSync } from 'node:fs'
import { open, readdir, rm, stat, statfs, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gigabytes } from '../../../base/gigabytes.js'
import { isRunning, pidScope } from '../../../base/node/process-identity.js'
import { writerOf } from '../../../base/node/temporary-names.js'
import { writeAside } from '../../../base/node/write-aside.js'
import type { Int8Range } from '../../../protocol/inner/packed-row.js'
import type { Base, Int8File, Model } from '../../model/model.js'
import { convert } from './conversion.js'
import { int8Layout } from './layout.js'

/** The version of the file format. Raise it with every change to the layout or to the meaning of the values. */
const FORMAT = 4
const int8Name = /^(.+)\.(?:full|reduced)-[0-9a-f]{8}\.int8$/
/** Disk space that has to remain for the run itself. */
const SPARE_BYTES = 1e9
/** A writer that is silent for this long is suspended, or has died on another machine that shares the folder. */
const SILENT_MS = 120_000
const POLL_MS = 100

/** Names the file, which need not exist. */
export async function int8FileOf(base: Base, range: Int8Range): Promise<Int8File> {
  const { groups, bytes } = int8Layout(base)
  // A base in a run folder is not named by its content, so the start of each matrix identifies it.
  const samples = await readAt(base.path, [...groups.keys()], 256)
  const hash = createHash('sha256').update(`${FORMAT} ${bytes}`).update(samples).digest('hex')
  return { path: `${base.path}.${range}-${hash.slice(0, 8)}.int8`, range, bytes }
}

export const isWritten = async ({ path, bytes }: Int8File): Promise<boolean> =>
  (await stat(path).catch(() => null))?.size === bytes

/** The KL divergence of the predictions in int8 from those of the base, in nats per token. */
export const divergenceOf = async (base: Base, { path }: Int8File): Promise<number> =>
  (await readAt(path, [int8Layout(base).divergenceAt], 4)).readFloatLE()

/** Writes the file unless it exists. If another peer is writing it, waits for that one. */
export async function ensureWritten(model: Model, file: Int8File, threads: number): Promise<void> {
  while (!(await isWritten(file))) {
    const isTaken = (await sweep(file)).length > 0 || !(await tryToWrite(model, file, threads))
    // The wait is random, so that two peers do not give way to each other forever.
    if (isTaken) await sleep(randomInt(POLL_MS, 2 * POLL_MS))
  }
}

/** @returns false if another peer has begun at the same time */
const tryToWrite = (model: Model, file: Int8File, threads: number): Promise<boolean> =>
  writeAside(file.path, async (temporary, publish) => {
    await writeFile(temporary, '', { flag: 'wx' })
    if ((await sweep(file)).some((other) => other !== basename(temporary)) || (await isWritten(file)))
      return false
    const folder = dirname(file.path)
    const { bavail, bsize } = await statfs(folder)
    const needed = file.bytes + SPARE_BYTES
    if (bavail * bsize < needed) throw new Error(`it needs ${gigabytes(needed)} of free space in ${folder}`)
    await convert(model, file.range, temporary, threads)
    const handle = await open(temporary, 'r+')
    await handle.sync().finally(() => handle.close())
    // Other peers may have mapped a file by now, and a new one would be a second copy in memory.
    if (!(await isWritten(file))) await publish()
    return true
  })

/**
 * Removes int8 files whose base was deleted, and what killed writers of this one have left.
 *
 * @returns the names of the temporary files of those who are writing it now
 */
async function sweep(file: Int8File): Promise<string[]> {
  const folder = dirname(file.path)
  const active: string[] = []
  for (const name of await readdir(folder)) {
    const path = join(folder, name)
    const base = int8Name.exec(path)?.[1]
    const writer = name.startsWith(basename(file.path)) ? writerOf(name) : null
    const isOrphan = base !== undefined && !existsSync(base)
    if (isOrphan || (writer?.scope === pidScope() && !isRunning(writer.pid))) await rm(path, { force: true })
    else if (writer !== null) {
      const found = await stat(path).catch(() => null)
      if (found !== null && Math.abs(Date.now() - found.mtimeMs) < SILENT_MS) active.push(name)
    }
  }
  return active
}

/** Reads `length` bytes at each offset, and concatenates them. */
async function readAt(path: string, offsets: readonly number[], length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(offsets.length * length)
  await using handle = await open(path)
  for (const [i, offset] of offsets.entries()) await handle.read(bytes, i * length, length, offset)
  return bytes
}
