// Fetches a run's corpus, as tokens, and its tokenizer from members if this machine lacks them. Both are
// checked against the genesis and stored.
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { nameOfChunks } from '../../base/content.js'
import { type Hash, hash, type PeerId } from '../../base/ids.js'
import { chunkHashesInSlices, isContentAt } from '../../base/node/content-name.js'
import { sha256 } from '../../base/node/sha256.js'
import { keptOpen, openTokens } from '../../base/node/token-file.js'
import { bytesOfToken, isArray, type TokenArray, type Tokens, tokensIn } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { maxBytesInMemory } from '../../data/corpus/text-builder.js'
import { TOKENIZER_BYTES } from '../../data/tokenizers/bounds.js'
import type { BulkContent, BulkName, FetchOptions, Mesh } from '../../protocol/ports/mesh.js'
import type { TokenSplit } from '../../protocol/ports/trainer.js'
import type { DataManifest } from '../../protocol/swarmfile/genesis.js'
import type { Reporter } from '../reporter.js'
import { reasonOf } from '../runtime/reason.js'
import { writeFileAtomically } from '../store/atomic.js'
import { waitForLock } from '../store/folder-lock.js'
import type { RunPaths } from '../store/run-paths.js'
import { errorCode, storeError } from '../store/store-error.js'
import { ensureFolder } from '../store/versioned-files.js'
import type { Dataset } from './dataset.js'

/** How often to ask members, with a pause each time in which this peer may meet others. */
const TRIES = 10
/** The limit while members name others that are not connected yet. It outlasts several attempts to reach those. */
const TRIES_WHILE_CONNECTING = 60
const PAUSE_MS = 2_000
/** How long to keep the copy made for other peers after the last request. */
const COPY_KEPT_MS = 60_000

const corpus = { kind: 'corpus' } as const

type FetchFrom<T> = (donors: readonly PeerId[]) => Promise<T>

export interface CorpusFetch {
  readonly mesh: Mesh
  readonly manifest: DataManifest
  /** Where to store them for the next start and for other peers in this folder. */
  readonly paths: Pick<RunPaths, 'corpus' | 'tokenizer'>
  readonly reporter: Pick<Reporter, 'report' | 'note' | 'warn'>
  readonly stop: AbortSignal
}

/**
 * The tokens stored by an earlier start, or else fetched from any connected member that has them.
 *
 * @throws UserError if no member does
 */
export async function corpusFromMembers(wanted: CorpusFetch): Promise<TokenSplit> {
  const { manifest, paths, mesh } = wanted
  const { content, trainTokens, vocabulary, sample } = manifest
  const isWide = isWideIn(manifest)
  const atMost = bytesOfCorpus(manifest)
  if (atMost > maxBytesInMemory) return corpusFileFromMembers(wanted)
  let bytes = await bytesNamed(content, paths.corpus)
  if (bytes === null) {
    bytes = await fetchCorpus(wanted, (donors) => mesh.fetch(corpus, donors, hash(content), { atMost }))
    await writeFileAtomically(paths.corpus, [bytes])
  }
  const heldOutAt = trainTokens * bytesOfToken(isWide)
  const [train, heldOut] = [bytes.subarray(0, heldOutAt), bytes.subarray(heldOutAt)].map((split) =>
    onSharedMemory(split, isWide),
  )
  return { train, heldOut, vocabulary, ...(sample !== undefined && { sample }) }
}

/** Like `corpusFromMembers`, but the tokens stay in a file, which all peers in the run folder share. */
export async function corpusFileFromMembers(wanted: CorpusFetch): Promise<TokenSplit> {
  const { manifest, paths, mesh, stop } = wanted
  const { content, trainTokens, heldOutTokens, vocabulary } = manifest
  const path = paths.corpus
  const isWide = isWideIn(manifest)
  const atMost = bytesOfCorpus(manifest)
  const release = await waitForLock(`${path}.lock`, stop)
  try {
    if (!(await isContentAt(path, content, atMost)))
      await fetchCorpus(wanted, (donors) => mesh.fetchFile(corpus, donors, hash(content), path, { atMost }))
  } finally {
    await release()
  }
  const file = keptOpen(path)
  return {
    train: { ...file, begin: 0, length: trainTokens, isWide },
    heldOut: { ...file, begin: trainTokens, length: heldOutTokens, isWide },
    vocabulary,
  }
}

