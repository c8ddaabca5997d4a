// Downloads a Hugging Face model to a local folder, except for the files that Hugging Face's libraries have cached.
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { type DataFile, localFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import { copyToCache, writeToCache } from './cache.js'
import { cachedFile, readAhead } from './cached-file.js'
import { contentsOf, type ListedFile, type Needed } from './contents.js'
import type { Caches, HubEndpoint } from './endpoint.js'
import type { Fetching, HubListener } from './hub.js'
import { huggingFaceFolder } from './huggingface-home.js'
import { orLastKnown } from './last-known.js'
import {
  formatMarkersAmong,
  isPeftAmong,
  isWhole,
  peftFiles,
  processorFiles,
  unsupportedFormat,
  weightsAmong,
} from './model-formats.js'
import { rangesOf } from './ranges.js'
import type { Repository } from './reference.js'

/**
 * Files that a model needs besides its weights. config.json is downloaded last, so that its presence means
 * the folder is complete.
 */
const described = [
  'tokenizer.json',
  'tokenizer_config.json',
  'special_tokens_map.json',
  'chat_template.jinja',
  'generation_config.json',
  ...processorFiles,
  'README.md',
  'config.json',
]

const filesAmong = (paths: readonly string[]): readonly string[] => [
  ...weightsAmong(paths),
  ...described.filter((path) => paths.includes(path)),
  ...(isPeftAmong(paths) ? peftFiles : []),
]

const isComplete = (paths: readonly string[]): boolean => isWhole(paths) || isPeftAmong(paths)
const hasModel = async (folder: string): Promise<boolean> => isComplete(await readdir(folder).catch(() => []))

const needed: Needed = (all) => {
  const paths = all.map(({ path }) => path)
  const wanted = [...filesAmong(paths), ...formatMarkersAmong(paths)]
  return all.filter(({ path }) => wanted.includes(path))
}

type Pinned = Repository & { readonly revision: string }

/**
 * Fetches the missing files. An interrupted download is resumed.
 *
 * @returns its folder
 * @throws UserError that says what is unavailable (the model, its revision, or the hub itself), or that the model is
 * in a form that skein does not read
 */
export async function fetchModel(
  repository: Repository,
  place: HubEndpoint,
  fetching: Fetching,
  accept?: HubListener['accept'],
): Promise<string> {
  const ask = async () => {
    const { revision, contents } = await contentsOf(repository, place, needed)
    const pinned = { ...repository, revision }
    const folder = ownFolder(pinned, place)
    if (!(await hasModel(folder))) await download(pinned, needed(contents.files), place, fetching, accept)
    return { revision, folder }
  }
  const kept = async (revision: string) => {
    const pinned = { ...repository, revision }
    for (const folder of [ownFolder(pinned, place), snapshotOf(pinned, place)])
      if (await hasModel(folder)) return { revision, folder }
    return null
  }
  return (await orLastKnown(repository, place, ask, kept)).folder
}

/**
 * The text of a model's config.json, without its weights; null if it has none.
 * @throws like `fetchModel`
 */
export async function fetchConfig(repository: Repository, place: HubEndpoint): Promise<string | null> {
  const { revision, contents } = await contentsOf(repository, place, needed)
  const file = contents.files.find(({ path }) => path === 'config.json')
  if (file === undefined) return null
  return textOf({ bytes: file.bytes, read: rangesOf(file, { ...repository, revision }, place) })
}

/** The most that is read of a config.json. Real ones have a few thousand bytes. */
const maxConfigBytes = 2 ** 20

const textOf = async ({ bytes, read }: Pick<DataFile, 'bytes' | 'read'>): Promise<string> =>
  Buffer.from(await read(0, Math.min(bytes, maxConfigBytes))).toString()

async function download(
  model: Pinned,
  listed: readonly ListedFile[],
  place: HubEndpoint,
  fetching: Fetching,
  accept?: HubListener['accept'],
): Promise<void> {
  const copies = new Map<ListedFile, string | null>()
  for (const file of listed) copies.set(file, await huggingFaceCopy(model, file, place))
  const blocksOf = (file: ListedFile) => join(place.cache, file.id)
  const open = async (file: ListedFile, had = (_: number) => {}): Promise<DataFile> => {
    const [name, copy] = [file.path, copies.get(file)]
    if (copy != null) return { ...(await localFile(copy)), name }
    return cachedFile({ name, bytes: file.bytes, read: rangesOf(file, model, place) }, blocksOf(file), had)
  }
  await checkForm(model, await Promise.all(listed.map((file) => open(file))))
  const config = listed.find(({ path }) => path === 'config.json')
  if (config !== undefined) accept?.(await textOf(await open(config)))
  const files = filesAmong(listed.map(({ path }) => path)).flatMap((path) =>
    listed.filter((file) => file.path === path),
  )
  const missing = files.filter((file) => copies.get(file) === null)
  const total = missing.reduce((sum, { bytes }) => sum + bytes, 0)
  let fetched = 0
  const had = (bytes: number) => {
    fetched += bytes
    fetching(model.name, Math.min(fetched, total), total)
  }
  const unhashed = missing.filter(({ isUnhashed }) => isUnhashed).map(({ path }) => path)
  if (unhashed.length > 0)
    place.warn(
      `${place.endpoint} gives no hash for ${unhashed.join(', ')}: only the length of these downloads is checked.`,
    )
  for (const file of files) {
    const [path, copy] = [join(ownFolder(model, place), file.path), copies.get(file)]
    if (copy != null) await copyToCache(path, copy)
    else if (existsSync(path)) had(file.bytes)
    else await writeToCache(path, checked(await open(file, had), file, blocksOf(file)))
    await rm(blocksOf(file), { recursive: true, force: true })
  }
}

/** Refuses a model before its weights are downloaded. */
async function checkForm({ name, revision }: Pinned, files: readonly DataFile[]): Promise<void> {
  const refusal = await unsupportedFormat({ name, source: name, revision, files })
  if (refusal !== null) throw dataError(refusal.message, refusal.remedy)
  const paths = files.map((file) => file.name)
  if (isComplete(paths)) return
  throw dataError(
    `${name} has no ${weightsAmong(paths).length === 0 ? 'safetensors weights' : 'config.json'}`,
    'choose a model that is saved as safetensors, or save it that way with transformers and give its folder',
  )
}

const modelsIn = ({ cache }: Caches): string => join(dirname(cache), 'models')

const ownFolder = ({ name, revision }: Pinned, place: Caches): string =>
  join(modelsIn(place), name.replace('/', '--'), revision)

const snapshotOf = (model: Pinned, { huggingFaceCache }: Caches): string =>
  join(huggingFaceFolder(huggingFaceCache, model), 'snapshots', model.revision)

/** The address and commit of a model in either cache; null for any other folder. */
export function fetchedFrom(folder: string, place: Caches): string | null {
  // Owners' names never contain two hyphens in a row.
  const [, owner, name, revision] =
    /^([^/\\]+?)--([^/\\]+)[/\\]([0-9a-f]{40})$/.exec(relative(modelsIn(place), folder)) ??
    /^models--([^/\\]+?)--([^/\\]+)[/\\]snapshots[/\\]([0-9a-f]{40})$/.exec(
      relative(place.huggingFaceCache, folder),
    ) ??
    []
  return revision === undefined ? null : `hf://${owner}/${name}@${revision}`
}

/** The path of an intact copy in Hugging Face's cache, possibly from another commit; null if there is none. */
async function huggingFaceCopy(model: Pinned, file: ListedFile, place: Caches): Promise<string | null> {
  const blob = join(huggingFaceFolder(place.huggingFaceCache, model), 'blobs', file.id)
  // Where links are unavailable, as on Windows, the snapshots hold the files themselves.
  for (const path of [blob, join(snapshotOf(model, place), file.path)]) {
    const copy = await localFile(path).catch(() => null)
    if (copy?.bytes === file.bytes && (await isIntact(copy, file).catch(() => false))) return path
  }
  return null
}

async function isIntact(copy: DataFile, file: ListedFile): Promise<boolean> {
  const blocks = hashed(copy, file)
  for (;;) {
    const { done, value } = await blocks.next()
    if (done) return value
  }
}

/** Streams a file. @returns whether it has its hash: that of git, or SHA-256 for large files */
async function* hashed(
  source: DataFile,
  { bytes, id, isUnhashed }: ListedFile,
): AsyncGenerator<Uint8Array, boolean> {
  const isLarge = id.length === 64
  const hash = createHash(isLarge ? 'sha256' : 'sha1')
  if (!isLarge) hash.update(`blob ${bytes}\0`)
  for await (const block of readAhead(source)) {
    hash.update(block)
    yield block
  }
  return isUnhashed === true || hash.digest('hex') === id
}

async function* checked(source: DataFile, file: ListedFile, blocks: string): AsyncGenerator<Uint8Array> {
  if (yield* hashed(source, file)) return
  await rm(blocks, { recursive: true, force: true })
  throw dataError(
    `${file.path} was damaged in the download`,
    'run the command again to download the file from scratch',
  )
}
