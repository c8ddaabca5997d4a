// Snapshots as safetensors, the same on disk and on the wire: vectors are tensors, the ledger is metadata.

import { open } from 'node:fs/promises'
import { hash } from '../../base/ids.js'
import type { Vector } from '../../base/vectors.js'
import { ledgerFromJson, ledgerToJson } from '../../protocol/core/ledger/stored.js'
import type { Snapshot } from '../../protocol/outer/snapshot.js'
import type { Fetched } from '../../protocol/ports/mesh.js'
import { sweepTemporary } from './atomic.js'
import {
  bytesIn,
  type Content,
  decodeSafetensors,
  encodeSafetensors,
  SafetensorsError,
} from './safetensors.js'
import { fetchedVectors, readBetween } from './safetensors-file.js'
import { openSealed, writeSealed } from './sealed.js'
import { errorCode, StoreError, storeError } from './store-error.js'
import { ensureFolder, keepVersions, listVersions, versionPath } from './versioned-files.js'

/** The newest snapshot, and the previous one in case the newest is damaged. */
const kept = 2
const thetaName = 'theta'
const slotPrefix = 'slot.'

/** A snapshot whose vectors need not be in memory. */
export type SnapshotOf<Values> = Omit<Snapshot, 'outer'> & {
  readonly outer: {
    readonly theta: Values
    readonly slots: Readonly<Record<string, Values>>
    readonly phases: readonly number[]
  }
}

/** A snapshot to be written. */
export type StorableSnapshot = SnapshotOf<Float32Array | Content>

/** Saves a snapshot durably and removes all others but the newest two. @throws StoreError */
export async function saveSnapshot(folder: string, snapshot: StorableSnapshot): Promise<void> {
  await ensureFolder(folder)
  await sweepTemporary(folder)
  const path = versionPath(folder, snapshot.ledger.version)
  await writeSealed(path, tensorsOf(snapshot), metadataOf(snapshot))
  await keepVersions(folder, (versions) => [snapshot.ledger.version, ...versions.slice(0, kept)])
}

/**
 * Opens the file of a snapshot, in the form that `decodeSnapshot` reads; null if there is none of this
 * version.
 *
 * @throws StoreError
 */
export async function openSnapshot(
  folder: string,
  version: number,
): Promise<(Content & { close(): void }) | null> {
  const path = versionPath(folder, version)
  try {
    const handle = await open(path)
    const { size: bytes } = await handle.stat()
    return {
      bytes,
      read: (start, end) => readBetween(handle, start, end),
      close: () => void handle.close(),
    }
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null
    throw storeError('read', path, error)
  }
}

/**
 * The newest intact snapshot, with descriptions of what was wrong with newer ones; null if there never was a
 * snapshot. Its vectors stay in the file.
 *
 * @throws StoreError if there are snapshots but none is intact
 */
export async function loadSnapshot(
  folder: string,
): Promise<{ readonly snapshot: SnapshotOf<Vector>; readonly damaged: readonly string[] } | null> {
  const damaged: string[] = []
  for (const { path } of await listVersions(folder)) {
    try {
      return { snapshot: snapshotFrom(await openSealed(path)), damaged }
    } catch (error) {
      if (!(error instanceof StoreError || error instanceof SafetensorsError)) throw error
      damaged.push(error instanceof StoreError ? error.message : `${path}: ${error.message}`)
    }
  }
  if (damaged.length === 0) return null
  throw new StoreError(
    folder,
    `no usable snapshot in ${folder}: ${damaged.join('; ')}`,
    'check the disk; to let this peer join the run afresh, remove its folder',
  )
}

/** A snapshot for the wire: a header, and views of its vectors. The receiver checks its digest. */
export const snapshotPieces = (snapshot: Snapshot): Uint8Array[] =>
  encodeSafetensors(tensorsOf(snapshot), metadataOf(snapshot))

/**
 * @param as see `decodeSafetensors`
 * @throws SafetensorsError if the bytes are not a snapshot; whether it is the right one is for its digest to
 * tell
 */
export function decodeSnapshot(bytes: Uint8Array, as?: 'copies' | 'views'): Snapshot {
  return snapshotFrom<Float32Array>(decodeSafetensors(bytes, as))
}

/** Copies nothing. @throws like `decodeSnapshot` */
export const fetchedSnapshot = async (fetched: Fetched): Promise<SnapshotOf<Vector>> =>
  fetched instanceof Uint8Array
    ? decodeSnapshot(fetched, 'views')
    : snapshotFrom(await fetchedVectors(fetched))

function tensorsOf<Data extends Float32Array | Content>({ outer }: SnapshotOf<Data>) {
  const vector = (name: string, data: Data) => ({
    name,
    shape: [bytesIn(data) / Float32Array.BYTES_PER_ELEMENT],
    data,
  })
  const slots = Object.entries(outer.slots).map(([name, data]) => vector(slotPrefix + name, data))
  return [vector(thetaName, outer.theta), ...slots]
}

function metadataOf({ ledger, outer, digest, stateDigest }: StorableSnapshot): Record<string, string> {
  return {
    ledger: ledgerToJson(ledger),
    version: String(ledger.version),
    index: String(ledger.index),
    phase: outer.phases.join(' '),
    digest,
    stateDigest,
  }
}

function snapshotFrom<Values extends Vector>({
  metadata,
  tensors,
}: {
  readonly metadata: ReadonlyMap<string, string>
  readonly tensors: ReadonlyMap<string, { readonly data: Values | Uint8Array }>
}): SnapshotOf<Values> {
  const text = (key: string): string => {
    const value = metadata.get(key)
    if (value === undefined) throw new SafetensorsError(`it is not a snapshot: its metadata has no ${key}`)
    return value
  }
  const vector = (name: string): Values => {
    const data = tensors.get(name)?.data
    if (data !== undefined && !(data instanceof Uint8Array)) return data
    throw new SafetensorsError(`it is not a snapshot: it has no F32 tensor ${name}`)
  }
  const slots = [...tensors.keys()].filter((name) => name.startsWith(slotPrefix))
  return {
    ledger: ledgerFromJson(text('ledger')),
    outer: {
      theta: vector(thetaName),
      slots: Object.fromEntries(slots.map((name) => [name.slice(slotPrefix.length), vector(name)])),
      phases: text('phase').split(' ').map(Number),
    },
    digest: hash(text('digest')),
    stateDigest: hash(text('stateDigest')),
  }
}
