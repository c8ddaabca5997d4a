// Three machines stop for the night and come back, in real processes.

import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { answer } from './answers.js'
import { type Running, Workplace } from './processes.js'

const swarm = {
  name: 'night',
  run: {
    model: { kind: 'quadratic' },
    localSteps: 5,
    grace: 'all',
    apart: 'train',
    stop: { versions: 1_000_000 },
  },
  clusters: [{ name: 'a' }],
  peers: [{ name: 'alice', cluster: 'a' }],
}
const local = ['--listen', '127.0.0.1', '--engine', 'onnx-cpu', '--threads', '1']

describe('A run that is stopped for the night', function () {
  this.bail(true)
  const place = new Workplace()
  after(() => place.leave())
  const skein = (...args: string[]) => answer(args, { folder: place.folder })
  const statusOf = async (name: string) => JSON.parse((await skein('status', name, '--json')).stdout)
  const peers: Record<string, Running> = {}
  const resume = (name: string, ...args: string[]) => {
    peers[name] = place.start(name === 'alice' ? 'up' : 'join', '--resume', '--out', name, ...args)
  }

  it('cannot be stopped everywhere by a plain worker', async () => {
    writeFileSync(join(place.folder, 'night.yaml'), JSON.stringify(swarm))
    peers.alice = place.start('up', 'night.yaml', '--out', 'alice', ...local)
    await peers.alice.shows(/steps? of alice/)
    const ticket = /skein1\w+/.exec((await skein('ticket', 'alice')).stdout)?.[0] ?? assert.fail('no ticket')
    for (const [name, role] of Object.entries({ bob: 'replica', carol: 'replica', dave: 'worker' }))
      peers[name] = place.start('join', ticket, '--name', name, '--out', name, '--role', role, ...local)
    await peers.alice.shows('both sets of voters have agreed')
    await peers.alice.shows(/steps? of dave/)
    // A peer writes its first status a second after it is ready.
    while ((await skein('status', 'dave')).code !== 0) await setTimeout(100)
    const { stderr } = await skein('stop', 'dave', '--everywhere')
    assert.match(stderr, /only the founder or a replica may stop the whole run/)
  })

  it('is saved on all machines by one command, and keeps its voters', async () => {
    const { stdout } = await skein('stop', 'bob', '--everywhere')
    assert.match(stdout, /^stopped bob;.*on other machines: alice, carol, dave;[^\n]*\n$/s)
    for (const [name, { ended }] of Object.entries(peers)) {
      const { code, stdout } = await ended
      assert.equal(code, 130, stdout)
      assert.match(stdout, /bob has stopped the run on all machines/)
      assert.doesNotMatch(stdout, /needs the vote|may not have finished saving/)
      assert.ok(
        readdirSync(join(place.folder, name, 'checkpoints')).some((file) => file.startsWith('version-')),
        name,
      )
    }
    for (const name of ['alice', 'bob', 'carol']) assert.equal((await statusOf(name)).voters.length, 3)
    assert.match((await skein('stop', 'bob', '--everywhere')).stderr, /a machine that is still running/)
  })

  it('goes on without its founder, and tells the last machine to stop that it is needed', async () => {
    for (const name of ['bob', 'carol']) resume(name)
    await Promise.any([peers.bob.shows(/steps? of carol/), peers.carol.shows(/steps? of bob/)])
    await skein('stop', 'bob')
    await skein('stop', 'carol')
    assert.match((await peers.carol.ended).stdout, /The run needs the vote of carol/)
  })

  it('names that machine on every peer, also on those that stopped before the voters changed', async () => {
    resume('alice', '--for', '5s')
    for (const name of ['bob', 'dave']) resume(name)
    for (const name of ['alice', 'bob', 'dave']) {
      await peers[name].shows('Cannot reach carol.')
      assert.match((await skein('status', name)).stdout, /waits for +carol,/)
      assert.match(
        (await skein('runs', name)).stdout,
        /waiting.*there is no leader; the run waits for carol\b/s,
      )
    }
    await peers.alice.shows('only a leader can finish it')
  })

  it('can be stopped everywhere without a leader, and has not repeated itself', async () => {
    const { stdout } = await skein('stop', 'alice', '--everywhere')
    assert.match(stdout, /on other machines: bob, dave;.*no answer from carol;/s)
    for (const { ended } of Object.values(peers)) {
      const refusals = (await ended).stdout.match(/refused candidate.*/g) ?? []
      assert.deepEqual([...new Set(refusals)], [...refusals])
    }
  })
})
