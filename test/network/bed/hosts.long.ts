// `skein up --hosts` and `skein lab --hosts`, with real OpenSSH.

import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { judge } from '../../../src/lab/faults/verdict.js'
import { readRecords } from '../../../src/peer/history/event-file.js'
import { recordsOf } from '../../../src/protocol/records.js'
import type { Running } from '../../cli/processes.js'
import type { Host } from './bed.js'
import { anyPeer, exits, hostedRun } from './hosted.js'
import { onBed, ownFolder } from './on-bed.js'
import { type Account, nodeFolder, SshBed, skeinFolder } from './ssh.js'
import { passes, run } from './tools.js'

const addsNode = `export PATH=${nodeFolder}:$PATH\n`
/** Like a module that the profile loads, after a greeting without a newline. */
const withModule: Account = { home: 'hpc', files: { '.profile': `printf Welcome\n${addsNode}` } }
/** Like nvm, which only interactive shells set up, with skein installed in it. */
const withNvm: Account = {
  home: 'lab',
  shell: '/bin/bash',
  files: {
    '.bashrc': `printf 'Quota: {'\ncase $- in *i*) ;; *) return;; esac\n${addsNode}PATH=$PATH:${skeinFolder}`,
  },
}
const withOtherProcessor: Account = {
  home: 'other',
  files: {
    '.profile': `${addsNode}export NODE_OPTIONS="--require \\"$HOME/arch.cjs\\""`,
    'arch.cjs': "Object.defineProperty(process, 'arch', { value: 'ppc64' })",
  },
}

