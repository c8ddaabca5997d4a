// `--internet` with the installed package, between emulated homes. Every command names the test's own bootstrap node.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isByKey } from '../../../src/protocol/ports/paths.js'
import { readTicket } from '../../../src/protocol/wire/ticket.js'
import type { Host } from '../../network/bed/bed.js'
import type { Command } from '../../network/bed/flock.js'
import { flockOn, onBed } from '../../network/bed/on-bed.js'
import { chatModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { assertSameModels } from '../../peer/same-digests.js'
import { install } from '../../support/installed-package.js'
import { bootstrapNode, SealedInternet } from './sealed-internet.js'

const withDht = ['--internet', '--internet-bootstrap', bootstrapNode]

describe('With --internet,', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  let installed: string
  let skein: string
  let internet: SealedInternet
  before(() => {
    installed = mkdtempSync(join(tmpdir(), 'skein-installed-'))
    skein = install(installed)
  })
  after(() => rmSync(installed, { recursive: true, force: true }))
  beforeEach(() => {
    internet = new SealedInternet(bed(), [process.execPath, skein])
    return internet.startDht()
  })

  const own = (name: string) => ['--json', '--out', flock().folder(name), '--threads', '1']
  const tiny = () => [
    'solo',
    '--corpus',
    flock().text(),
    '--set',
    'run.model.preset=nano',
    '--set',
    'run.localSteps=5',
  ]
  const paced = ['--set', 'devices.secondsPerStep=[0.2]', '--for', '1h']

  /** The ready-made files call their peer wren. */
  async function found(host: Host, ...args: string[]): Promise<string> {
    const since = flock().records.length
    flock().follow(host, 'wren', ['up', ...args, ...paced, ...own('wren')])
    return (await flock().next('listening', ({ peer }) => peer === 'wren', since)).ticket!
  }

  const joinAs = (host: Host, ...args: string[]): Command => flock().start(host, host.name, ['join', ...args])

  async function train(...names: string[]): Promise<void> {
    const since = flock().records.length
    for (const name of names) await flock().next('applied', ({ worker }) => worker === name, since)
  }

  /** Fails with the command's own words if it gives up. */
  async function joinAndTrain(host: Host, ...args: string[]): Promise<void> {
    const end = await Promise.race([joinAs(host, ...args).ended, train(host.name)])
    assert.equal(end?.stderr, undefined)
  }

  async function outputOf(host: Host, ...args: string[]): Promise<{ code: number | null; text: string }> {
    const lines: string[] = []
    const { code, stderr } = await flock().run(host, args[0], args, (line) => lines.push(line)).ended
    return { code, text: `${lines.join('\n')}\n${stderr}`.replace(/\s+/g, ' ') }
  }

  async function pathsOf(host: Host, name = host.name): Promise<ReadonlySet<string>> {
    const { text } = await outputOf(host, 'status', flock().folder(name), '--json')
    return new Set([...text.matchAll(/"kind": ?"(lan|direct|punched|relayed)"/g)].map(([, kind]) => kind))
  }

  it('three homes fine-tune, through an outage of the DHT, new addresses and the loss of the founder', async () => {
    const homes = [internet.home('founder'), internet.home('branta'), internet.home('cygnus', 'symmetric')]
    const [founder, branta, cygnus] = homes
    const [chats, key] = ['chats.jsonl', 'swarm.key'].map((name) => flock().folder(name))
    const chat = (i: number) => JSON.stringify({ prompt: `Goose ${i}?`, completion: `It follows ${i + 1}.` })
    writeFileSync(chats, Array.from({ length: 3_000 }, (_, i) => chat(i)).join('\n'))
    writeFileSync(key, `/key/swarm/psk/1.0.0/\n/base16/\n${'5a'.repeat(32)}\n`)
    const job = ['finetune', '--from', await saveModel(flock().folder('model'), chatModel), '--corpus', chats]
    // With a split batch, a friend that is slow on a busy machine would be put on standby.
    const rounds = ['--set', 'run.localSteps=5', '--set', 'run.inner.split=false']
    const ticket = await found(founder, ...job, ...rounds, '--psk', key, ...withDht)
    const friends = [branta, cygnus].map((home) => joinAs(home, ticket, '--psk', key))
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    const told = flock()
      .of('warning')
      .filter(({ message }) => message.includes(`the DHT at ${bootstrapNode}`))
    assert.deepEqual(told.map(({ peer }) => peer).sort(), ['branta', 'cygnus', 'wren'])

    await internet.stopDht()
    for (const _ of [1, 2, 3]) await train('wren', 'branta', 'cygnus')
    await internet.startDht()
    // The new DHT knows the founder only once that has announced itself again.
    while ((await outputOf(branta, 'status', ticket, '--psk', key)).code !== 0) await train('wren')

    assert.equal((await outputOf(founder, 'stop', flock().folder('wren'), '--everywhere')).code, 0)
    await Promise.all(friends.map(({ ended }) => ended))
    for (const home of homes) internet.renumber(home)
    flock().follow(founder, 'wren', ['up', '--resume', ...own('wren')])
    const resumed = [branta, cygnus].map((home) => joinAs(home, '--resume'))
    await train('wren', 'branta', 'cygnus')

    bed().powerOff(founder)
    await train('branta', 'cygnus')
    // The ticket names only the founder, and still leads to the others.
    const late = internet.home('late')
    await joinAndTrain(late, ticket, '--psk', key, '--role', 'worker')
    bed().powerOff(late)

    // Only the founder can set an end. It returns to do so, and is lost again.
    const end =
      Math.max(
        ...flock()
          .of('applied')
          .map(({ version }) => version),
      ) + 20
    flock().follow(founder, 'wren', ['up', '--resume', '--stop-after', `${end}`, ...own('wren')])
    await flock().next('stop-rule', ({ stop }) => stop.versions === end)
    bed().powerOff(founder)
    for (const { ended } of resumed) assert.equal((await ended).code, 0)
    const { versions } = await flock().next('run-finished')
    const digests = flock()
      .of('digest')
      .filter(({ version }) => version === versions)
    for (const name of ['branta', 'cygnus'])
      assert.ok(
        digests.some(({ peer }) => peer === name),
        name,
      )
    assertSameModels(flock().records)
  })

  it('join and doctor name the cause of a failure, and a third member connects two randomizing routers', async () => {
    const founder = internet.home('founder', 'symmetric')
    const ticket = await found(founder, ...tiny(), ...withDht)
    const [blocked, far, randomizing] = [
      internet.home('blocked'),
      internet.home('far'),
      internet.home('random', 'symmetric'),
    ]
    internet.filter(blocked, 'meta l4proto udp', 'drop')
    internet.filter(far, 'ip daddr 45.0.0.100', 'drop')
    async function assertFails(home: Host, cause: RegExp): Promise<void> {
      const began = performance.now()
      const commands = [
        ['join', ticket, '--out', flock().folder(`failing-${home.name}`)],
        ['doctor', ticket, '--engine', 'onnx-cpu'],
      ]
      for (const { code, text } of await Promise.all(commands.map((command) => outputOf(home, ...command)))) {
        assert.notEqual(code, 0, text)
        assert.match(text, cause)
      }
      console.log(
        `      ${home.name}: both had ended after ${((performance.now() - began) / 1000).toFixed(0)} s`,
      )
    }
    await Promise.all([
      assertFails(blocked, /seems to block UDP/),
      assertFails(far, /the DHT cannot be reached/),
      assertFails(randomizing, /both routers randomize their ports.*--relay/),
    ])

    const third = internet.home('third')
    await joinAndTrain(third, ticket)
    // Both machines have just guessed ports, so these two have to wait for their turns.
    const [status] = await Promise.all([
      outputOf(internet.home('curious'), 'status', ticket),
      joinAndTrain(randomizing, ticket),
    ])
    assert.equal(status.code, 0, status.text)
    assert.deepEqual(await pathsOf(randomizing), new Set(['punched', 'relayed']))

    for (const home of [founder, third, randomizing]) bed().powerOff(home)
    await assertFails(internet.home('too-late'), /the machine of this ticket is offline/)
  })

  it('neighbours talk over their local network, and a stranger gets no answer', async () => {
    const founder = internet.home('founder')
    const ticket = await found(founder, ...tiny(), ...withDht)
    const neighbour = internet.neighbour('neighbour', founder)
    await joinAndTrain(neighbour, ticket)
    assert.deepEqual(await pathsOf(neighbour), new Set(['lan']))

    const [, key] = /^\/hyperdht\/([^@]+)/.exec(readTicket(ticket).addresses.find(isByKey)!)!
    const script = fileURLToPath(new URL('stranger-process.js', import.meta.url))
    const stranger = bed().node(internet.home('stranger'), script, [bootstrapNode, key, '20'])
    assert.equal(`${(await once(stranger.stdout!, 'data'))[0]}`.trim(), '0')
    await train('wren', 'neighbour')
  })

  it('no packet leaves a home whose peers were not given the option or its ticket', async () => {
    const founder = internet.home('founder')
    const leaving = internet.filter(founder, 'ip daddr != { 192.168.1.0/24, 224.0.0.0/4 }')
    const ticket = await found(founder, ...tiny(), '--listen', '0.0.0.0')
    assert.ok((await flock().next('listening')).homeOnly)
    joinAs(internet.neighbour('neighbour', founder), ticket)
    await train('neighbour', 'wren')
    assert.equal(leaving(), 0)

    // The counter does see a peer that has the option.
    flock().run(founder, 'other', ['up', ...tiny(), ...paced, ...own('other'), ...withDht], () => {})
    while (leaving() === 0) await train('wren')
  })

  it('a site of a federated run joins, and a machine that stays helps with the next run', async () => {
    const [founder, friend, site] = ['founder', 'friend', 'site'].map((name) => internet.home(name))
    const stop = async () =>
      assert.equal((await outputOf(founder, 'stop', flock().folder('wren'), '--everywhere')).code, 0)
    joinAs(site, await found(founder, ...tiny(), '--private', ...withDht), '--corpus', flock().text())
    await train('site')
    await stop()

    rmSync(flock().folder('wren'), { recursive: true })
    await found(founder, ...tiny(), ...withDht)
    await train('wren')
    const [ticket] = /skein1\w+/.exec(
      (await outputOf(founder, 'ticket', flock().folder('wren'), '--group')).text,
    )!
    joinAs(friend, ticket, '--stay')
    await train('friend')
    await stop()
    internet.renumber(founder)
    const since = flock().records.length
    flock().follow(founder, 'wren', [
      'up',
      ...tiny(),
      ...paced,
      '--json',
      '--threads',
      '1',
      '--offer',
      flock().folder('wren'),
    ])
    await flock().next('run-started', ({ peer }) => peer === 'friend', since)
    await train('friend')
  })
})
