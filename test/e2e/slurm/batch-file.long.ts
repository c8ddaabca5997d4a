// The shipped batch file under Debian's Slurm, on compute nodes that reach only their login node.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { roundsIn } from '../../../src/protocol/records.js'
import { flockOn, onBed } from '../../network/bed/on-bed.js'
import { attempt, run } from '../../network/bed/tools.js'
import { Slurm } from './slurm.js'

const batchFile = resolve('peers/service/skein.slurm')
const peers = ['hpc-0', 'hpc-1']

describe('The nodes of a Slurm job', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('train as one cluster, save at a preemption and at the time limit, and continue when requeued', async () => {
    bed().network('inside', '10.1.0')
    bed().network('outside', '45.0.0')
    const [login] = bed().between('login', 'inside', 'outside', 1)
    const nodes = [1, 2].map((number) => bed().hostWithoutRoute(`node${number}`, 'inside', 10 + number))
    const slurm = new Slurm(bed(), flock().folder('slurm'), login, nodes)
    const swarm = flock().swarm(
      'queued',
      ['wren'],
      { stop: { versions: 100_000 } },
      { secondsPerStep: [0.5] },
    )
    const founder = flock().start(bed().host('wren', 'outside', 2), 'wren', ['peer', swarm])
    const holder = flock().start(login, 'login', [
      'join',
      await flock().ticketOf('wren'),
      '--role',
      'holder',
      '--cluster',
      'hpc',
    ])
    await flock().next('digest', ({ peer, version }) => peer === 'login' && version > 1)
    const ticket = ['ticket', flock().folder('login'), '--role', 'worker', '--no-invites']
    writeFileSync(join(slurm.folder, 'my ticket'), slurm.run('skein', ...ticket))

    const options = ['--threads', '1', '--set', 'slowdown=64']
    const submit = () =>
      slurm.run('sbatch', '--parsable', '--nodes=2', '--time=60', batchFile, 'my ticket', ...options)
    const job = submit()
    const allTrain = async () => {
      const since = flock().records.length
      for (const name of peers)
        await flock().next('applied', (one) => roundsIn(one).some(({ worker }) => worker === name), since)
    }
    const allLeaveAfter = async (...command: string[]) => {
      const since = flock().records.length
      slurm.run(...command)
      for (const name of peers) await flock().next('left', (one) => one.name === name, since)
    }
    await allTrain()
    for (const { space } of nodes) {
      const pids = run('ip', ['netns', 'pids', space]).trim().split('\n')
      assert.doesNotMatch(attempt('ps', ['-ww', '-o', 'args', '-p', pids.join()]), /skein1/)
    }

    await allLeaveAfter('sbatch', '--partition=urgent', '--nodes=2', '--wrap=true')
    await allTrain()

    await allLeaveAfter('scontrol', 'update', `JobId=${job}`, 'EndTime=now+150')
    assert.notEqual(await slurm.ended(job), 'TIMEOUT')
    slurm.run('scontrol', 'requeue', job)
    slurm.run('scontrol', 'update', `JobId=${job}`, 'TimeLimit=60')
    await allTrain()

    slurm.run('skein', 'stop', flock().folder('wren'), '--everywhere')
    await Promise.all([founder.ended, holder.ended, slurm.ended(job)])
    for (const task of peers.keys()) {
      const output = readFileSync(join(slurm.folder, `slurm-${job}-${task}.out`), 'utf8')
      assert.equal(output.match(/resumes run/g)?.length, 2)
      assert.equal(output.match(/stopped after \d+ step/g)?.length, 3)
      assert.doesNotMatch(output, /skein1|may not have finished saving/)
    }
    const joined = flock()
      .of('joined')
      .filter(({ name }) => peers.includes(name))
    assert.deepEqual([...new Set(joined.map(({ cluster }) => cluster))], ['hpc'])
    assert.equal(new Set(joined.map(({ id }) => id)).size, peers.length)

    assert.equal(await slurm.ended(submit()), 'FAILED', 'a job ends at once if the run is gone')
  })
})
