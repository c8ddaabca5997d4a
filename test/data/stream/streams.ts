// Opens datasets for streaming as a founder does, and reads them without threads.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { corpusSource, documentReader, silentListener } from '../../../src/data/corpus/source.js'
import { type FileList, fileListBytes, parseFileList } from '../../../src/data/stream/file-list.js'
import { hubFiles } from '../../../src/data/stream/hub-files.js'
import { listedSources } from '../../../src/data/stream/listed-sources.js'
import { localFiles } from '../../../src/data/stream/local-files.js'
import { tokensOfPieces } from '../../../src/data/stream/pieces.js'
import type { Section } from '../../../src/data/stream/sections.js'
import { ShardReader } from '../../../src/data/stream/shard-reader.js'
import { surveyDataset } from '../../../src/data/stream/survey.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import type { Tokenizer } from '../../../src/data/tokenizers/tokenizer.js'
import { pieceCache } from '../../../src/peer/dataset/stream/piece-cache.js'
import { type Block, firstCursor } from '../../../src/protocol/inner/token-stream.js'
import type { Packing } from '../../../src/protocol/swarmfile/genesis.js'
import { sourcesOf } from '../../../src/protocol/swarmfile/mixture.js'

/** The folder for the caches of the running test. */
export let cacheFolder = ''

/** Gives each test an empty folder, and returns a function that writes files there. Call this in a `describe`. */
export function datasetFolder(): (files?: Readonly<Record<string, string | Uint8Array>>) => string {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-stream-'))
    cacheFolder = `${folder}-texts`
  })
  afterEach(() => {
    for (const made of [folder, cacheFolder]) rmSync(made, { recursive: true, force: true, maxRetries: 5 })
  })
  return (files = {}) => {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true })
      writeFileSync(join(folder, name), content)
    }
    return folder
  }
}

/** Documents such as `<web 12> geese geese`, of different lengths. */
export const documents = (kind: string, count: number, first = 0): string[] =>
  Array.from({ length: count }, (_, i) => `<${kind} ${first + i}>${' geese'.repeat((7 * i) % 23)}`)

export const jsonLines = (texts: readonly string[]): string =>
  texts.map((text) => `${JSON.stringify({ text })}\n`).join('')

export const namesIn = (text: string): string[] => text.match(/<[a-z]+ \d+>/g) ?? []

interface Settings {
  readonly shards?: number
  readonly heldOut?: number
  readonly seed?: number
  readonly blockTokens?: number
  readonly tokenizer?: Tokenizer
  readonly column?: string
  /** The folder for unpacked files. */
  readonly texts?: string
  /** For conversations. */
  readonly packing?: Packing
  readonly template?: string
  /** Changes the list before it is read. */
  readonly relist?: (list: FileList) => FileList
}

export async function openStream(corpus: string, settings: Settings = {}) {
  const {
    shards = 4,
    heldOut = 0,
    seed = 1,
    blockTokens = 4_096,
    tokenizer = byteTokenizer,
    column,
    packing,
    template,
  } = settings
  const isApart = packing !== undefined
  const found = await Promise.all(
    sourcesOf(corpus).map(async (source) => ({
      ...source,
      files: await corpusSource(
        { corpus: source.corpus, column, mayStream: true },
        silentListener,
        tokenizer,
      ),
    })),
  )
  const reading = { column: column ?? 'text', template }
  const cache = pieceCache(settings.texts ?? cacheFolder, { column, template }, tokenizer)
  const survey = await surveyDataset(found, { ...reading, shards, heldOut, seed, tokenizer, isApart, cache })
  const damage: string[] = []
  const list = parseFileList(fileListBytes(settings.relist?.(survey.list) ?? survey.list))
  const sources = listedSources(list, {
    ...{ tokenizer, reading, cache, format: { blockTokens, isWide: isApart, packing } },
    documents: documentReader({}, tokenizer),
    open: survey.list.sources.map(({ address }, i) =>
      address === undefined
        ? localFiles(found[i].corpus, { times: {}, newData: 'add --new-data' })
        : hubFiles(address, { corpus }, 'add --new-data'),
    ),
    tokenize: async (passage) => tokensOfPieces(passage, tokenizer, isApart),
    progress: () => {},
    onDamage: (_, { message }) => damage.push(message),
  })
  const tooLong: number[] = []
  const newReader = () =>
    new ShardReader(sources, { blockTokens, isWide: isApart, packing }, (tokens) => tooLong.push(tokens))

  /** A shard's blocks up to the one in which it begins to repeat itself. */
  const blocksOf = async (shard: number, most = Number.POSITIVE_INFINITY): Promise<Block[]> => {
    const [reader, blocks] = [newReader(), [] as Block[]]
    while (blocks.length < most && !blocks.at(-1)?.hasRepeated)
      blocks.push(await reader.read(shard, blocks.at(-1)?.next ?? firstCursor))
    return blocks
  }
  /** The tokens that some sections of the first source give for training. */
  const tokensIn = async (sections: readonly Section[]): Promise<number[]> => {
    const parts: number[][] = []
    for (const section of sections)
      for await (const passage of sources[0].passagesOf(section))
        parts.push([...(await sources[0].tokenize(passage))])
    return parts.flat()
  }
  /** The tokens of all sections of the first source that are trained on, in the order of their files. */
  const allTokens = async (): Promise<number[]> => {
    const sections = sources[0].sections.flat(2)
    return tokensIn(sections.sort((a, b) => a.file.path.localeCompare(b.file.path) || a.from - b.from))
  }
  const textOf = (blocks: readonly Block[]) => tokenizer.decode(blocks.flatMap(({ tokens }) => [...tokens]))
  return { ...survey, list, sources, damage, tooLong, newReader, blocksOf, tokensIn, allTokens, textOf }
}