/** Whether each token takes up four bytes. */
const isWideIn = ({ tokenBytes }: Pick<DataManifest, 'tokenBytes'>): boolean => tokenBytes !== undefined

const bytesOfCorpus = (manifest: DataManifest): number =>
  (manifest.trainTokens + manifest.heldOutTokens) * bytesOfToken(isWideIn(manifest))

/** Asks members for the tokens, and tells the user. @throws UserError if no member provides them */
async function fetchCorpus<T>(wanted: CorpusFetch, fetch: FetchFrom<T>): Promise<T> {
  const { manifest, reporter } = wanted
  reporter.note(
    `This machine has no copy of the run's dataset: fetching its ${manifest.trainTokens + manifest.heldOutTokens} tokens from members. To use a local copy instead, pass its path with --corpus.`,
  )
  const fetched = await askMembers(wanted, corpus, fetch)
  reporter.report({ type: 'corpus', bytes: bytesOfCorpus(manifest) })
  return fetched
}

/**
 * The path of the run's tokenizer on this machine: a copy in the run folder, made from the user's own file if
 * that is the same, or else fetched from members.
 *
 * @param own the path in this machine's swarm file
 * @throws UserError if no member provides it
 */
export async function localTokenizer(
  wanted: CorpusFetch,
  content: string,
  own: string | null,
): Promise<string> {
  const { tokenizer: kept } = wanted.paths
  if ((await bytesNamed(content, kept)) !== null) return kept
  const bytes =
    (own === null ? null : await bytesNamed(content, own)) ??
    (await fetchFromMembers(wanted, { kind: 'tokenizer' }, hash(content), { atMost: TOKENIZER_BYTES }))
  await ensureFolder(dirname(kept))
  await writeFileAtomically(kept, [bytes])
  return kept
}

/** The content of a file if it has this hash; null if it differs or there is no file. */
export async function bytesNamed(content: string, path: string): Promise<Uint8Array | null> {
  let bytes: Uint8Array
  try {
    bytes = await readFile(path)
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null
    throw storeError('read', path, error)
  }
  const name = nameOfChunks(bytes.byteLength, await chunkHashesInSlices(bytes), sha256)
  return name === content ? bytes : null
}

export function fetchFromMembers(
  wanted: CorpusFetch,
  what: BulkName,
  expected: Hash | null,
  options: FetchOptions,
): Promise<Uint8Array> {
  return askMembers(wanted, what, (some) => wanted.mesh.fetch(what, some, expected, options))
}

