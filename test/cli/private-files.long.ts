// What a run stores is for its owner alone, while what is made for others has the usual permissions.

import assert from 'node:assert/strict'
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { realMain, run, Workplace } from './processes.js'

if (process.platform !== 'win32')
  describe('Other accounts', () => {
    const place = new Workplace()
    const at = (...names: string[]) => join(place.folder, ...names)
    const modeOf = (path: string) => statSync(at(path)).mode & 0o777
    let umask: number
    /** The files below a folder that everyone can reach and read. */
    const exposed = (folder: string): string[] =>
      readdirSync(at(folder))
        .map((name) => join(folder, name))
        .filter((path) => modeOf(path) & 0o044)
        .flatMap((path) => (statSync(at(path)).isDirectory() ? exposed(path) : path))
    /** Gives everything the permissions of earlier releases. */
    function openUp(folder: string): void {
      for (const name of ['', ...readdirSync(at(folder), { recursive: true, encoding: 'utf8' })])
        chmodSync(at(folder, name), statSync(at(folder, name)).isDirectory() ? 0o755 : 0o644)
    }
    async function skein(line: string, folder = ''): Promise<void> {
      const env = { XDG_CACHE_HOME: at('home', 'cache') }
      const { code, stdout, stderr } = await run(realMain, line.split(' '), at(folder), env)
      assert.equal(code, 0, stdout + stderr)
    }
    const tiny =
      '--threads 1 --set run.model.preset=nano --set run.stop.versions=1 --set run.validation.batches=1'

    before(() => {
      umask = process.umask(0o002)
      mkdirSync(at('home'))
      // Only a text of this size has its tokens cached.
      writeFileSync(at('secret.txt'), 'one goose follows another.\n\n'.repeat(650_000), { mode: 0o600 })
    })
    after(() => {
      process.umask(umask)
      place.remove()
    })

    it('cannot read a run or its caches, but an export and a report', async () => {
      await skein(`up solo --corpus ../secret.txt ${tiny}`, 'home')
      assert.deepEqual(exposed('home'), [])
      const folders = ['runs', 'runs/solo', 'runs/.texts', 'cache/skein']
      assert.deepEqual(
        folders.map((one) => modeOf(join('home', one))),
        [0o775, 0o700, 0o700, 0o700],
      )
      await skein('export home/runs/solo --out model')
      await skein('report home/runs/solo --out report')
      for (const folder of ['model', 'report'])
        for (const name of ['', ...readdirSync(at(folder), { recursive: true, encoding: 'utf8' })])
          assert.equal(modeOf(join(folder, name)) & 0o666, 0o664, name)
    })

    it('lose access to those of an earlier release once it is resumed', async () => {
      await skein('export home/runs/solo')
      writeFileSync(at('home/cache/skein/download'), '')
      openUp('home')
      await skein('up --resume --out runs/solo', 'home')
      assert.deepEqual(exposed('home'), [])
      assert.deepEqual([modeOf('home/runs'), modeOf('home/runs/solo')], [0o755, 0o700])
    })

    it("keep access to the user's own files in a run's folder, and to nothing else there", async () => {
      mkdirSync(at('project'))
      await skein(`up solo --corpus ${place.text()} --out project ${tiny}`)
      assert.deepEqual([modeOf('project'), exposed('project')], [0o775, []])
      writeFileSync(at('project/notes.txt'), '')
      openUp('project')
      await skein('up --resume --out project')
      assert.deepEqual([modeOf('project'), exposed('project')], [0o755, ['project/notes.txt']])
    })

    it('get no text with the checkpoints of a streamed dataset, also of an earlier release', async () => {
      const [now, before] = ['', 'checkpoints'].map((one) => at('streamed', one, 'validation.tokens'))
      cpSync(at('secret.txt'), at('copy.txt'))
      await skein(`up solo --corpus secret.txt=1,copy.txt=1 --out streamed ${tiny}`)
      assert.deepEqual([now, before].map(existsSync), [true, false])
      renameSync(now, before)
      await skein('up --resume --out streamed')
      assert.deepEqual([now, before].map(existsSync), [true, false])
    })
  })
