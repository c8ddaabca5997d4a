// Opens the files of a source for its survey, and unpacks those that would give no even sample otherwise.

import { sum } from '../../base/statistics.js'
import type { UserError } from '../../base/user-error.js'
import type { DataLayout } from '../../protocol/swarmfile/data-layout.js'
import type { WeightedSource } from '../../protocol/swarmfile/mixture.js'
import type { DataFile } from '../corpus/data-file.js'
import { rootOf } from '../corpus/files.js'
import type { CorpusSource } from '../corpus/source.js'
import type { CorpusStats } from '../corpus/stats.js'
import { isDamage, skippedFor } from '../data-error.js'
import { usualColumn } from '../formats/columns.js'
import type { Reading } from '../formats/documents.js'
import { formatReference, hubReference } from '../hub/reference.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { FileList, ListedFile } from './file-list.js'
import { pieceReader, type ReadPieces } from './file-pieces.js'
import { areLarge, areMany, growthOf, leastPlaces, listedFile } from './listing.js'
import { digestsOf } from './local-files.js'
import { fitPieces, UnfitDataset } from './passages.js'
import { isReadInOrder } from './sections.js'
import { type PieceCache, type Unpacked, unpacked } from './unpacked.js'
import { type Sampling, windowCount, windowsOf } from './windows.js'

export interface FoundSource extends WeightedSource {
  readonly files: CorpusSource
}

export interface SurveyOptions extends Omit<FileList, 'sources'>, Pick<Reading, 'template'>, DataLayout {
  readonly tokenizer: Tokenizer
  /** The largest share of the dataset to hold out. */
  readonly heldOut: number
  /** Whether the dataset has conversations. */
  readonly isApart?: boolean
  readonly cache: PieceCache
  /** Receives the share that has been read of the files that are unpacked. */
  readonly progress?: (share: number) => void
}

/** An unpacked file may come from the cache, so the summary describes the beginnings of a few. */
const described = { files: 4, places: 2 ** 20 }
/** On the hub each file takes requests, so a window with this much text does without the next. */
const enoughOnHub = 2 ** 17
/** A longer text that cannot be cut is unpacked. */
const mostWhole = 2 ** 20

const spread = <Item>(items: readonly Item[], most: number): Item[] =>
  items.filter((_, i) => i % Math.ceil(items.length / most) === 0)

export class SourceSampler {
  /** The first of each file that is skipped. */
  readonly faults = new Map<string, UserError>()
  readonly #opened = new Map<ListedFile, DataFile>()
  readonly #unpacked = new Map<ListedFile, Unpacked>()
  readonly #pieces: ReadPieces
  /** Leaves the summary alone. */
  readonly #quietly: ReadPieces

  constructor(
    private readonly source: FoundSource,
    private readonly options: SurveyOptions,
    private readonly found: CorpusStats,
  ) {
    const { tokenizer, column = usualColumn, template } = options
    this.#pieces = pieceReader({ ...source.files, tokenizer, reading: { column, template, found } })
    this.#quietly = pieceReader({ ...source.files, tokenizer, reading: { column, template } })
  }

  /** @param training the sample of the training files, if these are the validation files */
  async sample(given: readonly DataFile[], width: number, training?: { readonly isFromStarts: boolean }) {
    const { corpus, files: whole } = this.source
    const { revision, ids } = whole
    const address = revision === null ? undefined : formatReference({ ...hubReference(corpus), revision })
    const root = address === undefined ? rootOf(corpus) : hubReference(corpus).dataset
    const digests = address === undefined && training === undefined ? await digestsOf(given) : []
    const files = given.map((file, i) => listedFile({ digest: digests[i], ...file }, root, ids))
    for (const [i, file] of files.entries()) this.#opened.set(file, given[i])
    const coarse = sum(files.map(({ bytes }) => bytes)) / leastPlaces
    const isFromStarts = areMany(files) || (training?.isFromStarts === true && areLarge(files))
    const inOrder = isFromStarts ? [] : files.filter(isReadInOrder)
    await this.#unpack(inOrder.filter(({ bytes }) => bytes > coarse))
    for (const file of inOrder.filter(isReadInOrder)) file.access = 'whole'

    const compressed = files.filter(({ access }) => access === 'compressed')
    const growth = await growthOf(spread(compressed, windowCount / 2).map((file) => this.#uncached(file)))
    const enough = address === undefined ? Number.POSITIVE_INFINITY : enoughOnHub
    const sampling = { files, growth, width, enough, read: this.#read }
    const large = files.filter(({ access, bytes }) => access === 'bytes' && bytes > coarse)
    const longestGrain = large.length > 0 ? coarse : Number.POSITIVE_INFINITY
    let sample = await windowsOf({ ...sampling, longestGrain })
    // Only in UTF-8 do the lines of a file show where its pieces begin.
    const isConverted = given.some(
      ({ name }) => (this.found.files.get(name)?.encoding ?? 'UTF-8') !== 'UTF-8',
    )
    const uncut = files.filter(
      ({ access }, i) => isConverted && access === 'bytes' && given[i].form?.kind === 'text',
    )
    if (sample.grain > longestGrain || (isConverted && large.length + uncut.length > 0)) {
      for (const file of uncut) if (file.bytes <= Math.min(coarse, mostWhole)) file.access = 'whole'
      await this.#unpack([...new Set([...large, ...uncut])].filter(({ access }) => access === 'bytes'))
      sample = await windowsOf({ ...sampling, longestGrain: Number.POSITIVE_INFINITY })
    }
    return { ...sample, isFromStarts, source: { address, ids, files, growth, grain: sample.grain } }
  }

  #uncached(file: ListedFile): DataFile {
    const opened = this.#opened.get(file)!
    return { ...opened, read: opened.fetch ?? opened.read }
  }

  readonly #read: Sampling['read'] = async (file, part, take) => {
    const { tokenizer, isApart = false } = this.options
    const opened = this.#uncached(file)
    const pieces = this.#unpacked.get(file)?.piecesOf(part) ?? this.#pieces(opened, file.access, part)
    try {
      for await (const piece of fitPieces(pieces, opened.name, tokenizer, isApart)) take(piece)
      if (this.source.files.ids !== undefined) this.found.readsAs(opened.name, { form: 'token ids' })
      return true
    } catch (error) {
      if (!isDamage(error) || error instanceof UnfitDataset) throw error
      this.#skip(opened, error)
      return false
    }
  }

  async #unpack(files: readonly ListedFile[]): Promise<void> {
    const beginning = { from: 0, wants: (place: number) => place < described.places }
    for (const file of spread(files, described.files)) await this.#read(file, beginning, () => {})
    const total = sum(files.map(({ bytes }) => bytes))
    let done = 0
    for (const file of files) {
      const opened = this.#opened.get(file)!
      const progress = (share: number) => this.options.progress?.((done + share * file.bytes) / total)
      const cached = await unpacked(opened, this.#quietly, this.options.cache, progress)
      if (cached.damage !== undefined) this.#skip(opened, cached.damage, cached.length === 0)
      this.#unpacked.set(Object.assign(file, { access: 'unpacked', length: cached.length }), cached)
      done += file.bytes
    }
  }

  #skip({ name, bytes, isOptional }: DataFile, error: UserError, isEmpty = false): void {
    if (!this.faults.has(name)) this.faults.set(name, error)
    this.found.skip({
      ...skippedFor(this.faults.get(name)!, name, bytes),
      ...(!(isOptional && isEmpty) && { inPart: true }),
    })
  }
}
