// Joining by ticket with real peers: without a corpus, after the founder has left, and not without a ticket.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { UserError } from '../../../src/base/user-error.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { issueTicket } from '../../../src/peer/join/issue-ticket.js'
import { peerPaths, runPaths } from '../../../src/peer/store/run-paths.js'
import { readTicket } from '../../../src/protocol/wire/ticket.js'
import { endless, Nest, tinySwarm } from '../peers.js'

const changes = { membership: 'ticket', startPeers: 1, ...endless }
const swarm = tinySwarm(changes, ['anser', 'branta'])

describe('A peer with a ticket', () => {
  const nest = new Nest(8)
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  const placeIn = (text: string) => {
    const { run, addresses, invitation } = readTicket(text)
    return { run, bootstrap: addresses, invitation }
  }

  it('joins without a file, corpus or tokenizer, and admits others once the founder has left', async () => {
    const tokenizer = await nest.write('tokenizer.json', `${byteTokenizer.json()}\n`)
    const data = { ...swarm.run.data, tokenizer }
    const anser = nest.start({
      name: 'anser',
      founder: true,
      swarm: { ...swarm, run: { ...swarm.run, data } },
    })
    const { ticket } = await anser.next('listening')
    const attic = nest.start({ name: 'attic', corpus: null, ...placeIn(ticket ?? '') })
    const { id: self, addresses } = await attic.next('listening')
    assert.equal(attic.of('corpus').length, 1)
    const admitted = await anser.next('joined', ({ name }) => name === 'attic')
    assert.equal(admitted.id, self)
    await attic.next('contributed')
    await anser.stop()

    const folder = nest.folder('attic')
    assert.deepEqual(await readFile(runPaths(folder).tokenizer), await readFile(tokenizer))
    const tokens = await readFile(runPaths(folder).corpus)
    assert.equal(tokens.byteLength, attic.of('corpus')[0].bytes)
    const issued = await issueTicket(folder, peerPaths(folder, 'attic'), addresses, null)
    const place = placeIn(issued.ticket)
    assert.equal(place.invitation?.chain.length, 2)
    const barn = nest.start({ name: 'barn', corpus: null, ...place })
    await barn.next('listening')
    assert.equal(barn.of('corpus')[0].bytes, tokens.byteLength)
  })

  it('leaves no ticket in its log, where anyone who reads it could use it to join', async () => {
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const { ticket } = await anser.next('listening')
    await anser.next('applied')
    await anser.stop()
    const log = await readFile(join(nest.folder('anser'), 'events.jsonl'), 'utf8')
    assert(ticket !== null && !log.includes(ticket) && log.includes('"type":"listening"'))
  })

  it('that has expired is refused with the day', async () => {
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const { addresses } = await anser.next('listening')
    await anser.next('applied')
    const folder = nest.folder('anser')
    const { ticket } = await issueTicket(folder, peerPaths(folder, 'anser'), addresses, 0)
    const late = nest.start({ name: 'late', ...placeIn(ticket) })
    await assert.rejects(
      late.ended,
      (error) =>
        error instanceof UserError && /the ticket expired on 1970-01-01 00:00 UTC/.test(error.message),
    )
  })

  it("but a different file from the run's is told what differs", async () => {
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const { ticket } = await anser.next('listening')
    const other = tinySwarm({ ...changes, localSteps: 7 }, ['anser', 'branta'])
    await assert.rejects(
      nest.start({ name: 'branta', swarm: { ...other, name: 'exp-dn' }, ...placeIn(ticket ?? '') }).ended,
      /the run is \S+, but you gave exp-dn: localSteps is 3 in the run and 7 on this machine$/,
    )
  })

  it('is required for the other peers in the swarm file too, and they are told where to get one', async () => {
    await assert.rejects(
      nest.start({ name: 'branta', swarm }).ended,
      (error) =>
        error instanceof UserError &&
        /has none/.test(error.message) &&
        /skein ticket RUN-FOLDER/.test(error.remedy),
    )
  })
})
