// A disk that is full before a run has begun.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { withSmallDisk } from '../peer/store/folders.js'
import { realMain, run, Workplace } from './processes.js'

describe('A full disk at the start', () => {
  const place = new Workplace()
  before(() => writeFileSync(join(place.folder, 'big.txt'), 'one goose follows another.\n\n'.repeat(650_000)))
  after(() => place.remove())
  const keys = ['model.preset=nano', 'stop.versions=1', 'validation.batches=1'].map(
    (key) => `--set=run.${key}`,
  )

  for (const [what, out, cache] of [
    ["the run's tokens", 'runs/solo', undefined],
    ['the run, if it is the whole disk', '.', undefined],
    ['the cache', undefined, 'cache'],
  ])
    it(`is named with a file of ${what}, and its remedy works once there is room`, async function () {
      const isMounted = await withSmallDisk(out === '.' ? 100 : 10_000, async (disk) => {
        const args = ['up', 'solo', '--corpus', 'big.txt', '--threads', '1', ...keys]
        const env = cache === undefined ? {} : { XDG_CACHE_HOME: join(disk, cache) }
        const up = (...more: string[]) =>
          run(realMain, [...args, ...more, ...(out ? ['--out', join(disk, out)] : [])], place.folder, env)
        const { stderr } = await up()
        assert.match(
          stderr,
          new RegExp(`error: .*${disk}/\\S+: the disk is full.*\\nwhat to do: free some space`),
        )
        execFileSync('mount', ['-o', 'remount,size=200m', disk])
        const again = await up(...(stderr.includes('--resume') ? ['--resume'] : []))
        assert.equal(again.code, 0, stderr + again.stderr)
      })
      if (!isMounted) this.skip()
    })
})
