// Opens the sources of a run's list of files, so that its shards can be read.

import { clamp } from '../../base/statistics.js'
import type { UserError } from '../../base/user-error.js'
import type { BlockFormat } from '../../protocol/wire/block.js'
import type { DataFile } from '../corpus/data-file.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { FileList, ListedFile, ListedSource, OpenFile } from './file-list.js'
import { pieceReader, type SourceReading } from './file-pieces.js'
import { fitPieces, type Passages, passagesOf } from './passages.js'
import { usualBytesPerToken } from './pieces.js'
import { lanes, type Section, sectionsOf } from './sections.js'
import type { StreamedSource } from './shard-reader.js'
import { type PieceCache, type Unpacked, unpacked } from './unpacked.js'

export interface SourceAccess extends Omit<SourceReading, 'ids'>, Pick<StreamedSource, 'tokenize'> {
  readonly format: BlockFormat
  /** For each source. */
  readonly open: readonly OpenFile[]
  readonly cache: PieceCache
  /** Receives the share that has been read of a file that is unpacked. */
  readonly progress: (file: DataFile, share: number) => void
  readonly onDamage: (file: ListedFile, error: UserError) => void
}

/** Within these bounds, each lane has two passages in a block. */
const passageBytes = { least: 2 ** 12, most: 2 ** 15 }

export const passageBytesOf = (source: ListedSource, blockTokens: number, tokenizer: Tokenizer): number =>
  source.passageBytes ??
  clamp(
    (source.share * blockTokens * usualBytesPerToken(tokenizer)) / lanes / 2,
    passageBytes.least,
    passageBytes.most,
  )

export function listedSources(list: FileList, access: SourceAccess): StreamedSource[] {
  const { tokenizer, tokenize, format, cache, progress, onDamage } = access
  const heldOut = new Set([...list.sources, ...(list.dropped ?? [])].flatMap((source) => source.heldOut))
  return list.sources.map((source, i) => {
    const read = pieceReader({ ...access, ids: source.ids })
    const length = passageBytesOf(source, format.blockTokens, tokenizer)
    const cached = new Map<ListedFile, Promise<Unpacked>>()
    const unpackedOnce = (listed: ListedFile, file: DataFile): Promise<Unpacked> => {
      const made = cached.get(listed) ?? unpacked(file, read, cache, (share) => progress(file, share))
      cached.set(listed, made)
      made.then(
        ({ damage }) => damage && onDamage(listed, damage),
        () => cached.delete(listed),
      )
      return made
    }
    async function* passagesIn({ file: listed, from, to }: Section): Passages {
      const file = { ...(await access.open[i](listed)), digest: listed.digest }
      const part = { from, wants: (place: number) => place < to }
      const pieces =
        listed.access === 'unpacked'
          ? (await unpackedOnce(listed, file)).piecesOf(part)
          : read(file, listed.access, part)
      const fit = fitPieces(pieces, file.name, tokenizer, format.packing !== undefined)
      yield* passagesOf(fit, { heldOut, passageBytes: length })
    }
    return {
      share: source.share,
      mostSkipped: source.mostSkipped,
      sections: sectionsOf(source, list),
      passagesOf: passagesIn,
      tokenize,
      onDamage: ({ file }, error) => onDamage(file, error),
    }
  })
}
