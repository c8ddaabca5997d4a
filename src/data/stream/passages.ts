// Turns a section of a file into passages: some thousands of tokens each, of whole documents if these are short. In a
// dataset of conversations, each is a passage, so that a row mixes those of many sections.
//
// Every machine divides a section in the same way, and can skip passages without tokenizing them.

import { type TokenArray, tokensFrom } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import type { DataFile } from '../corpus/data-file.js'
import type { CorpusSource } from '../corpus/source.js'
import type { DocumentStream } from '../formats/document.js'
import type { Reading } from '../formats/documents.js'
import { idsOfTokenFile } from '../formats/token-files.js'
import { plainTokens } from '../tokenizers/special-tokens.js'
import {
  breakBefore,
  joined,
  markedTokens,
  withoutLastNewlines,
  withStartMark,
} from '../tokenizers/tokenize.js'
import { needsWide, type Tokenizer } from '../tokenizers/tokenizer.js'
import { type ListedFile, withListedIndex } from './file-list.js'
import {
  documentsOfSection,
  type ExaminedFile,
  examineFile,
  partOf,
  withKeptHead,
} from './section-documents.js'
import type { Section } from './sections.js'

/** Tokenizes the passage. */
export type Passage = () => TokenArray
export type Passages = AsyncGenerator<Passage, void, undefined>

/** A fault of the whole dataset, for which it would be no use to skip a file. */
export class UnfitDataset extends UserError {
  constructor(message: string, remedy: string) {
    super('data', message, remedy)
  }
}

export class HasConversations extends UnfitDataset {
  constructor(name: string) {
    super(
      `${name} has conversations, but they cannot join a mixture of sources, or a stream that began as plain text`,
      'choose only the files with conversations, or only the others',
    )
  }
}

export interface SourceReading {
  readonly tokenizer: Tokenizer
  readonly reading: Reading
  readonly documents: CorpusSource['documents']
  readonly ids?: string
  /** Whether the dataset has conversations, so that all documents are kept apart. */
  readonly isApart?: boolean
  /** @throws UserError if the file is gone */
  readonly open: (file: ListedFile) => Promise<DataFile>
}

/** Returns a function that reads the sections of a source. Its passages throw a UserError if a file is damaged. */
export function passageReader({
  tokenizer,
  reading,
  documents,
  ids,
  isApart = false,
  open,
}: SourceReading): (section: Section) => Passages {
  /** By name and size, as a repaired file has to be examined again. */
  const examined = new Map<string, ExaminedFile>()
  return async function* (section) {
    const file = withKeptHead(await open(section.file))
    if (ids !== undefined)
      return yield* passagesOfIds(await idsOf(file, section, ids, tokenizer), file.name, tokenizer)
    const key = `${file.name} ${file.bytes}`
    const known = examined.get(key) ?? (await examineFile(file, reading.column))
    if (section.file.access !== 'whole') examined.set(key, known)
    const read = documentsOfSection(section, file, known, (one, part) => documents(one, { ...reading, part }))
    yield* passagesOfText(read, file.name, tokenizer, isApart)
  }
}

const passageBytes = 2 ** 15

/** A document, or a part of a long one. */
interface Text {
  readonly bytes: Uint8Array
  readonly continues: boolean
  readonly ends: boolean
  readonly isQuoting: boolean
  readonly isMarked?: boolean
}

/** Divides long documents at places that do not depend on the parts in which they arrive. */
async function* textsOf(documents: DocumentStream): AsyncGenerator<Text> {
  let rest: Uint8Array = new Uint8Array()
  let [continues, isQuoting] = [false, false]
  for await (const { starts, bytes, isMarked, quotesEnd = false } of documents) {
    if (starts && rest.length > 0) yield { bytes: rest, continues, isQuoting, ends: true }
    if (starts) [continues, isQuoting] = [false, quotesEnd]
    if (isMarked) yield { bytes, continues, isQuoting, ends: true, isMarked }
    rest = isMarked ? new Uint8Array() : starts ? bytes : Buffer.concat([rest, bytes])
    for (; rest.length > 2 * passageBytes; continues = true) {
      const end = breakBefore(rest, passageBytes, 0)
      yield { bytes: rest.subarray(0, end), continues, isQuoting, ends: false }
      rest = rest.subarray(end)
    }
  }
  if (rest.length > 0) yield { bytes: rest, continues, isQuoting, ends: true }
}

async function* passagesOfText(
  documents: DocumentStream,
  name: string,
  tokenizer: Tokenizer,
  isApart: boolean,
): Passages {
  const { endOfText } = tokenizer
  const ending = tokensFrom(needsWide(tokenizer.vocabulary), endOfText === null ? [] : [endOfText])
  const tokensOf = ({ bytes, continues, isQuoting, ends }: Text): TokenArray[] => {
    const length = ends && endOfText !== null ? withoutLastNewlines(bytes, 0, bytes.length) : bytes.length
    const tokens = plainTokens(tokenizer, bytes.subarray(0, length), continues, isQuoting)
    return ends ? [tokens, ending] : [tokens]
  }
  const passageOf = (texts: readonly Text[]) => () => joined(texts.flatMap(tokensOf))
  let [texts, length]: [Text[], number] = [[], 0]
  for await (const text of textsOf(documents)) {
    if (text.isMarked && !isApart) throw new HasConversations(name)
    if (isApart) {
      yield () =>
        text.isMarked ? markedTokens(text.bytes, tokenizer) : withStartMark(joined(tokensOf(text)))
      continue
    }
    texts.push(text)
    length += text.bytes.length
    if (length < passageBytes && text.ends) continue
    yield passageOf(texts)
    ;[texts, length] = [[], 0]
  }
  if (texts.length > 0) yield passageOf(texts)
}

async function idsOf(
  file: DataFile,
  section: Section,
  column: string,
  { endOfText }: Tokenizer,
): Promise<AsyncIterable<Iterable<number>>> {
  if (column !== 'raw')
    return (await import('../formats/parquet.js')).idsOfParquet(file, column, partOf(section))
  const part = { from: section.from, wants: (place: number) => place < section.to }
  return idsOfTokenFile(withListedIndex(file, section.file), endOfText, part)
}

const passageIds = 2 ** 14

/** Ends each passage with a document, if one ends in it. */
async function* passagesOfIds(
  pieces: AsyncIterable<Iterable<number>>,
  name: string,
  tokenizer: Tokenizer,
): Passages {
  const passageOf = (ids: readonly number[]) => () => tokensFrom(needsWide(tokenizer.vocabulary), ids)
  let rest: number[] = []
  for await (const ids of pieces) {
    for (const id of ids) {
      if (!(id >= 0 && id < tokenizer.vocabulary)) throw unknownId(name, id, tokenizer)
      if (rest.push(id) < passageIds) continue
      const after = rest.splice(rest.lastIndexOf(tokenizer.endOfText ?? -1) + 1 || passageIds)
      yield passageOf(rest)
      rest = after
    }
  }
  if (rest.length > 0) yield passageOf(rest)
}

const unknownId = (name: string, id: number, { vocabulary }: Tokenizer): Error =>
  new UnfitDataset(
    `${name} has the token id ${id}, but the run's tokenizer has only ${vocabulary} tokens, so another tokenizer wrote the file`,
    'set run.data.tokenizer to that one: gpt2 for the files of nanoGPT and llm.c, or else the path of its tokenizer.json',
  )
