// The installed package for x86 equips x86 and Arm hosts over SSH, which have only Node and Debian's start-up files.

import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { judge } from '../../../src/lab/faults/verdict.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { exits, hostedRun } from '../../network/bed/hosted.js'
import { onBed, ownFolder } from '../../network/bed/on-bed.js'
import { type Account, nodeFolder, SshBed } from '../../network/bed/ssh.js'
import { run } from '../../network/bed/tools.js'
import { chatModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { assertSameModels } from '../../peer/same-digests.js'
import { install } from '../../support/installed-package.js'
import { EmulatedArm } from './emulated-arm.js'

const stock = (name: string) => readFileSync(join('/etc/skel', name), 'utf8')

/** Only an interactive shell gets to the end of Debian's .bashrc. */
const account = (home: string, node = nodeFolder): Account => ({
  home,
  shell: '/bin/bash',
  files: { '.profile': stock('.profile'), '.bashrc': `${stock('.bashrc')}\nexport PATH=${node}:$PATH\n` },
})

describe('A fine-tune on hosts of two architectures', function () {
  this.timeout(20 * 60_000)
  const bed = onBed()
  const folder = ownFolder()
  let ssh: SshBed
  let arm: EmulatedArm
  const { events, latest, until, train, threeVote, assertNothingRuns } = hostedRun(() => ssh, folder)
  before(() => {
    arm = new EmulatedArm()
    arm.install()
  })
  after(() => arm.remove())

  it('gains a host while it runs, and finishes on a list that has only one of them', async () => {
    const at = (name: string) => join(folder(), name)
    for (const name of ['installed', 'arm-node']) mkdirSync(at(name))
    run('ln', ['-s', arm.node(), at('arm-node/node')])
    ssh = new SshBed(bed(), folder(), install(at('installed')))
    bed().network('lab', '10.0.0')
    const machines = ['desk', 'a', 'b', 'arm', 'd'].map((name, i) => bed().host(name, 'lab', 10 + i))
    const [desk, ...hosts] = machines
    for (const host of hosts)
      await ssh.serve(host, account(host.name, host.name === 'arm' ? at('arm-node') : undefined))
    const chat = (i: number) => JSON.stringify({ prompt: `Goose ${i}?`, completion: `It follows ${i + 1}.` })
    writeFileSync(at('chats.jsonl'), Array.from({ length: 3_000 }, (_, i) => chat(i)).join('\n'))
    writeFileSync(at('hostfile'), 'a slots=2\nb slots=2\narm slots=4\n')
    const skein = (...args: string[]) => ssh.skein(desk, ...args)

    const job = [
      '--from',
      await saveModel(at('model'), chatModel),
      '--corpus',
      'chats.jsonl',
      '--out',
      'runs/geese',
    ]
    // The x86 peers mostly sleep, which leaves the cores to the emulator.
    const slowly = ['--set', 'devices.secondsPerStep=[1]', '--for', '1h', '--threads', '1']
    // All four hold the run's state, and so compute its versions themselves.
    const peers = ['wren', 'a', 'b', 'arm'].map((name) => ({ name, cluster: 'home' }))
    const replicas = ['--set', `peers=${JSON.stringify(peers)}`, '--set', 'run.replicas=4']
    const up = skein('up', 'finetune', ...job, ...slowly, ...replicas, '--hosts', 'hostfile')
    await train(up, ['a', 'b', 'arm'])
    await exits(skein('up', '--resume', '--out', 'runs/geese', '--hosts', 'd'), 0)
    await train(up, ['d'])
    await threeVote(up)
    await until(
      up,
      async () => recordsOf(await events(), 'digest').filter(({ peer }) => peer === 'arm').length > 2,
    )
    up.process.kill('SIGINT')
    assert.match((await exits(up, 130)).stderr, /^arm +arm +linux-arm64 +copied +onnx-cpu .* ok$/m)
    await assertNothingRuns(machines)
    assertSameModels(await events())

    const since = (await events()).length
    const end = `${(await latest('applied'))!.version + 12}`
    await exits(skein('up', '--resume', '--out', 'runs/geese', '--hosts', 'd', '--stop-after', end), 0)
    await assertNothingRuns(machines)
    const records = await events()
    assertSameModels(records.slice(since))
    const ofLastStart = records.slice(since).filter(({ type }) => type !== 'step-loss' && type !== 'status')
    assert.ok(
      recordsOf(ofLastStart, 'applied').some(({ worker }) => worker === 'd'),
      `no round of d was applied:\n${ofLastStart.map((one) => JSON.stringify(one)).join('\n')}`,
    )
    assert.deepEqual(
      judge(records).checked.flatMap(({ broken }) => broken),
      [],
    )
  })
})
