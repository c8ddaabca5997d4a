// The folders of runs and peers, and who may write to them.

import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, utimesSync } from 'node:fs'
import { chmod, mkdir, open, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { processIdentity } from '../../../src/base/node/process-identity.js'
import { UserError } from '../../../src/base/user-error.js'
import { PeerDisk } from '../../../src/peer/state/peer-disk.js'
import { writeFileAtomically } from '../../../src/peer/store/atomic.js'
import { removeFenced } from '../../../src/peer/store/fence.js'
import { leaseMs, lockHolder, lockPeer } from '../../../src/peer/store/folder-lock.js'
import { loadOrCreateKey } from '../../../src/peer/store/identity.js'
import { Journal } from '../../../src/peer/store/journal.js'
import { chooseRunFolder, discardUnstarted, laterRun } from '../../../src/peer/store/run-folder.js'
import { peerPaths, runPaths } from '../../../src/peer/store/run-paths.js'
import { withFolder } from './folders.js'

const fresh = { name: 'trio', out: null, resume: false }
const says = (words: RegExp) => (error: unknown) =>
  error instanceof UserError && words.test(`${error.message}; ${error.remedy}`)

describe('The folder of a new run', () => {
  it('is runs/<name>, then runs/<name>-2, and so on', () =>
    withFolder(async (folder) => {
      const base = join(folder, 'runs')
      assert.deepEqual(chooseRunFolder(fresh, base), { folder: join(base, 'trio'), note: null })
      const second = chooseRunFolder(fresh, base)
      assert.equal(second.folder, join(base, 'trio-2'))
      assert.match(
        second.note!,
        /trio contains another run \(if it has stopped, --resume continues it\); this run is stored in .*trio-2/,
      )
      assert.equal(chooseRunFolder({ ...fresh, name: 'solo' }, base).folder, join(base, 'solo'))
    }))

  it('is --out if that is missing or empty, and refused otherwise', () =>
    withFolder(async (folder) => {
      const out = join(folder, 'a', 'b')
      assert.deepEqual(chooseRunFolder({ ...fresh, out }), { folder: out, note: null })
      assert.equal(chooseRunFolder({ ...fresh, out }).folder, out)
      await writeFile(join(out, 'events.jsonl'), '')
      assert.throws(() => chooseRunFolder({ ...fresh, out }), says(/is not empty.*--resume.*--out/))
    }))

  it('keeps its events if another peer in it cannot join', () =>
    withFolder(async (folder) => {
      await writeFile(runPaths(folder).events, '{}\n')
      const disk = new PeerDisk(folder, 'bob')
      await disk.lock()
      await disk.discard()
      assert.deepEqual(await readdir(folder), ['events.jsonl'])
    }))

  it('can be reused if a run ended before it started, but not afterwards', () =>
    withFolder(async (folder) => {
      const out = chooseRunFolder({ ...fresh, out: join(folder, 'new') }).folder
      await mkdir(peerPaths(out, 'ada').root, { recursive: true })
      await writeFile(peerPaths(out, 'ada').lock, '')
      for (const path of [runPaths(out).events, runPaths(out).page]) await writeFile(path, '')
      await writeFile(runPaths(out).genesis, '')
      discardUnstarted(out)
      assert.equal((await readdir(out)).length, 4)
      await rm(runPaths(out).genesis)
      discardUnstarted(out)
      assert.equal(chooseRunFolder({ ...fresh, out }).folder, out)
    }))

  it('is refused with the reason if it cannot be created', () => {
    // Nobody can create folders there, not even root.
    assert.throws(() => chooseRunFolder({ ...fresh, out: '/proc/a/b' }), says(/cannot create \/proc\/a\/b: /))
  })

  it('is refused if a file is in the way', () =>
    withFolder(async (folder) => {
      await writeFile(join(folder, 'file'), '')
      assert.throws(
        () => chooseRunFolder({ ...fresh, out: join(folder, 'file') }),
        says(/a file, not a folder/),
      )
    }))
})

describe('The folder of a resumed run', () => {
  it("is the newest with the run's name, or --out", () =>
    withFolder(async (folder) => {
      for (const name of ['trio', 'trio-2', 'trio-10', 'trio-old', 'trio-1', 'trio-three-11']) {
        await mkdir(join(folder, name))
      }
      await writeFile(join(folder, 'trio', 'genesis.json'), '')
      const resume = { ...fresh, resume: true }
      assert.equal(chooseRunFolder(resume, folder).folder, join(folder, 'trio-10'))
      assert.equal(chooseRunFolder({ ...resume, out: join(folder, 'trio') }).folder, join(folder, 'trio'))
    }))

  it('is refused if there is nothing to resume', () =>
    withFolder(async (folder) => {
      const resume = { ...fresh, resume: true }
      assert.throws(() => chooseRunFolder(resume, join(folder, 'runs')), says(/no run trio to resume/))
      assert.throws(
        () => chooseRunFolder({ ...resume, out: join(folder, 'x') }),
        says(/no run to resume in .*x/),
      )
    }))
})

describe('The paths of a run', () => {
  it("are all inside its folder, and those of a peer inside the peer's own", () => {
    assert.equal(runPaths('r').events, join('r', 'events.jsonl'))
    const paths: string[] = Object.values(peerPaths('r', 'ada'))
    assert(paths.every((path) => path.startsWith(join('r', 'peers', 'ada'))))
    assert.equal(new Set(paths).size, paths.length)
  })
})

describe("A peer's lock", () => {
  it('is held by one process at a time', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'peers', 'alice', 'lock')
      const lock = await lockPeer(path, 'alice')
      await assert.rejects(
        lockPeer(path, 'alice'),
        says(new RegExp(`alice is already running as process ${process.pid}`)),
      )
      await lock.release()
      await (await lockPeer(path, 'alice')).release()
      assert.deepEqual(await readdir(join(folder, 'peers', 'alice')), [])
    }))

  it('held by another running process is respected, and taken over once that has ended', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'lock')
      const other = spawn(process.execPath, ['-e', 'process.stdin.resume()'], {
        stdio: ['pipe', 'ignore', 'ignore'],
      })
      await once(other, 'spawn')
      await writeFile(path, JSON.stringify({ pid: other.pid, identity: processIdentity(other.pid!) }))
      await assert.rejects(
        lockPeer(path, 'bob'),
        says(new RegExp(`bob is already running as process ${other.pid}`)),
      )
      other.kill('SIGKILL')
      await once(other, 'exit')
      await (await lockPeer(path, 'bob')).release()
    }))

  it('of a dead process is taken over even if its pid is in use again', async function () {
    if (processIdentity(process.pid) === null) this.skip()
    await withFolder(async (folder) => {
      const path = join(folder, 'lock')
      await writeFile(path, JSON.stringify({ pid: process.pid, identity: 'another boot:1' }))
      await (await lockPeer(path, 'bob')).release()
    })
  })

  /** No process here has this pid. */
  const foreign = JSON.stringify({
    pid: 2 ** 30,
    identity: 'another boot:1',
    scope: '00000000',
    host: 'node7',
  })

  it('held on another machine is respected while it is renewed', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'lock')
      await writeFile(path, foreign)
      const renewing = setInterval(() => utimesSync(path, new Date(), new Date()), 20)
      await assert
        .rejects(lockPeer(path, 'bob'), says(/as process \d+ on node7 .*stop that process on node7/))
        .finally(() => clearInterval(renewing))
    }))

  it('that another machine has taken over stops every change by its former owner', () =>
    withFolder(async (folder) => {
      const at = (name: string) => join(folder, name)
      const lock = await lockPeer(at('lock'), 'bob')
      const { journal } = await Journal.open(at('journal'))
      const before = await readFile(at('journal'))
      await writeFile(at('lock'), foreign)
      const isLost = says(/on node7 took over .* ends without saving/)
      await assert.rejects(journal.append([Uint8Array.of(1)]), isLost)
      await assert.rejects(writeFileAtomically(at('journal'), []), isLost)
      await assert.rejects(removeFenced(at('journal')), isLost)
      assert.ok(isLost(lock.lost.reason))
      await journal.close()
      await lock.release()
      assert.deepEqual(await readFile(at('journal')), before)
      assert.equal((await lockHolder(at('lock')))?.where, ' on node7')
    }))

  it('that is taken over keeps a write that its suspended owner had begun out of the journal', () =>
    withFolder(async (folder) => {
      const disk = new PeerDisk(folder, 'bob')
      const { lock, journal } = disk.paths
      await (await Journal.open(journal)).journal.close()
      const [before, suspended] = [await readFile(journal), await open(journal, 'a')]
      await writeFile(lock, foreign)
      await utimes(lock, 0, new Date(Date.now() - 2 * leaseMs))
      await disk.lock()
      await suspended.write('late')
      await Promise.all([suspended.close(), disk.close()])
      assert.deepEqual(await readFile(journal), before)
    }))

  it('left by another machine is taken over when its lease ends, or if the clock was reset', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'lock')
      for (const ageMs of [leaseMs - 300, -1e9]) {
        await writeFile(path, foreign)
        await utimes(path, 0, new Date(Date.now() - ageMs))
        const lock = await lockPeer(path, 'bob')
        assert.equal((await lockHolder(path))?.pid, process.pid)
        await lock.release()
      }
    }))

  it('that names no process is taken over', () =>
    withFolder(async (folder) => {
      for (const content of ['', 'null', '{"pid":"x"}']) {
        await writeFile(join(folder, 'lock'), content)
        await (await lockPeer(join(folder, 'lock'), 'bob')).release()
      }
    }))

  it('of a dead process goes to exactly one of several that want it', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'lock')
      await writeFile(`${path}.takeover`, '')
      await writeFile(
        path,
        JSON.stringify({ pid: spawnSync(process.execPath, ['--version']).pid, identity: null }),
      )
      const tries = await Promise.allSettled(Array.from({ length: 5 }, () => lockPeer(path, 'bob')))
      assert.equal(tries.filter(({ status }) => status === 'fulfilled').length, 1)
    }))
})

