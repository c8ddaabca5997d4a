// Two clusters of two hosts with the engine `torch`, started over SSH, whose teams add up their gradients with gloo.

import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { sum } from '../../../src/base/statistics.js'
import { recordsOf, roundsIn } from '../../../src/protocol/records.js'
import type { Running } from '../../cli/processes.js'
import { missingTorch } from '../../e2e/reference/torch-python.js'
import type { Host } from './bed.js'
import { exits, hostedRun } from './hosted.js'
import { onBed, ownFolder } from './on-bed.js'
import { nodeFolder, SshBed } from './ssh.js'
import { passes, run } from './tools.js'

const STEPS = 2_400

describe('Two clusters of two hosts with PyTorch', function () {
  this.timeout(20 * 60_000)
  const bed = onBed()
  const folder = ownFolder()
  let ssh: SshBed
  let hosts: Record<'desk' | 'north2' | 'south1' | 'south2', Host>
  const { events, latest, until, train } = hostedRun(() => ssh, folder)

  beforeEach(async () => {
    assert.equal(missingTorch, null)
    ssh = new SshBed(bed(), folder())
    for (const [i, name] of ['north', 'south'].entries()) bed().network(name, `10.0.${i}`)
    bed().router('router', ['north', 'south'])
    hosts = {
      ...{ desk: bed().host('desk', 'north', 10), north2: bed().host('north2', 'north', 11) },
      ...{ south1: bed().host('south1', 'south', 10), south2: bed().host('south2', 'south', 11) },
    }
    const profile = `export PATH=${nodeFolder}:$PATH SKEIN_PYTHON='${process.env.SKEIN_PYTHON}'\n`
    for (const host of Object.values(hosts).slice(1))
      await ssh.serve(host, { home: host.name, files: { '.profile': profile } })
  })

  function start(): Running {
    const model = { kind: 'llama', preset: 'nano', width: 64, context: 32 }
    const swarm = {
      name: 'geese',
      run: {
        model,
        recipe: 'auto',
        inner: { batch: 4 },
        startPeers: 4,
        validation: { batches: 96, everyVersions: 1_000 },
        stop: { steps: STEPS },
      },
      clusters: [{ name: 'north' }, { name: 'south' }],
      peers: [{ name: 'desk', cluster: 'north' }],
      devices: { secondsPerStep: [0.1] },
    }
    writeFileSync(join(folder(), 'swarm.yaml'), JSON.stringify(swarm))
    const options = [
      '--hosts',
      'north:north2,south:south1,south:south2',
      '--engine',
      'torch',
      '--threads',
      '1',
    ]
    return ssh.skein(hosts.desk, 'up', 'swarm.yaml', ...options)
  }

  const useCarriers = (up: Running, expected: string) =>
    until(up, async () => `${(await latest('tuned'))?.teams?.map(({ by }) => by)}` === expected)
  const lossOf = async (up: Running) => {
    await up.ended
    return (await latest('run-finished'))?.loss ?? assert.fail(Object.values(await up.ended).join('\n'))
  }

  it('keep their gradients within each cluster, and end at the same loss if one host is stopped and one killed', async () => {
    const undisturbed = start()
    await useCarriers(undisturbed, 'gloo,gloo')
    for (const host of Object.values(hosts)) {
      const sockets = run('ip', ['netns', 'exec', host.space, 'ss', '-Htanp']).split('\n')
      const addresses = sockets
        .filter((line) => line.includes('python'))
        .flatMap((line) => line.split(/\s+/).slice(3, 5))
      const outside = addresses.filter((one) => !/^127\.0\.0\.1:|:\*$/.test(one))
      assert.ok(
        outside.length >= 3 && outside.every((one) => one.startsWith(host.address.replace(/\d+$/, ''))),
        `${outside}`,
      )
    }
    const status = await exits(ssh.skein(hosts.desk, 'status', 'runs/geese'), 0)
    assert.match(
      status.stdout,
      /in north and south, the machines average their gradients in every step, with gloo/,
    )
    const expected = await lossOf(undisturbed)
    console.log(`      undisturbed: ${expected.toFixed(4)}`)
    const crossed = sum(recordsOf(await events(), 'peer-finished').map((one) => one.interClusterBytes))
    const gradients = 2 * (await latest('run-started'))!.parameters * STEPS
    assert.ok(
      crossed > 0 && crossed < gradients / 20,
      `${crossed} bytes crossed, and the gradients had ${gradients}`,
    )

    rmSync(join(folder(), 'runs'), { recursive: true })
    const disturbed = start()
    await useCarriers(disturbed, 'gloo,gloo')
    const stopped = ssh.processes(hosts.north2, /./)
    for (const pid of stopped) process.kill(pid, 'SIGSTOP')
    await Promise.all([passes(60), train(disturbed, ['desk'])])
    for (const pid of stopped) process.kill(pid, 'SIGCONT')
    const since = (await events()).length
    await until(disturbed, async () =>
      recordsOf((await events()).slice(since), 'applied').some(
        (one) => roundsIn(one).length === 2 && roundsIn(one).some(({ worker }) => worker === 'north2'),
      ),
    )
    bed().powerOff(hosts.south2)
    await train(disturbed, ['south1'])
    const loss = await lossOf(disturbed)
    console.log(`      disturbed: ${loss.toFixed(4)}`)
    assert.ok(loss < 1.01 * expected)
  })

  it("use skein's connections where a firewall lets nothing else through", async () => {
    const rules =
      'ct state established accept\ntcp dport { 22, 20000-29999 } accept\nip protocol tcp iifname != lo drop'
    for (const { space } of [hosts.south1, hosts.south2])
      run(
        'ip',
        ['netns', 'exec', space, 'nft', '-f', '-'],
        `table inet wall {\nchain in {\ntype filter hook input priority 0\n${rules}\n}\n}`,
      )
    const up = start()
    await useCarriers(up, 'gloo,skein')
    await up.shows('could not connect to its team with gloo')
    assert.deepEqual(recordsOf(await events(), 'batch-share'), [], 'no cluster was put on standby')
    up.process.kill('SIGINT')
    await exits(up, 130)
  })
})
