// The thread that reads and tokenizes the blocks of a streamed dataset.
import { parentPort, workerData } from 'node:worker_threads'
import { type Report, serve } from '../../../base/node/thread-calls.js'
import type { UserError } from '../../../base/user-error.js'
import { documentReader } from '../../../data/corpus/source.js'
import { usualColumn } from '../../../data/formats/columns.js'
import { parseFileList } from '../../../data/stream/file-list.js'
import { hubFiles } from '../../../data/stream/hub-files.js'
import { type FileTimes, localFiles } from '../../../data/stream/local-files.js'
import { passageReader } from '../../../data/stream/passages.js'
import { type Section, sectionsByShard } from '../../../data/stream/sections.js'
import { ShardReader } from '../../../data/stream/shard-reader.js'
import { openRunTokenizer } from '../../../data/tokenizers/open-tokenizer.js'
import type { DataConfig } from '../../../protocol/swarmfile/data-schema.js'
import { isPrivate } from '../../../protocol/swarmfile/private.js'
import type { BlockFormat } from '../../../protocol/wire/block.js'

export interface ReaderSetup {
  readonly data: DataConfig
  readonly fileList: Uint8Array
  /** The path of each source on this machine. It is not needed for those on the hub. */
  readonly places: readonly string[]
  readonly times: FileTimes
  readonly format: BlockFormat
}

/** A warning is given once for each topic. */
export type ReaderNotice = { readonly warning: string; readonly topic: string }

const tell = (notice: ReaderNotice): void => parentPort?.postMessage({ notice } satisfies Report)

async function openReader({ data, fileList, places, times, format }: ReaderSetup): Promise<ShardReader> {
  const list = parseFileList(fileList)
  const tokenizer = await openRunTokenizer(data)
  const reading = { column: data.column ?? usualColumn, template: data.template }
  const documents = documentReader(data, tokenizer)
  const isSite = isPrivate({ data })
  const newData = isSite
    ? 'stop this peer and resume it, to go on with the files as they are then'
    : 'let the founder stop the run and go on with the new data: skein up --resume --out RUN-FOLDER --new-data'
  const sources = list.sources.map((source, i) => {
    const open =
      source.address === undefined
        ? localFiles(places[i], { times, newData, isSite })
        : hubFiles(source.address, data)
    return {
      share: source.share,
      sections: sectionsByShard(source, list),
      passagesOf: passageReader({
        tokenizer,
        reading,
        documents,
        ids: source.ids,
        isApart: format.packing !== undefined,
        open,
      }),
      onDamage: ({ file }: Section, { message, remedy }: UserError) =>
        tell({
          topic: `${i} ${file.path}`,
          warning: `${message}. Training goes on without the parts that cannot be read. To use them too, ${remedy}, and ${newData}`,
        }),
    }
  })
  return new ShardReader(sources, format, (tokens) =>
    tell({
      topic: 'context',
      warning: `A conversation has ${tokens} tokens, and any beyond the context of ${format.packing?.context} are not learned. To learn such conversations whole, start the run with --set run.model.context=${tokens - 1} or more.`,
    }),
  )
}

serve(parentPort, openReader(workerData))
