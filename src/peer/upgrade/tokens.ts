// Tells apart the two reasons why a stored run's dataset may give other tokens: other files, or this release's reader.

import { createReadStream, existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { createInterface } from 'node:readline'
import { quoted } from '../../base/node/shell.js'
import { sum } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import { builtinName } from '../../data/corpus/corpus.js'
import { type CorpusListener, silentListener } from '../../data/corpus/source.js'
import { readerStamp } from '../../data/manifest.js'
import type { CorpusSummary, FileKind } from '../../protocol/ports/corpus-summary.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { layoutOf } from '../../protocol/swarmfile/data-layout.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { isOfLanguage } from '../../training/model/config.js'
import { loadDataset } from '../dataset/load-dataset.js'
import { withData } from '../join/stored-files.js'
import type { StageChange } from '../stages/next-stage.js'
import { changeOfData } from '../stages/other-data.js'
import { writeFileAtomically } from '../store/atomic.js'
import { runPaths, textsBeside } from '../store/run-paths.js'
import { afterReadBeginnings } from './read-beginnings.js'

/** Records that this release's reader has given the run its tokens, so a later difference is one of the files. */
const checkedPath = (folder: string): string => join(folder, `.reader-${readerStamp}`)

/** The ledger has a stream's cursors, which only their own reader understands. Such a run needs a next stage. */
export const hasOldCursors = ({ run, data }: Genesis): boolean =>
  data.stream !== undefined && data.rules !== readerStamp && !isPrivate(run)

export const mayBeReadDifferently = (folder: string, { run, data }: Genesis): boolean =>
  isOfLanguage(run.model) &&
  (run.data.corpus !== builtinName || data.tokenizer !== undefined) &&
  data.rules !== readerStamp &&
  !existsSync(checkedPath(folder))

/**
 * The change to a stage with today's tokens of the run's own files; null if they are the same.
 *
 * @throws UserError if the files cannot be read, or are known to be other ones
 */
export async function changeOfReader(
  folder: string,
  genesis: Genesis,
  data: DataConfig,
  listener: CorpusListener,
): Promise<StageChange | null> {
  const looks: CorpusSummary[] = []
  const quiet = { ...listener, warn: () => {}, found: (look: CorpusSummary) => looks.push(look) }
  const change = await changeOfData(folder, genesis, data, quiet)
  if (change === null) await writeFileAtomically(checkedPath(folder), [])
  if (change === null) return null
  const { stream, manifest } = change.dataset!
  const places = (read: number) => afterReadBeginnings(stream!.fileList, manifest.stream!.tokens, read)
  if ((await areSameFiles(folder, looks[0])) !== false)
    return stream && hasOldCursors(genesis) ? { ...change, places } : change
  throw new UserError(
    'data',
    `${basename(data.corpus)} has other files than the run began with`,
    `name the run's own with --corpus, or go on with these: skein up --resume --out ${quoted(folder)} --corpus ${quoted(data.corpus)} --new-data`,
  )
}

/** Whether a dataset gives a run other tokens, unless it is known that only the reader has changed. */
export async function hasOtherTokens(folder: string, genesis: Genesis, data: DataConfig): Promise<boolean> {
  const looks: CorpusSummary[] = []
  const listener = { ...silentListener, found: (look: CorpusSummary) => looks.push(look) }
  const options = { packing: 'none', texts: textsBeside(folder) } as const
  const { manifest } = await loadDataset(withData(folder, genesis, data), data.corpus, listener, options)
  if (manifest.content === genesis.data.content) return false
  const isSameLayout = canonicalJson(layoutOf(data)) === canonicalJson(layoutOf(genesis.run.data))
  return !(mayBeReadDifferently(folder, genesis) && isSameLayout && (await areSameFiles(folder, looks[0])))
}

/** Compares the sizes of the files with those that the run last started with; undefined if it has no record of them. */
async function areSameFiles(folder: string, { kinds: now = [] }: Partial<CorpusSummary> = {}) {
  const { events } = runPaths(folder)
  let read: string | undefined
  let started: string | undefined
  for await (const line of existsSync(events) ? createInterface({ input: createReadStream(events) }) : []) {
    if (line.includes('"type":"text"')) read = line
    if (line.includes('"type":"run-started"')) started = read
  }
  const before: readonly FileKind[] | undefined = started && JSON.parse(started).kinds
  const bytesOf = (kinds: readonly FileKind[], ending: string) =>
    sum(kinds.map((kind) => (kind.ending === ending ? kind.bytes : 0)))
  return (
    before && now.every(({ isRead, ending }) => !isRead || bytesOf(now, ending) === bytesOf(before, ending))
  )
}
