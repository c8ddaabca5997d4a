// `skein relay` serves those who have its whole address, from their user or from a ticket.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../src/lab/faults/ports.js'
import { readTicket, writeTicket } from '../../src/protocol/wire/ticket.js'
import { endlessToy, onLoopback, type Running, Workplace } from './processes.js'

describe('skein relay', () => {
  const place = new Workplace()
  const file = place.swarm(['anser'])
  const found = (out: string, relay: string) =>
    place.start('up', file, '--out', out, '--relay', relay, ...onLoopback, ...endlessToy)
  let relay: Running
  let address: string

  async function startRelay(port: string): Promise<string> {
    relay = place.start('relay', '--listen', `127.0.0.1:${port}`, '--announce', `/dns4/localhost/tcp/${port}`)
    return /\/dns4\S+/.exec(await relay.shows('limits:'))?.[0] ?? assert.fail()
  }

  before(async () => {
    address = await startRelay(String((await freePorts(['relay'])).get('relay')))
  })
  after(() => place.leave())

  it('keeps no slot for a peer with a missing or wrong secret, which is told why', async () => {
    const others = ['', `/secret/${'0'.repeat(32)}`].map((secret) => address.replace(/\/secret\/\w+/, secret))
    for (const [number, other] of others.entries()) {
      const stranger = found(`stranger-${number}`, other)
      assert.doesNotMatch(
        await stranger.shows(/its secret is missing or wrong.*"run-started"/s),
        /p2p-circuit/,
      )
      stranger.process.kill('SIGTERM')
      await stranger.ended
    }
    assert.doesNotMatch(await relay.shows('limits:'), /through this relay: [^0]/)
  })

  it('serves a founder and whoever has a ticket from it, also after a restart', async () => {
    const [secret] = /\/secret\/\w+/.exec(address) ?? assert.fail(address)
    const printed = /skein1\w+/.exec(await found('run', address).shows('"type":"applied"'))?.[0] ?? ''
    const issued = (await place.run('ticket', 'run')).stdout
    for (const [number, text] of [printed, issued].entries()) {
      const ticket = readTicket(text)
      const addresses = ticket.addresses.filter((one) => one.includes('p2p-circuit'))
      const name = `friend-${number}`
      const friend = place.start(
        'join',
        writeTicket({ ...ticket, addresses }),
        '--name',
        name,
        '--out',
        name,
        ...onLoopback,
      )
      await friend.shows('"type":"run-started"')
    }
    await relay.shows('through this relay: 3')
    assert.ok(!readFileSync(join(place.folder, 'run', 'events.jsonl'), 'utf8').includes(secret))

    relay.process.kill('SIGTERM')
    await relay.ended
    assert.equal(await startRelay(address.split('/')[4]), address)
    await relay.shows('through this relay: 3')
  })

  it('serves another relay that has its address', async () => {
    place.start('relay', '--listen', '127.0.0.1:0', '--out', 'second', '--relay', address)
    await relay.shows('through this relay: 4')
  })
})
