// Finds the local files of a corpus: a single file, everything below a folder, or the matches of a pattern.
import { existsSync } from 'node:fs'
import { readdir, realpath, stat } from 'node:fs/promises'
import { basename, dirname, extname, join } from 'node:path'
import { escapePath, globSync, isDynamicPattern } from 'tinyglobby'
import { contentName } from '../../base/node/content-name.js'
import { sum } from '../../base/statistics.js'
import type { UserError } from '../../base/user-error.js'
import type { LeftOut } from '../../protocol/ports/corpus-summary.js'
import { dataError, noTextIn, skippedFor, unreadableError, whereNamed } from '../data-error.js'
import { filesIn, isDocument } from '../documents/read.js'
import { holdsText } from '../formats/binary-formats.js'
import { detectFormat, formatOf, type Known } from '../formats/detect-format.js'
import type { DocumentStream } from '../formats/document.js'
import type { SplitRequest } from '../splits/choose-splits.js'
import { asLeftOut, localSplits } from '../splits/local-splits.js'
import { isDescription } from '../splits/split-words.js'
import { type DataFile, type FileFormat, localFile } from './data-file.js'

export interface CorpusFiles {
  /** The training files. Like the other lists, they have the same order on every machine. */
  readonly train: readonly DataFile[]
  /** The validation files; empty if no file name marks a validation or test set. */
  readonly heldOut: readonly DataFile[]
  readonly leftOut: readonly LeftOut[]
}

interface Wanted extends Known {
  /** The column with the text; it helps to recognise tables. */
  readonly column: string
  /** Whether chats are read for one person, who need not be in all of them. */
  readonly hasSpeaker: boolean
  readonly splits: SplitRequest
  /** Reads a file, to compare it with one of the same name. */
  readonly read: (file: DataFile) => DocumentStream
}

/** @throws UserError if nothing matches */
export async function corpusFiles(corpus: string, wanted: Wanted): Promise<CorpusFiles> {
  const { texts, leftOut } = ofOneKind(await filesAt(corpus, wanted))
  if (texts.length === 0) throw noTextIn(corpus, leftOut)
  const described = texts.filter(({ name }) => !isDescription(name))
  const data = described.length > 0 ? described : texts
  const descriptions = data === texts ? [] : texts.filter(({ name }) => isDescription(name))
  const root = rootOf(corpus)
  const { train, heldOut, unused } = await localSplits(corpus, root, data, descriptions, wanted.splits)
  const others = [...descriptions.map((file) => ({ file, why: 'it describes the data' })), ...unused]
  return { train, heldOut, leftOut: [...leftOut, ...others.map(asLeftOut)] }
}

async function filesAt(corpus: string, wanted: Wanted): Promise<Examined> {
  if (isPattern(corpus)) {
    const paths = placesOf(corpus)
    if (paths.length === 0) throw dataError(`no file matches ${corpus}`, `check the pattern${whereNamed}`)
    return readable(paths, [], wanted)
  }
  try {
    const entry = await stat(corpus)
    if (entry.isFile()) {
      const file = await localFile(corpus)
      const form = await formatOf(file, wanted.column, wanted)
      if (form.kind === 'zip') return await readable(await filesIn(file), [], wanted, false)
      return { texts: [{ ...file, form }], leftOut: [] }
    }
    if (entry.isDirectory()) {
      const { files, leftOut } = await filesBelow(corpus)
      return await readable(files, leftOut, wanted)
    }
  } catch (error) {
    throw unreadableError(corpus, error)
  }
  throw dataError(
    `${corpus} is neither a file nor a folder`,
    'give a text file, a folder or a pattern such as "texts/*.jsonl"',
  )
}

/** Local paths that match: a file, a folder, the matches of a pattern, or none. */
export function placesOf(corpus: string): readonly string[] {
  if (existsSync(corpus)) return [corpus]
  if (!isPattern(corpus)) return []
  const pattern = patternOf(corpus)
  const folder = literalPartOf(pattern)
  const all = folder === '.' ? pattern : `${escapePath(folder)}${pattern.slice(folder.length)}`
  return globSync(all, { absolute: true, expandDirectories: false }).sort()
}