/** Retries, because this peer may meet other members, or one may finish reading what it was asked for. */
export async function askMembers<T>(
  { mesh, stop, paths }: CorpusFetch,
  what: BulkName,
  fetch: FetchFrom<T>,
): Promise<T> {
  let failure = 'no member is connected'
  const named = new Set<PeerId>()
  const met = new Set<PeerId>()
  const limit = () => (named.isSubsetOf(met) ? TRIES : TRIES_WHILE_CONNECTING)
  for (let tries = 0; tries < limit(); tries++) {
    stop.throwIfAborted()
    for (const peer of mesh.peers()) met.add(peer)
    const some = mesh.peers()
    try {
      if (some.length > 0) return await fetch(some)
    } catch (error) {
      failure = reasonOf(error)
      // The members it knows may be holders, which have no base.
      mesh.askForPeers(some[tries % some.length]).then(
        (peers) => {
          for (const peer of peers) named.add(peer)
        },
        () => {},
      )
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  }
  const byHand: Partial<Record<BulkName['kind'], string>> = {
    tokenizer: `copy the run's tokenizer.json to ${paths.tokenizer}`,
    'file-list': `copy the founder's checkpoints/files.json to ${dirname(paths.tokenizer)}, and its validation.tokens to ${dirname(paths.corpus)}`,
    tensors: `copy tensors.json from the founder's checkpoints to ${dirname(paths.tokenizer)}`,
    base: `copy base.bin from the founder's checkpoints to ${dirname(paths.tokenizer)}`,
  }
  throw new UserError(
    'data',
    `no member of the run provided its ${what.kind}: ${failure}`,
    `check that a peer that has it is running, or ${byHand[what.kind] ?? 'pass a copy of the dataset with --corpus'}`,
  )
}

/** Copies tokens to shared memory, so that threads need no copies of their own. */
export function onSharedMemory(bytes: Uint8Array, isWide: boolean): TokenArray {
  const shared = new SharedArrayBuffer(bytes.byteLength)
  new Uint8Array(shared).set(bytes)
  return tokensIn(isWide, shared)
}

/** The tokens as one block of bytes, built on the first request and dropped once requests stop. */
export class CorpusCopy {
  /** The conversations that the base has written for replay, if this peer passes them on. */
  replay: Uint8Array | null = null
  #bytes: Uint8Array | null = null
  #timer: NodeJS.Timeout | undefined

  /** @param shards the run's number of shards */
  constructor(
    private readonly data: Pick<Dataset, 'tokens' | 'tokenizer' | 'isUnread' | 'stream'>,
    private readonly shards: number,
    /** The frozen weights, if the run has adapters and this peer trains them. */
    private readonly base: BulkContent | null = null,
    /** The list of an external model's tensors. */
    private readonly tensors: Uint8Array | null = null,
  ) {}

  /** Serves the training data that other peers need before they can train; null for anything else. */
  readonly serve = async (name: BulkName): Promise<Uint8Array | BulkContent | null> => {
    const { tokens, tokenizer, isUnread, stream } = this.data
    if (name.kind === 'base') return this.base
    if (name.kind === 'replay') return this.replay
    if (name.kind === 'tensors') return this.tensors
    if (name.kind === 'tokenizer') return tokenizer && new TextEncoder().encode(tokenizer.json())
    if (isUnread) return null
    if (name.kind === 'corpus') return this.bytes()
    if (name.kind === 'file-list') return stream?.fileList ?? null
    if (name.kind === 'block' && name.shard < this.shards)
      return stream?.serve(name.shard, name.cursor) ?? null
    if (name.kind !== 'held-out') return null
    const heldOut = openTokens(tokens.heldOut)
    return bytesOf([heldOut.subarray(0, heldOut.length)])
  }

  /** The corpus as it is sent to members; null if it is streamed. */
  bytes(): Uint8Array | BulkContent | null {
    if (this.data.stream !== undefined) return null
    const { train, heldOut } = this.data.tokens
    if (!(isArray(train) && isArray(heldOut))) return contentOf([train, heldOut].map(openTokens))
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.#bytes = null
    }, COPY_KEPT_MS).unref()
    this.#bytes ??= bytesOf([train, heldOut])
    return this.#bytes
  }
}

/** Reads the tokens only as they are sent, so that a large text is never in memory as a whole. */
function contentOf([train, heldOut]: readonly Tokens[]): BulkContent {
  const each = train.BYTES_PER_ELEMENT
  return {
    bytes: (train.length + heldOut.length) * each,
    read: async (start, end) => {
      // Lets the thread answer the network between pieces.
      await setImmediate()
      const [begin, last] = [start / each, end / each]
      const after = (place: number) => Math.max(0, place - train.length)
      return bytesOf([
        train.subarray(Math.min(begin, train.length), Math.min(last, train.length)),
        heldOut.subarray(after(begin), after(last)),
      ])
    },
  }
}

/** Copies to ordinary memory, because hash functions do not accept shared memory. */
function bytesOf(splits: readonly TokenArray[]): Uint8Array {
  const all = new Uint8Array(splits.reduce((sum, { byteLength }) => sum + byteLength, 0))
  let at = 0
  for (const { buffer, byteOffset, byteLength } of splits) {
    all.set(new Uint8Array(buffer, byteOffset, byteLength), at)
    at += byteLength
  }
  return all
}
