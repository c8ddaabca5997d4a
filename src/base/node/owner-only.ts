// Keeps other accounts out of what skein stores, which can quote the user's dataset.
import { chmodSync, statSync } from 'node:fs'

export const privateFile = 0o600
export const privateFolder = 0o700

export const isOpenToOthers = (path: string): boolean => (statSync(path).mode & 0o077) !== 0

export function closeToOthers(path: string): void {
  try {
    if (isOpenToOthers(path)) chmodSync(path, statSync(path).mode & ~0o077)
  } catch {
    // It does not exist, belongs to another account, or is on a file system without modes.
  }
}
