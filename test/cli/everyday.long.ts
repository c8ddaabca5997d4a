// An evening of a founder and a friend, in real processes: runs, pause, continue, stop, and coming back after the end.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ListedRun } from '../../src/cli/run-listing.js'
import { answer } from './answers.js'
import { type Running, Workplace } from './processes.js'

const swarm = {
  name: 'evening',
  run: {
    model: { kind: 'quadratic' },
    localSteps: 5,
    replicas: 1,
    apart: 'train',
    stop: { versions: 1_000_000 },
  },
  clusters: [{ name: 'a' }],
  devices: { secondsPerStep: [0.05] },
  peers: [{ name: 'alice', cluster: 'a' }],
}
const folder = join('runs', 'evening')
const local = ['--listen', '127.0.0.1', '--engine', 'onnx-cpu', '--threads', '1']

describe('Everyday commands', function () {
  this.bail()
  const [mine, friends] = [new Workplace(), new Workplace()]
  after(() => Promise.all([mine.leave(), friends.leave()]))
  const skein = (place: Workplace, ...args: string[]) => answer(args, { folder: place.folder })
  const listed = async (place: Workplace): Promise<ListedRun> =>
    JSON.parse((await skein(place, 'runs', '--json')).stdout)[0]
  let [founder, friend]: Running[] = []
  let ticket = ''

  it('refuse a second join, even while the first is starting', async () => {
    writeFileSync(join(mine.folder, 'evening.yaml'), JSON.stringify(swarm))
    founder = mine.start('up', 'evening.yaml', '--verbose', ...local)
    await founder.shows(/steps? of alice/)
    ticket = /skein1\w+/.exec((await skein(mine, 'ticket', folder)).stdout)?.[0] ?? assert.fail('no ticket')
    friend = friends.start('join', ticket, '--name', 'bob', '--set', 'slowdown=20', ...local)
    await friend.shows('bob')
    const { code, stderr } = await skein(friends, 'join', ticket, ...local)
    assert.equal(code, 8)
    assert.match(stderr, new RegExp(`bob is already running as process ${friend.process.pid}`))
    await founder.shows(/steps? of bob/)
  })

  it('pause the only voter while its friend trains on, and continue it', async () => {
    assert.match((await skein(mine, 'pause', folder)).stdout, /^paused alice; .* continue runs.evening\n$/)
    assert.equal((await listed(mine)).state, 'paused')
    assert.match((await skein(mine, 'status', folder)).stdout, /alice .*leader .*paused/)
    await founder.shows(/alice is paused(.*?steps? of bob){3}/s)
    assert.equal((await skein(mine, 'continue', folder)).stdout, 'continued alice\n')
    await founder.shows(/alice continues.*steps? of alice/s)
    assert.equal((await listed(mine)).state, 'running')
  })

  it('stop a run from another terminal', async () => {
    await skein(friends, 'pause', folder)
    await founder.shows('bob is paused')
    assert.match(
      (await skein(mine, 'stop', folder)).stdout,
      /^stopped alice; to resume:\n.* up --resume --out runs.evening\n$/,
    )
    assert.equal((await listed(mine)).state, 'stopped')
    assert.match((await founder.ended).stdout, /as `skein stop` has asked.*evening stopped/s)
  })

  it('say that a run has finished, to a member that comes back and to a late friend', async () => {
    const { version = 0 } = await listed(mine)
    // The founder waits for its friend, however slowly that one finds it again.
    founder = mine.start('up', '--resume', '--out', folder, '--stop-after', String(version + 40))
    await founder.shows('resumes run')
    await skein(mine, 'pause', folder)
    await skein(friends, 'continue', folder)
    assert.deepEqual([(await founder.ended).code, (await friend.ended).code], [0, 0])
    const end = await listed(mine)
    assert.equal(end.state, 'finished')

    const late = friends.start('join', ticket, '--out', 'late', ...local)
    friend = friends.start('join', '--resume', '--out', folder)
    await late.shows('answers, but the run has ended or is stopped')
    await friend.shows(`This run finished at version ${end.version} `)
    await skein(friends, 'stop', folder)
    assert.doesNotMatch((await friend.ended).stdout, /recover|without a leader|on its own/)
    const { code, stdout, stderr } = await late.ended
    assert.equal(code, 5)
    assert.match(stderr, /the run has ended or is stopped\nwhat to do: ask /)
    assert.doesNotMatch(stdout + stderr, /ECONNREFUSED|--relay/)
    const { state, version: last } = await listed(friends)
    assert.deepEqual([state, last], ['finished', end.version])
  })
})
