// Keeps this process from changing a folder whose lock it has lost. That happens on a shared disk, if the process is
// suspended for longer than its lease and another machine takes the folder over.

import { rm } from 'node:fs/promises'
import { resolve, sep } from 'node:path'
import { failedTo } from './store-error.js'

const fences = new Set<{ readonly prefix: string; readonly verify: () => Promise<void> }>()

/**
 * @param verify runs before every change inside the folder, and rejects if the lock is lost
 * @returns a function that removes the fence
 */
export function fenceFolder(folder: string, verify: () => Promise<void>): () => void {
  const fence = { prefix: resolve(folder) + sep, verify }
  fences.add(fence)
  return () => fences.delete(fence)
}

/** @throws StoreError if the path is in a folder whose lock this process has lost */
export async function checkFence(path: string): Promise<void> {
  for (const { prefix, verify } of fences) if ((resolve(path) + sep).startsWith(prefix)) await verify()
}

/** Removes a file or a whole folder, if it exists. @throws StoreError */
export async function removeFenced(path: string): Promise<void> {
  await checkFence(path)
  await rm(path, { force: true, recursive: true }).catch(failedTo('remove', path))
}
