// The peer's private key: created once, kept for good, readable only by its owner.
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { closeToOthers } from '../../base/node/owner-only.js'
import { createFileOnce } from './atomic.js'
import { errorCode, StoreError, storeError } from './store-error.js'
import { ensureFolder } from './versioned-files.js'

/**
 * Reads the key from a file; if there is none, `generate` makes one. If several processes do so at once, one
 * of them wins and all get its key.
 *
 * @throws StoreError
 */
export async function loadOrCreateKey(
  path: string,
  generate: () => Uint8Array | Promise<Uint8Array>,
): Promise<Uint8Array> {
  const existing = await loadKey(path)
  if (existing !== null) return existing
  const key = await generate()
  await ensureFolder(dirname(path))
  if (await createFileOnce(path, key)) return key
  return loadOrCreateKey(path, generate)
}

/** Reads a peer's private key; null if there is no file. */
async function loadKey(path: string): Promise<Uint8Array | null> {
  let key: Uint8Array
  try {
    key = new Uint8Array(await readFile(path))
    // A copied folder may have lost the file's mode.
    closeToOthers(path)
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null
    throw storeError('read', path, error)
  }
  if (key.length > 0) return key
  throw new StoreError(
    path,
    `the key file ${path} is empty`,
    'restore it from a backup, or remove it to let the peer join as a new one',
  )
}