/** The longest existing parent folder: it is taken literally, because folder names may contain brackets. */
function literalPartOf(pattern: string): string {
  let folder = dirname(pattern)
  while (!existsSync(folder)) folder = dirname(folder)
  return folder
}

/** Whether the corpus is a glob pattern. An existing path never is, even if it looks like one. */
const isPattern = (corpus: string): boolean => !existsSync(corpus) && isDynamicPattern(patternOf(corpus))

/** Backslashes separate folders on Windows; elsewhere they escape the next character. */
const patternOf = (corpus: string): string =>
  process.platform === 'win32' ? corpus.replaceAll('\\', '/') : corpus

/** Files examined concurrently: enough to keep a disk busy. */
const atOnce = 32

interface Examined {
  readonly texts: readonly DataFile[]
  readonly leftOut: readonly LeftOut[]
}

/** Examines each file and leaves out those that are not text. */
async function readable(
  files: readonly (string | DataFile)[],
  before: readonly LeftOut[],
  wanted: Wanted,
  opensArchives = true,
): Promise<Examined> {
  const texts: DataFile[] = []
  const leftOut = [...before]
  for await (const one of examined(files, wanted, opensArchives))
    if ('why' in one) leftOut.push(one)
    else if (one.bytes > 0) texts.push(one)
  const copies = await copiesAmong(texts, wanted)
  for (const [{ name: path, bytes }, why] of copies) leftOut.push({ path, bytes, why })
  // A file that cannot be read needs no remedy if it has been converted or unpacked already.
  const stems = new Set(texts.flatMap(({ name }) => [name, stemOf(name)]))
  return {
    texts: texts.filter((file) => !copies.has(file)),
    leftOut: leftOut.map((one) => (stems.has(stemOf(one.path)) ? { ...one, remedy: undefined } : one)),
  }
}

const stemOf = (name: string): string => name.slice(0, name.length - extname(name).length)

type Found = AsyncGenerator<DataFile | LeftOut, void, undefined>

async function* examined(
  files: readonly (string | DataFile)[],
  wanted: Wanted,
  opensArchives: boolean,
): Found {
  for (let begin = 0; begin < files.length; begin += atOnce) {
    const some = files.slice(begin, begin + atOnce)
    for (const one of await Promise.all(some.map((file) => examineFile(file, wanted))))
      if (opensArchives && 'form' in one && one.form?.kind === 'zip') yield* unpacked(one, wanted)
      else yield one
  }
}

async function* unpacked(archive: DataFile, wanted: Wanted): Found {
  try {
    yield* examined(
      (await filesIn(archive)).map((file) => ({ ...file, isPacked: true })),
      wanted,
      false,
    )
  } catch (error) {
    yield skippedFor(error as UserError, archive.name, archive.bytes)
  }
}

async function examineFile(given: string | DataFile, wanted: Wanted): Promise<DataFile | LeftOut> {
  const path = typeof given === 'string' ? given : given.name
  try {
    const file = typeof given === 'string' ? await localFile(given) : given
    const form = await detectFormat(file, wanted.column, wanted)
    if ('remedy' in form)
      return {
        path,
        bytes: file.bytes,
        why: `it is ${form.what}`,
        ...(holdsText(form) && { remedy: form.remedy }),
      }
    const isChat = wanted.hasSpeaker && form.messenger?.speakers !== undefined
    return { ...file, form, isOptional: file.isPacked || isChat || isDocument({ form }) }
  } catch (error) {
    return { path, why: (error as Error).message }
  }
}

/** Token files are read if they outweigh the text beside them this many times, which is then only scripts and notes. */
const leastIdsPerText = 10

/** Keeps either the files with text or those with token ids. */
function ofOneKind({ texts: files, leftOut }: Examined): Examined {
  const [ids, texts] = [true, false].map((is) => files.filter(({ form }) => (form?.kind === 'ids') === is))
  const [idBytes, textBytes] = [ids, texts].map((some) => sum(some.map(({ bytes }) => bytes)))
  const [kept, others, why] =
    idBytes > leastIdsPerText * textBytes
      ? [ids, texts, 'the token files beside it are read']
      : [texts, ids, 'it is a binary file']
  const indexes = new Set(kept.map(({ index }) => index?.name))
  const unread = leftOut.filter(({ path }) => !indexes.has(path))
  return { texts: kept, leftOut: [...unread, ...others.map((file) => asLeftOut({ file, why }))] }
}

