// `skein status`, asked of a real peer.
import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { endless, Nest, tinySwarm } from '../peer/peers.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

describe('skein status', () => {
  const place = new Workplace()
  const nest = new Nest()
  before(() => nest.open())
  after(async () => {
    await nest.close()
    place.remove()
  })
  const skein = (...args: string[]) => answer(args, place)
  const status = (...args: string[]) => skein('status', ...args)

  it('shows the same for a folder and a ticket, and nothing without a ticket', async () => {
    const folder = join(place.folder, 'runs/solo')
    const run = { ...endless, membership: 'ticket' }
    const wren = nest.start({ name: 'wren', founder: true, folder, swarm: tinySwarm(run, ['wren']) })
    const { addresses } = await wren.next('listening')
    await wren.next('applied')
    const byFolder = await status('runs/solo')
    assert.deepEqual([byFolder.code, byFolder.stderr], [0, ''])
    assert.match(byFolder.stdout, /^run [0-9a-f]{8}, as reported by runs\/solo$/m)
    assert.match(byFolder.stdout, /leader +wren leads term 1 \(it founded the run; it was the only voter\)/)
    assert.match(byFolder.stdout, /voters +wren: one voter: not fault-tolerant/)
    const withoutTicket = await status(addresses[0])
    assert.equal(withoutTicket.code, 5)
    assert.match(withoutTicket.stderr, /it lets in only peers that have a ticket/)
    const { stdout: ticket } = await skein('ticket', 'runs/solo')
    const byTicket = await status(ticket.trim(), '--json')
    assert.equal(byTicket.code, 0, byTicket.stderr)
    const { leader, voters, peers, from } = JSON.parse(byTicket.stdout)
    assert.deepEqual([leader, voters, from], ['wren', ['wren'], 'wren'])
    assert.deepEqual([peers.length, peers[0].up], [1, true])
    await wren.stop()
    assert.match((await status('runs/solo')).stdout, /no peer is running; wren led term 1 when last seen/)
  })

  const mistakes: readonly [string, string[], number, RegExp][] = [
    ['a missing folder', ['nowhere'], 8, /the run folder nowhere does not exist/],
    ['a folder without a run', ['empty'], 8, /empty contains no run data/],
    ['an unreachable peer', ['/ip4/127.0.0.1/tcp/1'], 5, /no peer reported its status: .*tcp\/1/],
    ['a damaged ticket', ['skein1xyz'], 2, /the ticket cannot be read/],
    ['an unknown option', ['runs/solo', '--jsn'], 2, /unknown option '--jsn'/],
  ]
  for (const [what, args, code, message] of mistakes)
    it(`rejects ${what} with exit code ${code} and a reason`, async () => {
      mkdirSync(join(place.folder, 'empty'), { recursive: true })
      const ended = await status(...args)
      assert.deepEqual([ended.code, ended.stdout], [code, ''])
      assert.match(ended.stderr, message)
    })
})
