// `skein runs`, `stop`, `pause` and a repeated `join`, on folders in which no real peer runs.

import assert from 'node:assert/strict'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { peersOfFolder } from '../../src/cli/local-peers.js'
import { lockPeer } from '../../src/peer/store/folder-lock.js'
import { peerPaths } from '../../src/peer/store/run-paths.js'
import { runRecords } from '../views/records.js'
import { answer } from './answers.js'
import { script, Workplace } from './processes.js'

describe('The runs in a folder', () => {
  let place: Workplace
  beforeEach(() => {
    place = new Workplace()
  })
  afterEach(() => place.remove())
  const skein = (...args: string[]) => answer(args, { folder: place.folder })
  const at = (...path: string[]) => join(place.folder, ...path)
  const copy = (stored: string, to: string) =>
    cpSync(script(`../../../test/e2e/compat/${stored}`), at(to), { recursive: true })

  it('may be none', async () => {
    assert.match((await skein('runs')).stdout, /^There are no runs here/)
    assert.equal((await skein('runs', '--json')).stdout, '[]\n')
    assert.equal((await skein('runs', 'nowhere')).code, 8)
  })

  it('are listed even if one is damaged, with their names as plain text', async () => {
    copy('format-1/stopped', 'runs/old')
    mkdirSync(at('\u009b31mred'))
    writeFileSync(at('\u009b31mred', 'genesis.json'), '{')
    const { stdout } = await skein('runs')
    assert.match(stdout, /^runs.old +stopped /m)
    assert.match(stdout, /^red +unreadable .*^red: .*genesis.json/ms)
  })

  it('name the version of a loss that is not the latest', async () => {
    copy('format-1/stopped', 'old')
    writeFileSync(
      at('old/events.jsonl'),
      runRecords(3)
        .map((record) => `${JSON.stringify(record)}\n`)
        .join(''),
    )
    assert.match((await skein('runs')).stdout, / 5\.500 \(v0\) /)
  })

  it('need no stop and cannot be continued once they have stopped', async () => {
    copy('format-1/stopped', 'old')
    assert.deepEqual(await skein('stop', 'old'), {
      code: 0,
      stdout: 'nothing is running in old\n',
      stderr: '',
    })
    assert.match(
      (await skein('continue', 'old')).stderr,
      /nothing is running in old\n.*--resume --out old\n$/s,
    )
    assert.match((await skein('pause', 'old', '--name', '../x')).stderr, /has no peer named \.\.\/x/)
  })

  it('are not paused once they have finished, even if a peer has yet to exit', async () => {
    copy('features/adapters', 'old')
    const [{ name, status }] = await peersOfFolder(at('old'))
    const paths = peerPaths(at('old'), name)
    writeFileSync(paths.status, JSON.stringify({ ...status, pid: process.pid, finished: 'time is up' }))
    const lock = await lockPeer(paths.lock, name)
    assert.match((await skein('pause', 'old')).stdout, /^the run has finished; .* stop old\n$/)
    await lock.release()
  })

  it('keep a join from being repeated, unless it differs', async () => {
    const target = '/ip4/127.0.0.1/tcp/1'
    const lock = await lockPeer(peerPaths(at('runs/joined'), 'attic').lock, 'attic', { target, corpus: null })
    writeFileSync(at('runs/joined/events.jsonl'), '')
    assert.match((await skein('runs')).stdout, /^runs.joined +starting /m)
    for (const same of [[], ['--name', 'attic'], ['--out', 'runs/joined']])
      assert.match((await skein('join', target, ...same)).stderr, /attic is already running as process/)
    for (const other of [
      [`${target}0`],
      [target, '--name', 'cellar'],
      [target, '--out', 'two'],
      [target, '--corpus', place.text()],
    ])
      assert.match((await skein('join', ...other)).stderr, /a peer is started/)
    await lock.release()
    assert.match((await skein('join', target)).stderr, /a peer is started/)
  })
})
