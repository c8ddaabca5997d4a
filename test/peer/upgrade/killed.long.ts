// A migration that is killed loses nothing. A copy of the folder, taken just before a file is moved or removed, is what a
// kill at that moment leaves behind. Each such copy has to end up like the folder that was migrated in one go.

import assert from 'node:assert/strict'
import fs, { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { basename, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { loadGenesis } from '../../../src/peer/join/founding.js'
import type { PeerOptions } from '../../../src/peer/options/peer-options.js'
import { Reporter } from '../../../src/peer/reporter.js'
import { restoreStage } from '../../../src/peer/stages/stage-archive.js'
import { adoptStage } from '../../../src/peer/stages/stage-change.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { upgradeRun } from '../../../src/peer/upgrade/upgrade.js'
import { stageOf } from '../../../src/protocol/swarmfile/stages.js'
import { Workplace } from '../../cli/processes.js'
import { writeTexts } from '../../e2e/compat/texts.js'
import { withOwnCache } from '../../support/own-cache.js'

const sample = (path: string) => fileURLToPath(new URL(`test/e2e/compat/${path}`, packageRoot))
const never = new AbortController().signal

/** The locks of a killed process are stale, but those in a copy would name this one. */
const isLock = (path: string) => /lock|writer/.test(basename(path))

/** The hash of each file. A temporary file may be left over. */
const contents = (folder: string) =>
  Object.fromEntries(
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .map((entry) => ({ entry, path: join(entry.parentPath, entry.name) }))
      .filter(({ entry, path }) => entry.isFile() && !isLock(path) && !path.endsWith('.tmp'))
      .map(({ path }) => [relative(folder, path), sha256(readFileSync(path))]),
  )

/** Runs a migration, and returns the copies that were taken meanwhile. */
async function copiesDuring(
  folder: string,
  migrate: (folder: string) => Promise<unknown>,
): Promise<string[]> {
  const copies: string[] = []
  let isCopying = false
  const watched = [
    [fs, 'renameSync'],
    [fs, 'rmSync'],
    [fs.promises, 'rename'],
  ] as [Record<string, unknown>, string][]
  const originals = watched.map(([owner, name]) => owner[name] as (...args: unknown[]) => unknown)
  for (const [i, [owner, name]] of watched.entries())
    owner[name] = (path: string, ...rest: unknown[]) => {
      if (!isCopying && !isLock(path)) {
        isCopying = true
        copies.push(`${folder}-${copies.length}`)
        cpSync(folder, copies.at(-1)!, { recursive: true, filter: (file) => !isLock(file) })
        isCopying = false
      }
      return originals[i](path, ...rest)
    }
  syncBuiltinESMExports()
  await migrate(folder).finally(() => {
    for (const [i, [owner, name]] of watched.entries()) owner[name] = originals[i]
    syncBuiltinESMExports()
  })
  return copies
}

describe('A migration that is killed', () => {
  let place: Workplace
  withOwnCache()
  beforeEach(() => {
    place = new Workplace()
  })
  afterEach(() => place.leave())

  function stored(path: string, name = 'run'): string {
    cpSync(sample(path), join(place.folder, name), { recursive: true })
    return join(place.folder, name)
  }
  const resumeOf = (name: string, corpus: string | null) => async (folder: string) => {
    await restoreStage(folder)
    await upgradeRun({ folder, name, corpus, swarm: null } as PeerOptions, new Reporter(name, []), never)
  }
  async function assertSurvives(folder: string, migrate: (folder: string) => Promise<unknown>) {
    const before = Object.values(contents(folder))
    const copies = await copiesDuring(folder, migrate)
    const migrated = contents(folder)
    assert.equal(stageOf((await loadGenesis(runPaths(folder).genesis))!), 2)
    assert.deepEqual(
      before.filter((file) => !Object.values(migrated).includes(file)),
      [],
    )
    assert.ok(copies.length >= 8, `${copies.length} moments`)
    for (const copy of copies) {
      await migrate(copy)
      assert.deepEqual(contents(copy), migrated, basename(copy))
    }
  }
  const text = () => join(place.folder, place.text())

  it('of a hierarchy loses nothing', () =>
    assertSurvives(stored('features/hierarchy'), resumeOf('anser', text())))

  it('of a run whose files are read differently loses nothing', () =>
    assertSurvives(stored('moved/chat'), resumeOf('wren', sample('moved/chats.jsonl'))))

  it('of a run that was read in parts loses nothing', () =>
    assertSurvives(stored('features/parts'), resumeOf('wren', writeTexts(place.folder))))

  it('of a stream loses nothing', () =>
    assertSurvives(stored('features/stream'), resumeOf('wren', writeTexts(place.folder))))

  it('of a member that follows its founder loses nothing', async () => {
    const [founder, member] = [stored('features/hierarchy', 'founder'), stored('features/hierarchy')]
    await resumeOf('anser', text())(founder)
    const next = (await loadGenesis(runPaths(founder).genesis))!
    for (const name of ['anser', 'anas']) rmSync(join(member, 'peers', name), { recursive: true })
    await assertSurvives(member, async (folder) => {
      await resumeOf('branta', null)(folder)
      await adoptStage(folder, next, never)
    })
  })
})
