// `skein recover` on a run of three real processes, two of which are gone for good.
import assert from 'node:assert/strict'
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Running, Workplace } from './processes.js'

const swarm = {
  name: 'three',
  run: {
    model: { kind: 'quadratic' },
    localSteps: 15,
    startPeers: 3,
    checkpoints: { everyVersions: 2 },
    validation: { everyVersions: 10_000, batches: 1 },
    stop: { versions: 1_000_000 },
  },
  clusters: [{ name: 'a' }, { name: 'b' }],
  devices: { secondsPerStep: [0.05] },
  peers: [
    { name: 'alice', cluster: 'a' },
    { name: 'bob', cluster: 'a' },
    { name: 'carol', cluster: 'b' },
  ],
}

describe('skein recover in a run of real peers', () => {
  const place = new Workplace()
  after(() => place.leave())
  const folder = 'runs/three'
  const peerFolder = (name: string) => join(place.folder, folder, 'peers', name)
  const recover = (...args: string[]) => place.run('recover', folder, ...args)
  const resumed = (name: string): Running =>
    place.start('peer', 'three.yaml', '--name', name, '--resume', '--out', folder, '--engine', 'onnx-cpu')

  it('makes the remaining peer the only voter; the run continues, and an old voter comes back without a vote', async () => {
    writeFileSync(join(place.folder, 'three.yaml'), JSON.stringify(swarm))
    const up = place.start('up', 'three.yaml', '--engine', 'onnx-cpu', '--verbose')
    await up.shows('both sets of voters have agreed')
    await up.shows('checkpoint of version')

    const refusedWhileRunning = await recover('--name', 'carol', '--force')
    assert.equal(refusedWhileRunning.code, 8)
    assert.match(refusedWhileRunning.stderr, /peer carol is already running as process \d+/)

    place.killPeers(folder, ['alice', 'bob'])
    // Without a majority, there is nothing that the command could wait for.
    assert.equal((await up.ended).code, 9)
    renameSync(peerFolder('alice'), join(place.folder, 'alice'))
    rmSync(peerFolder('bob'), { recursive: true })

    const explained = await recover('--name', 'carol')
    assert.equal(explained.code, 6)
    assert.match(explained.stdout, /^carol has the ledger up to entry \d+ of term \d+; .*version \d+/)
    assert.match(explained.stdout, /entries after \d+ that .* acknowledged without carol are lost/)
    assert.match(explained.stderr, /nothing was changed[\s\S]*recover runs\/three --name carol --force/)

    const done = await recover('--name', 'carol', '--force')
    assert.deepEqual([done.code, done.stderr], [0, ''])
    assert.match(done.stdout, /carol is now the only voter, in recovery generation 1/)
    const written = (path: string) => readFileSync(path, 'utf8').trimEnd().split('\n').at(-1) ?? ''
    const [inRun, own] = [
      join(place.folder, folder, 'events.jsonl'),
      join(peerFolder('carol'), 'recoveries.jsonl'),
    ]
    assert.equal(written(inRun), written(own))
    assert.equal(JSON.parse(written(own)).type, 'recovered')

    const told = await place.run('status', folder, '--json')
    const before = JSON.parse(told.stdout)
    assert.deepEqual([before.voters, before.leader, before.epoch], [['carol'], null, 1])

    const carol = resumed('carol')
    await carol.shows('it was the only voter')
    await carol.shows(/steps? of carol/)

    renameSync(join(place.folder, 'alice'), peerFolder('alice'))
    const alice = resumed('alice')
    await alice.shows('carol leads this run after a forced recovery that removed this peer as a voter')
    await carol.shows(/steps? of alice/)
    const { stdout } = await place.run('status', folder, '--json')
    const { voters, leader, epoch } = JSON.parse(stdout)
    assert.deepEqual([voters, leader, epoch], [['carol'], 'carol', 1])
    for (const { process } of [alice, carol]) process.kill('SIGINT')
    await Promise.all([alice.ended, carol.ended])
  })
})