describe('One command', function () {
  this.timeout(20 * 60_000)
  const bed = onBed()
  const folder = ownFolder()
  let ssh: SshBed
  beforeEach(() => {
    ssh = new SshBed(bed(), folder())
  })

  function writeSwarm(versions: number, rest: object): void {
    writeFileSync(join(folder(), 'text.txt'), 'one goose follows another. '.repeat(2_000))
    const model = { preset: 'nano', layers: 1, context: 8 }
    const run = {
      model,
      data: { corpus: 'text.txt' },
      inner: { batch: 2 },
      localSteps: 5,
      validation: { batches: 1 },
      stop: { versions },
    }
    writeFileSync(
      join(folder(), 'swarm.yaml'),
      JSON.stringify({ name: 'geese', run, clusters: [{ name: 'home' }], ...rest }),
    )
  }

  const { events, latest, until, train, threeVote, assertNothingRuns } = hostedRun(() => ssh, folder)

  it('trains on six hosts in three clusters, one behind a jump host, and survives its leader and its connections', async () => {
    const networks = ['home', 'north', 'south', 'campus']
    for (const [i, name] of [...networks, 'hpc'].entries()) bed().network(name, `10.0.${i}`)
    bed().router('router', networks)
    const desk = bed().host('desk', 'home', 10)
    const [login] = bed().between('login', 'campus', 'hpc', 2)
    run('ip', ['-n', login.space, 'route', 'add', 'default', 'via', '10.0.3.1'])
    await ssh.serve(login, withModule)
    const machines = new Map([
      ['home-1', desk],
      ['login', login],
    ])
    const names = ['north1', 'north2', 'south1', 'south2', 'hpc1', 'hpc2']
    for (const [i, name] of names.entries()) {
      const cluster = name.slice(0, -1)
      const host = bed().host(name, cluster, 10 + i)
      machines.set(name, host)
      if (cluster === 'hpc') {
        run('ip', ['-n', host.space, 'route', 'del', 'default'])
        await ssh.serve(host, withModule, 'ProxyJump login')
      } else await ssh.serve(host, withNvm)
    }
    const all = [...machines.values()]
    writeSwarm(100_000, { devices: { count: 1, secondsPerStep: [0.5] } })
    const lines = names.map((name) => `${name.slice(0, -1)}:ada@${name}  # a comment\r\n`)
    writeFileSync(join(folder(), 'hosts.txt'), `\uFEFF${lines.join('')}`)
    const command = ['up', 'swarm.yaml', '--hosts', 'hosts.txt', '--threads', '1', '--engine', 'onnx-cpu']

    // The first attempt has bad hosts too, and only leaves the package behind.
    const [bare, hidden] = [bed().host('bare', 'north', 30), bed().host('hidden', 'north', 31)]
    await ssh.serve(bare, { home: 'bare' })
    await ssh.serve(hidden, withNvm, 'ProxyJump bare')
    run('ip', ['-n', hidden.space, 'route', 'del', 'default'])
    ssh.alias('stranger', bare, 'HostKeyAlias stranger')
    const refused = await exits(
      ssh.skein(desk, ...command, '--hosts', 'bare,stranger,bob@north1,south1:2222'),
      5,
    )
    assert.match(refused.stderr, /^bare .*FAILED: Node is not installed/m)
    assert.match(refused.stderr, /^stranger .*FAILED: its host key is not known/m)
    assert.match(refused.stderr, /^bob@north1 .*FAILED: the login was refused/m)
    assert.match(refused.stderr, /^south1:2222 .*FAILED: .*Connection refused/m)
    assert.match(refused.stderr, /^ada@hpc2 +hpc .*ok, through login$/m)
    assert.equal(refused.stderr.match(/^copying skein/gm)?.length, 1, 'one copy for the shared home')
    assert.match(refused.stderr, /^ada@north1 .* installed +onnx-cpu +[\d.]+ GB .*ok$/m)
    const stranded = await exits(ssh.skein(desk, 'up', 'swarm.yaml', '--hosts', 'hidden'), 5)
    assert.match(
      stranded.stderr,
      /^hidden .*no route out, and its jump host bare cannot take part\nbare .*Node/m,
    )
    assert.ok(!existsSync(join(folder(), 'runs')))

    const began = performance.now()
    const up = ssh.skein(desk, ...command, '--set', 'run.outer.aggregate=true', '--verbose')
    await train(up, names)
    console.log(
      `      all six had a round applied after ${((performance.now() - began) / 1000).toFixed(0)} s`,
    )
    assert.deepEqual(
      all.flatMap((host) => ssh.processes(host, /skein1\w{20}/)),
      [],
      'no command line has a ticket',
    )
    await threeVote(up)

    const nodePeers = () => ssh.processes(machines.get('hpc1')!, anyPeer)
    const before = nodePeers()
    const unblock = ssh.block(login)
    await up.shows('lost the SSH connection to ada@hpc1')
    await up.shows('lost the SSH connection to ada@hpc2')
    // The first round of each node may have been sent before.
    await up.shows(/lost the SSH connection to ada@hpc2(.*?steps? of [^\n]*hpc){3}/s)
    unblock()
    for (const host of ['login', 'ada@hpc1', 'ada@hpc2']) await up.shows(`connection to ${host} is back`)
    assert.deepEqual(nodePeers(), before)

    const { leader, term } = (await latest('leader'))!
    process.kill(ssh.processes(machines.get(leader)!, anyPeer)[0], 'SIGKILL')
    await until(up, async () => (await latest('leader'))!.term > term)
    await train(up, ['home-1', ...names])
    up.process.kill('SIGINT')
    assert.doesNotMatch((await exits(up, 130)).stderr, /copying/)
    await assertNothingRuns(all)

    // The end is set only now, as nobody knows how many versions the steps above take.
    const resumed = ssh.skein(
      desk,
      'up',
      '--resume',
      '--out',
      'runs/geese',
      '--stop-after',
      `${(await latest('applied'))!.version + 40}`,
    )
    await exits(resumed, 0)
    await assertNothingRuns(all)
    const records = await events()
    const { versions } = (await latest('run-finished'))!
    const last = recordsOf(records, 'digest').filter(({ version }) => version === versions)
    assert.deepEqual(
      ['home-1', ...names].filter((name) => !last.some(({ peer }) => peer === name)),
      [],
    )
    assert.equal(new Set(last.map(({ digest }) => digest)).size, 1)
    assert.ok(existsSync(join(folder(), (await latest('checkpoint'))!.path)))
    assert.deepEqual(
      judge(records).checked.flatMap(({ broken }) => broken),
      [],
    )
  })

  /** A laptop behind a router, and two machines with public addresses. */
  async function cloud(): Promise<readonly Host[]> {
    bed().network('internet', '198.51.100')
    bed().network('home', '192.168.0')
    bed().nat('router', 'symmetric', 'home', 'internet', 1)
    const vms = [bed().host('a', 'internet', 11), bed().host('b', 'internet', 12)]
    for (const { space } of vms) run('ip', ['-n', space, 'route', 'del', 'default'])
    await ssh.serve(vms[0], withNvm)
    await ssh.serve(vms[1], withOtherProcessor)
    return [bed().host('laptop', 'home', 10), ...vms]
  }

  it('adds hosts to a running run, and replaces them between days', async () => {
    const [laptop, a, b] = await cloud()
    const [c, d] = [bed().host('c', 'internet', 13), bed().host('d', 'internet', 14)]
    for (const { space } of [c, d]) run('ip', ['-n', space, 'route', 'del', 'default'])
    await ssh.serve(c, { home: 'c', files: { '.profile': addsNode }, isNoexec: true })
    await ssh.serve(d, withNvm)
    ssh.alias('a.lab', a)
    writeSwarm(100_000, { devices: { count: 1, secondsPerStep: [0.2] } })
    const resume = (...more: string[]) => ssh.skein(laptop, 'up', '--resume', '--out', 'runs/geese', ...more)
    async function stop(up: Running): Promise<string> {
      await exits(ssh.skein(laptop, 'stop', 'runs/geese'), 0)
      const { stdout, stderr } = await exits(up, 130)
      await assertNothingRuns([a, b, c, d])
      assert.doesNotMatch(stdout + stderr, /needs the vote|nobody can lead/)
      return stderr
    }

    // A host without the engine that was asked for is left out.
    const first = ssh.skein(
      laptop,
      'up',
      'swarm.yaml',
      '--hosts',
      'a,a.lab,b',
      '--threads',
      '1',
      '--engine',
      'onnx-cpu',
    )
    await train(first, ['a'])
    assert.match(
      await stop(first),
      /^a\.lab .*the same as a\nb .*FAILED: .*no ONNX Runtime for linux-ppc64$/m,
    )

    const second = resume('--hosts', 'a.lab', '--engine', 'auto')
    await train(second, ['a'])
    const { stderr } = await exits(resume('--hosts', 'a,c,d:2222'), 5)
    assert.match(
      stderr,
      /^a .*the same as a\.lab\nc .* wasm .*ok.*\nd:2222 .*refused\nwarning: c: .*noexec.*XDG_CACHE_HOME/m,
    )
    await train(second, ['c'])
    await threeVote(second)
    await stop(second)

    // The only host of the next day is off at first.
    const unblock = ssh.block(d)
    const third = resume('--hosts', 'd')
    await train(third, ['home-1'])
    unblock()
    await train(third, ['d'])
    assert.match(await stop(third), /home-1 takes over the votes of a, c,/)

    // Together, these two were a majority before.
    const since = (await events()).length
    const last = resume('--hosts', 'a,c')
    await train(last, ['a', 'c'])
    await stop(last)
    const records = await events()
    assert.deepEqual(
      new Set(recordsOf(records.slice(since), 'leader').map(({ leader }) => leader)),
      new Set(['home-1']),
    )
    assert.deepEqual(
      judge(records).checked.flatMap(({ broken }) => broken),
      [],
    )
  })

  it('stops the hosts of a laptop behind a router, even without SSH or after it was killed, and outlives a host', async () => {
    const [laptop, a, b] = await cloud()
    writeSwarm(100_000, { devices: { count: 1, secondsPerStep: [0.2] } })
    // As Horovod writes it. The laptop has no SSH server.
    const up = ssh.skein(laptop, 'up', 'swarm.yaml', '--hosts', 'localhost:2,a:4,b', '--threads', '1')
    await train(up, ['a', 'b'])
    await threeVote(up)
    const unblock = ssh.block(a)
    await up.shows('lost the SSH connection to a')
    assert.match((await exits(ssh.skein(laptop, 'stop', 'runs/geese'), 5)).stderr, /SSH does not reach a,/)
    assert.match(
      (await exits(up, 130)).stderr,
      /^a .*dialed from here\nb .*linux-ppc64.*\nwarning: b: .*slower/m,
    )
    while (ssh.processes(a, anyPeer).length > 0) await passes(0.2)
    unblock()

    const resumed = ssh.skein(laptop, 'up', '--resume', '--out', 'runs/geese')
    await train(resumed, ['home-1', 'a', 'b'])
    bed().powerOff(b)
    await resumed.shows('lost the SSH connection to b')
    await train(resumed, ['home-1', 'a'])
    await ssh.serve(b, withOtherProcessor)
    await resumed.shows('restarting it')
    await train(resumed, ['b'])

    bed().powerOff(laptop)
    await resumed.ended
    assert.equal([a, b].flatMap((host) => ssh.processes(host, anyPeer)).length, 2)
    assert.match(
      (await exits(ssh.skein(laptop, 'stop', 'runs/geese'), 0)).stdout,
      /^stopped a, b; to resume:\n.* up --resume/,
    )
    assert.deepEqual(
      [a, b].flatMap((host) => ssh.processes(host, anyPeer)),
      [],
    )
  })

  it('runs a sweep of two rows and two seeds, and continues it after Ctrl-C', async () => {
    bed().network('lab', '10.0.0')
    const [desk, a] = [bed().host('desk', 'lab', 10), bed().host('a', 'lab', 11)]
    for (const host of [desk, a]) await ssh.serve(host, withNvm)
    const vary = { steps: { short: { 'run.localSteps': 4 }, long: { 'run.localSteps': 8 } } }
    writeSwarm(6, { devices: { count: 2, secondsPerStep: [0.05] }, sweep: { seeds: [1, 2], vary } })
    const lab = (...more: string[]) =>
      ssh.skein(
        desk,
        'lab',
        'swarm.yaml',
        '--hosts',
        'desk,a',
        '--threads',
        '1',
        '--listen',
        '0.0.0.0:4001',
        ...more,
      )
    assert.match((await exits(lab('--set', 'devices.count=3'), 2)).stderr, /no host for home-3/)

    const interrupted = lab()
    let progress = ''
    interrupted.process.stderr?.on('data', (text) => {
      progress += text
    })
    await until(interrupted, () => progress.includes('1 of 4') && ssh.processes(a, anyPeer).length > 0)
    interrupted.process.kill('SIGINT')
    await exits(interrupted, 130)
    await assertNothingRuns([desk, a])

    assert.match((await exits(lab(), 0)).stderr, /^desk +home-1 .*this machine\na +home-2 .* done before/ms)
    await assertNothingRuns([desk, a])
    assert.deepEqual(readdirSync(join(ssh.home('lab'), '.local/state/skein/runs')), [])
    const out = join(folder(), 'runs/geese-hosts')
    const { rows } = JSON.parse(readFileSync(join(out, 'rows.json'), 'utf8')) as {
      rows: { runs: string[] }[]
    }
    assert.deepEqual(
      rows.map(({ runs }) => runs.length),
      [2, 2],
    )
    for (const key of rows.flatMap(({ runs }) => runs)) {
      const records = await readRecords(join(out, 'trials', key, 'events.jsonl'))
      assert.deepEqual(
        recordsOf(records, 'peer-finished')
          .map(({ peer }) => peer)
          .sort(),
        ['home-1', 'home-2'],
      )
    }
    await exits(ssh.skein(desk, 'report', out), 0)
  })
})