describe("A peer's key", () => {
  it('is created once and then stays, readable only by its owner', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'peers', 'ada', 'key')
      let made = 0
      const generate = (): Uint8Array => Uint8Array.of(7, ++made)
      const first = await loadOrCreateKey(path, generate)
      await chmod(path, 0o644)
      assert.deepEqual(await loadOrCreateKey(path, generate), first)
      assert.equal(made, 1)
      if (process.platform !== 'win32') assert.equal((await stat(path)).mode & 0o777, 0o600)
      assert.deepEqual(new Uint8Array(await readFile(path)), first)
    }))

  it('is the same for all processes that create it at once', () =>
    withFolder(async (folder) => {
      const keys = await Promise.all(
        [1, 2, 3].map((i) => loadOrCreateKey(join(folder, 'key'), () => Uint8Array.of(i))),
      )
      assert.equal(new Set(keys.map(String)).size, 1)
    }))

  it('is refused if its file is empty', () =>
    withFolder(async (folder) => {
      await writeFile(join(folder, 'key'), '')
      await assert.rejects(
        loadOrCreateKey(join(folder, 'key'), () => Uint8Array.of(1)),
        says(/key is empty.*remove it/),
      )
    }))
})

describe('The folder of an earlier run', () => {
  it('leads to the latest with the same name', () => {
    const base = mkdtempSync(join(tmpdir(), 'skein-runs-'))
    try {
      for (const name of ['solo', 'solo-2', 'solo-11', 'solo-x', 'trio']) mkdirSync(join(base, name))
      assert.equal(laterRun(join(base, 'solo')), join(base, 'solo-11'))
      assert.equal(laterRun(`${join(base, 'solo-2')}/`), join(base, 'solo-11'))
      for (const newest of ['solo-11', 'trio', 'nowhere']) assert.equal(laterRun(join(base, newest)), null)
    } finally {
      rmSync(base, { recursive: true })
    }
  })
})