/** The file or folder to which the paths of a corpus's files are relative. */
export const rootOf = (corpus: string): string =>
  isPattern(corpus) ? literalPartOf(patternOf(corpus)) : corpus

interface Walked {
  readonly files: string[]
  /** Broken links, and files or folders without read permission. */
  readonly leftOut: LeftOut[]
}

/**
 * Lists a folder's files recursively, without hidden ones. Names are sorted by code units, so that the order is the
 * same everywhere. Links are followed unless they form a cycle.
 */
async function filesBelow(
  folder: string,
  above: readonly string[] = [],
  found: Walked = { files: [], leftOut: [] },
): Promise<Walked> {
  const real = await realpath(folder)
  if (above.includes(real)) return found
  for (const name of (await readdir(folder)).filter((entry) => !entry.startsWith('.')).sort()) {
    const path = join(folder, name)
    try {
      const kind = await stat(path)
      if (kind.isFile()) found.files.push(path)
      if (kind.isDirectory()) await filesBelow(path, [...above, real], found)
    } catch (error) {
      found.leftOut.push({ path, why: reasonFor(error as NodeJS.ErrnoException) })
    }
  }
  return found
}

function reasonFor({ code, message }: NodeJS.ErrnoException): string {
  if (code === 'ENOENT') return 'it is a broken link'
  return code === 'EACCES' || code === 'EPERM' ? 'you have no permission to read it' : message
}

/** The endings of the files that are read instead of a document with the same name. */
const conversions: Partial<Record<FileFormat['kind'], readonly string[]>> = {
  pdf: ['.txt', '.docx', '.epub', '.rtf'],
  docx: ['.txt'],
  epub: ['.txt'],
  rtf: ['.txt', '.docx'],
  xlsx: ['.csv', '.tsv'],
}

/** The letters and digits of a file, which every conversion keeps. A file that cannot be read has none. */
async function lettersOf(file: DataFile, read: Wanted['read']): Promise<string> {
  const pieces: Uint8Array[] = []
  for await (const { bytes } of read({ ...file, isOptional: true })) pieces.push(bytes.slice())
  return Buffer.concat(pieces)
    .toString()
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]+/gu, '')
}

/** Whether a text has at least 95 % of up to 200 evenly spaced snippets of another. The rest allows for page numbers. */
function isWithin(copy: string, text: string): boolean {
  const step = Math.max(24, Math.ceil(copy.length / 200))
  const snippets = Array.from({ length: Math.ceil(copy.length / step) }, (_, i) =>
    copy.slice(i * step, i * step + 24),
  )
  return snippets.filter((snippet) => text.includes(snippet)).length >= 0.95 * snippets.length
}

/** Duplicate files, each with the reason to skip it. They would leak validation data into training. */
async function copiesAmong(
  files: readonly DataFile[],
  { read }: Wanted,
): Promise<ReadonlyMap<DataFile, string>> {
  const named = new Map(files.map((file) => [file.name, file]))
  const copies = new Map<DataFile, string>()
  for (const file of files) {
    const { name, form = { kind: 'text' } } = file
    for (const ending of conversions[form.kind] ?? []) {
      const other = named.get(stemOf(name) + ending) ?? file
      if (other === file || copies.has(file)) continue
      if (isWithin(await lettersOf(file, read), await lettersOf(other, read)))
        copies.set(file, `the ${ending} file of the same name is read instead`)
    }
  }
  const keyOf = ({ name, bytes }: DataFile) => `${basename(name)} ${bytes}`
  const alike = Map.groupBy(files, keyOf)
  const packed = files.filter((file) => file.isPacked && alike.get(keyOf(file))!.length > 1)
  const keys = new Set(packed.map(keyOf))
  const seen = new Set<string>()
  const loose = files.filter((file) => !file.isPacked && keys.has(keyOf(file)))
  for (const file of [...loose, ...packed]) {
    const content = keyOf(file) + contentName(await file.read(0, file.bytes))
    if (file.isPacked && seen.has(content)) copies.set(file, 'it is a copy of another file in the folder')
    seen.add(content)
  }
  return copies
}
