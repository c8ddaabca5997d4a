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
  const { content, trainTokens, heldOutTokens, vocabulary, sample } = wanted.manifest
  const isWide = isWideIn(wanted.manifest)
  if ((trainTokens + heldOutTokens) * bytesOfToken(isWide) > maxBytesInMemory)
    return corpusFileFromMembers(wanted)
  const bytes = await storedOrFetched(wanted, content, trainTokens + heldOutTokens)
  const heldOutAt = trainTokens * bytesOfToken(isWide)
  const [train, heldOut] = [bytes.subarray(0, heldOutAt), bytes.subarray(heldOutAt)].map((split) =>
    onSharedMemory(split, isWide),
  )
  return { train, heldOut, vocabulary, ...(sample !== undefined && { sample }) }
}

/** Like `corpusFromMembers`, but the tokens stay in a file, which all peers in the run folder share. */
export async function corpusFileFromMembers(wanted: CorpusFetch): Promise<TokenSplit> {
  const { manifest, paths, reporter, mesh, stop } = wanted
  const { content, trainTokens, heldOutTokens, vocabulary } = manifest
  const path = paths.corpus
  const isWide = isWideIn(manifest)
  const bytes = (trainTokens + heldOutTokens) * bytesOfToken(isWide)
  const release = await waitForLock(`${path}.lock`, stop)
  try {
    if (!(await isContentAt(path, content, bytes))) {
      reporter.note(
        `This machine has no copy of the run's dataset: fetching its ${trainTokens + heldOutTokens} tokens from members. To use a local copy instead, pass its path with --corpus.`,
      )
      const name = { kind: 'corpus' } as const
      await askMembers(wanted, name, (donors) =>
        mesh.fetchFile(name, donors, hash(content), path, { atMost: bytes }),
      )
      reporter.report({ type: 'corpus', bytes })
    }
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

/** Tokens with a known hash, from disk or from members. @throws UserError if no member provides them */
async function storedOrFetched(wanted: CorpusFetch, content: string, tokens: number): Promise<Uint8Array> {
  const { paths, reporter, manifest } = wanted
  const kept = await bytesNamed(content, paths.corpus)
  if (kept !== null) return kept
  reporter.note(
    `This machine has no copy of the run's dataset: fetching its ${tokens} tokens from members. To use a local copy instead, pass its path with --corpus.`,
  )
  const atMost = tokens * bytesOfToken(isWideIn(manifest))
  const bytes = await fetchFromMembers(wanted, { kind: 'corpus' }, hash(content), { atMost })
  reporter.report({ type: 'corpus', bytes: atMost })
  await writeFileAtomically(paths.corpus, [bytes])
  return bytes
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
  fetch: (donors: readonly PeerId[]) => Promise<T>,
): Promise<T> {
  let failure = 'no member is connected'
  const named = new Set<PeerId>()
  const met = new Set<PeerId>()
  const limit = () => ([...named].every((peer) => met.has(peer)) ? TRIES : TRIES_WHILE_CONNECTING)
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
    if (name.kind === 'base') return this.base
    if (name.kind === 'replay') return this.replay
    if (name.kind === 'tensors') return this.tensors
    if (this.data.isUnread && name.kind !== 'tokenizer') return null
    switch (name.kind) {
      case 'corpus':
        return this.bytes()
      case 'block':
        return name.shard < this.shards ? (this.data.stream?.serve(name.shard, name.cursor) ?? null) : null
      case 'file-list':
        return this.data.stream?.fileList ?? null
      case 'held-out':
        return this.heldOut()
      case 'tokenizer':
        return this.tokenizer()
      default:
        return null
    }
  }

  tokenizer(): Uint8Array | null {
    const { tokenizer } = this.data
    return tokenizer === null ? null : new TextEncoder().encode(tokenizer.json())
  }

  heldOut(): Uint8Array {
    const heldOut = openTokens(this.data.tokens.heldOut)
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
