// Whole peers with a ticket for one machine.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { issueTicket } from '../../../src/peer/join/issue-ticket.js'
import { queryStatus } from '../../../src/peer/status/query-status.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import { readTicket } from '../../../src/protocol/wire/ticket.js'
import { addressOf, endless, Nest, tinySwarm } from '../peers.js'

const nest = new Nest(100)
const changes = { membership: 'ticket', startPeers: 1, ...endless }
const swarm = tinySwarm(changes, ['anser', 'branta'])

async function found() {
  const anser = nest.start({ name: 'anser', founder: true, swarm })
  const { run, addresses: bootstrap, invitation } = readTicket((await anser.next('listening')).ticket ?? '')
  await anser.next('applied')
  const folder = nest.folder('anser')
  const { ticket } = await issueTicket(folder, peerPaths(folder, 'anser'), bootstrap, null, { uses: 1 })
  const ordinary = { run, bootstrap, invitation }
  return { anser, ordinary, once: { ...ordinary, invitation: readTicket(ticket).invitation, corpus: null } }
}

describe('A ticket for one machine', () => {
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it('admits one of two that ask two members at once, and gives the other neither data nor a ticket', async () => {
    const { anser, ordinary, once } = await found()
    const branta = nest.start({ name: 'branta', swarm, ...ordinary })
    await branta.next('contributed')
    const doors = await Promise.all([anser, branta].map(addressOf))
    const rivals = doors.map((door, i) => nest.start({ name: `rival-${i}`, ...once, bootstrap: [door] }))
    const results = await Promise.allSettled(rivals.map((rival) => rival.next('contributed')))
    assert.deepEqual(results.map(({ status }) => status).sort(), ['fulfilled', 'rejected'])
    const loser = results.findIndex(({ status }) => status === 'rejected')
    await assert.rejects(rivals[loser].ended, /has been used up/)
    assert.deepEqual([...rivals[loser].of('corpus'), ...rivals[loser].of('listening')], [])
    assert.equal(existsSync(nest.folder(`rival-${loser}`)), false)
  })

  it('survives a request for the status and attempts that fail, and then admits nobody else', async () => {
    const { once } = await found()
    assert.equal((await queryStatus({ ...once, addresses: once.bootstrap, psk: null })).name, 'anser')
    await assert.rejects(
      nest.start({ name: 'first', ...once, corpus: nest.folder('missing.txt') }).ended,
      /missing/,
    )
    await assert.rejects(
      nest.start({ name: 'anser', ...once, folder: nest.folder('second') }).ended,
      /already named/,
    )
    const third = nest.start({ name: 'third', ...once })
    await third.next('contributed')
    await third.stop()
    await assert.rejects(nest.start({ name: 'fourth', ...once }).ended, /has been used up/)
  })

  it('waits, and says why, until a resumed run has a leader', async () => {
    const { anser, once } = await found()
    await anser.stop()
    let openEngine = () => {}
    const engine = new Promise<void>((resolve) => {
      openEngine = resolve
    })
    const resumed = nest.start({ name: 'anser', founder: true, swarm, resume: true }, engine)
    const friend = nest.start({ name: 'friend', ...once, bootstrap: [await addressOf(resumed)] })
    await friend
      .next('warning', ({ message }) => message.includes('waiting for a leader'))
      .finally(openEngine)
    assert.deepEqual(friend.of('corpus'), [])
    await friend.next('contributed')
  })
})
