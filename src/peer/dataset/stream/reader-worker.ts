// The thread that reads and tokenizes the blocks of a streamed dataset.
import { parentPort, workerData } from 'node:worker_threads'
import { quoted } from '../../../base/node/shell.js'
import { type Report, serve } from '../../../base/node/thread-calls.js'
import { documentReader } from '../../../data/corpus/source.js'
import { usualColumn } from '../../../data/formats/columns.js'
import { parseFileList } from '../../../data/stream/file-list.js'
import { hubFiles } from '../../../data/stream/hub-files.js'
import { listedSources } from '../../../data/stream/listed-sources.js'
import { type FileTimes, localFiles } from '../../../data/stream/local-files.js'
import { ShardReader } from '../../../data/stream/shard-reader.js'
import { openRunTokenizer } from '../../../data/tokenizers/open-tokenizer.js'
import type { Block, Cursor } from '../../../protocol/inner/token-stream.js'
import type { DataConfig } from '../../../protocol/swarmfile/data-schema.js'
import { isPrivate } from '../../../protocol/swarmfile/private.js'
import type { BlockFormat } from '../../../protocol/wire/block.js'
import { pieceCache } from './piece-cache.js'
import { TokenizerThreads } from './tokenizer-threads.js'

export interface ReaderSetup {
  readonly data: DataConfig
  readonly fileList: Uint8Array
  /** The path of each source on this machine. It is not needed for those on the hub. */
  readonly places: readonly string[]
  readonly times: FileTimes
  readonly format: BlockFormat
  /** The folder for unpacked files. */
  readonly texts: string
}

/** A warning is given once for each topic. `doing` says what takes long, and is null once it is done. */
export type ReaderNotice =
  { readonly warning: string; readonly topic: string } | { readonly doing: string | null }

export interface ReaderService {
  /** @param wasAwaited whether training had to wait for the previous block */
  read(shard: number, cursor: Cursor, wasAwaited: boolean): Promise<Block>
}

const tell = (notice: ReaderNotice): void => parentPort?.postMessage({ notice } satisfies Report)

/** @param setup has the run's folder if this peer is the founder */
async function openReader(setup: ReaderSetup & { readonly folder?: string }): Promise<ReaderService> {
  const { data, places, times, format, folder } = setup
  const list = parseFileList(setup.fileList)
  const tokenizer = await openRunTokenizer(data)
  const tokenizers = new TokenizerThreads(data, tokenizer, format.packing !== undefined)
  const isSite = isPrivate({ data })
  const newData = isSite
    ? 'stop this peer and resume it, to go on with the files as they are then'
    : `${folder ? '' : 'let the founder '}stop the run and go on with the new data: skein up --resume --out ${folder ? quoted(folder) : 'RUN-FOLDER'} --new-data`
  const sources = listedSources(list, {
    ...{ tokenizer, format, tokenize: tokenizers.tokenize },
    reading: { column: data.column ?? usualColumn, template: data.template },
    documents: documentReader(data, tokenizer),
    open: list.sources.map(({ address }, i) =>
      address === undefined
        ? localFiles(places[i], { times, newData, isSite })
        : hubFiles(address, data, newData),
    ),
    cache: pieceCache(setup.texts, data, tokenizer),
    progress: ({ name }, share) =>
      tell({
        doing:
          share < 1 ? `${name} has to be read through once, and ${Math.floor(100 * share)} % is done` : null,
      }),
    onDamage: ({ digest, path }, { message, remedy }) =>
      tell({
        topic: `${path} ${digest}`,
        warning: `${message}. Training goes on without the parts that cannot be read. To use them too, ${remedy}, and ${newData}`,
      }),
  })
  const reader = new ShardReader(sources, format, (tokens) =>
    tell({
      topic: 'context',
      warning: `A conversation has ${tokens} tokens, and any beyond the context of ${format.packing?.context} are not learned. To learn such conversations whole, start the run with --set run.model.context=${tokens - 1} or more.`,
    }),
  )
  return {
    read(shard, cursor, wasAwaited) {
      tokenizers.adapt(wasAwaited)
      return reader.read(shard, cursor)
    },
  }
}

serve(parentPort, openReader(workerData))
