// Keeps what a suite downloads or rounds out of the user's cache.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Also holds for the processes that the suite starts. @returns gives the folder, once the suite runs */
export function withOwnCache(): () => string {
  const given = process.env.XDG_CACHE_HOME
  let folder = ''
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-cache-'))
    process.env.XDG_CACHE_HOME = folder
  })
  after(() => {
    if (given === undefined) delete process.env.XDG_CACHE_HOME
    else process.env.XDG_CACHE_HOME = given
    rmSync(folder, { recursive: true, force: true })
  })
  return () => folder
}
