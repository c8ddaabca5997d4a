import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** For the files of a trainer that has no run folder. It is removed when this thread ends. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-trainer-'))
  process.once('exit', () => {
    try {
      rmSync(folder, { recursive: true, force: true })
    } catch {
      // Windows keeps the output of a program that is still ending.
    }
  })
  return folder
}
