// A member misses the end of its run and trains on without a leader, in real processes.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Running, Workplace } from './processes.js'

const local = ['--listen', '127.0.0.1', '--threads', '1']
const nano = ['--set', 'run.model.preset=nano']

const endless = ['--set', 'run.stop={versions: 1000000}']
const ending = ['--name', 'dave', '--out', 'dave', '--corpus', 'text.txt', '--for', '1s']
const withDave = ['--set', 'peers=[{name: wren, cluster: home}, {name: dave, cluster: home}]']

describe('A member that has missed the end of its run', function () {
  this.bail(true)
  this.timeout(300_000)
  const place = new Workplace()
  after(() => place.leave())
  let carol: Running

  it('trains on, and promises no merge', async () => {
    const wren = place.start(
      'up',
      'solo',
      ...nano,
      ...endless,
      '--corpus',
      place.text(),
      '--out',
      'wren',
      ...local,
    )
    await wren.shows(/steps? of wren/)
    const ticket = /skein1\w+/.exec((await place.run('ticket', 'wren')).stdout)?.[0] ?? assert.fail()
    const enter = (name: string, role: string) =>
      place.start('join', ticket, '--name', name, '--out', name, '--role', role, ...local)
    const bob = enter('bob', 'replica')
    await wren.shows(/steps? of bob/)
    carol = enter('carol', 'worker')
    await wren.shows(/steps? of carol/)
    carol.process.kill('SIGSTOP')
    // The time limit would wait in the socket of a member, which might then end by itself.
    await wren.shows(/carol +left \(silent/)
    // A replica that comes with a time limit sets it for the whole run.
    const dave = place.start('peer', 'solo', ...nano, ...withDave, ...ending, '--ticket', ticket, ...local)
    for (const { ended } of [dave, wren, bob]) {
      const { code, stderr } = await ended
      assert.equal(code, 0, stderr)
    }
    carol.process.kill('SIGCONT')
    const shown = await carol.shows(/training without a leader since.*\n/)
    assert.match(shown, /; may be merged/)
    assert.doesNotMatch(shown, /will be merged|is merged then/)
  })

  it('stops once a replica tells it that the run has finished', async () => {
    place.start('join', '--resume', '--out', 'bob')
    await carol.shows(/stopped training on its own: the run has finished at version \d+ without it/)
    await carol.shows('This run finished at version')
    carol.process.kill('SIGINT')
    await carol.ended
  })

  it('has a model that is not called a version of the run', async () => {
    const name = /the unmerged model \(version \d+ plus \d+ steps without a leader\)/
    assert.match((await place.run('export', 'carol', '--out', 'exported')).stdout, name)
    assert.match(readFileSync(join(place.folder, 'exported', 'README.md'), 'utf8'), name)
    const { stderr } = await place.run('sample', 'carol', '--length', '4')
    assert.match(stderr, /without a leader and has not been validated or merged/)
  })
})
