import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const paths = new Set<string>()

/** An engine is never closed, but ends with its thread. */
export function removeAtExit(path: string): string {
  if (paths.size === 0) process.once('exit', removeAll)
  paths.add(path)
  return path
}

function removeAll(): void {
  for (const path of paths)
    try {
      rmSync(path, { recursive: true, force: true })
    } catch {
      // Windows keeps the files of a program that is still ending.
    }
}

/** For the files of a trainer that has no run folder. */
export const temporaryFolder = (): string => removeAtExit(mkdtempSync(join(tmpdir(), 'skein-trainer-')))
