// Keeps the files of a stream that had to be unpacked. They lie beside the runs, so each machine unpacks a file only once.

import { randomUUID } from 'node:crypto'
import { mkdir, rm, stat, utimes } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { contentName } from '../../../base/node/content-name.js'
import { closeToOthers } from '../../../base/node/owner-only.js'
import { moveFile } from '../../../base/node/write-aside.js'
import { localFile } from '../../../data/corpus/data-file.js'
import { isDamage, Outage } from '../../../data/data-error.js'
import { readerStamp } from '../../../data/manifest.js'
import type { PieceCache } from '../../../data/stream/unpacked.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import { canonicalJson } from '../../../protocol/swarmfile/canonical-json.js'
import { layoutOf } from '../../../protocol/swarmfile/data-layout.js'
import type { DataConfig } from '../../../protocol/swarmfile/data-schema.js'
import { waitForLock } from '../../store/folder-lock.js'
import { removeOld } from '../cached-text.js'

type Layout = Parameters<typeof layoutOf>[0] & Pick<DataConfig, 'template' | 'classes'>

export function pieceCache(folder: string, data: Layout, tokenizer: Tokenizer): PieceCache {
  const { template, classes } = data
  const reading = [readerStamp, layoutOf(data), template, classes, tokenizer.name, tokenizer.endOfText]
  return async ({ name, bytes, stamp, digest, member, sheet }, write) => {
    const key = canonicalJson([sheet ?? basename(name), bytes, stamp ?? digest, member, reading])
    const path = join(folder, `${contentName(Buffer.from(key)).slice(0, 32)}.pieces`)
    const isThere = () => stat(path).then(Boolean, () => false)
    const make = async (): Promise<void> => {
      await mkdir(folder, { recursive: true })
      closeToOthers(folder)
      const release = await waitForLock(`${path}.lock`)
      const unfinished = `${path}.${randomUUID()}.part`
      try {
        if (await isThere()) return await utimes(path, new Date(), new Date())
        await removeOld(folder, path)
        await write(unfinished)
        await moveFile(unfinished, path)
      } finally {
        await rm(unfinished, { force: true }).finally(release)
      }
    }
    /** The folder may be deleted at any time, even while the file is written. Its faults are no damage of the dataset. */
    const onceMade = async <Result>(use: () => Promise<Result>): Promise<Result> => {
      try {
        return await make().then(use)
      } catch (error) {
        const { code, syscall, message } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
        if (error instanceof Outage || (syscall === undefined && !isDamage(error))) throw error
        if (code === 'ENOENT' && syscall !== 'mkdir') return onceMade(use)
        throw new Outage(
          `${name} cannot be unpacked into ${folder}: ${message}`,
          'make sure that this folder can be written to and has room for about the size of the file, or put the run on another disk with --out',
        )
      }
    }
    const cached = await onceMade(() => localFile(path))
    const again = (start: number, end: number) => onceMade(() => cached.read(start, end))
    return { ...cached, read: (start, end) => cached.read(start, end).catch(() => again(start, end)) }
  }
}
