// What an outsider can see of a run that requires a ticket.
import assert from 'node:assert/strict'
import type { Connection } from '@libp2p/interface'
import { ADMISSION_PROTOCOL } from '../../../src/network/admission/access.js'
import { HELLO_PROTOCOL } from '../../../src/network/direct/hello.js'
import { encode } from '../../../src/protocol/wire/codec.js'
import { PROTOCOL_VERSION } from '../../../src/protocol/wire/envelope.js'
import { closeAll, framed, startRaw } from '../../network/raw.js'
import { founding, hello } from './members.js'

describe('A run', () => {
  afterEach(closeAll)

  it('shows an outsider protocol names and a refusal, but nothing about the run', async () => {
    const host = await founding()
    host.mesh.tellStatus(() => assert.fail('the status should not be shown'))
    host.mesh.subscribe({ kind: 'ledger' })
    const raw = await startRaw()
    const connection = await raw.dial(host)
    const silent = [
      '/ipfs/id/1.0.0',
      '/skein/control/1',
      '/skein/bulk/1',
      '/skein/status/1',
      '/skein/status/brief/1',
      '/meshsub/1.2.0',
    ]
    const question = framed(Uint8Array.of(0x81, ...text('sign'), 0xc0))
    const [knocked, ...seen] = await Promise.all([
      heardOn(connection, ADMISSION_PROTOCOL, question),
      ...silent.map((protocol) => heardOn(connection, protocol, null)),
    ])
    assert.match(knocked, /refusal.*kind.*refused/s)
    for (const text of [...seen, knocked]) {
      assert(!text.includes(host.run), 'the run')
      assert(!/skein\/[0-9a-f]|\/ip4\/|libp2p|trio|genesis/.test(text), `told: ${text}`)
    }
    assert.deepEqual(seen, ['', '', '', '', '', ''])
    assert.equal(host.told.filter(({ what }) => what === 'connected').length, 0)
    assert.deepEqual(raw.gossip.getTopics(), [])
    assert.deepEqual(host.mesh.peers(), [])
  })

  it('tells an outsider that says hello only that it needs a ticket', async () => {
    const host = await founding()
    const raw = await startRaw()
    const bytes = framed(encode({ skein: PROTOCOL_VERSION, hello }))
    const heard = await heardOn(await raw.dial(host), HELLO_PROTOCOL, bytes)
    assert.match(heard, /it lets in only peers that have a ticket/)
    assert(!heard.includes(host.run) && !heard.includes('trio'))
  })
})

/** Everything received on a stream of a protocol, as text, until the other end closes it. */
async function heardOn(connection: Connection, protocol: string, say: Uint8Array | null): Promise<string> {
  let heard = ''
  try {
    const stream = await connection.newStream(protocol)
    const over = new Promise<void>((resolve) => {
      for (const event of ['close', 'remoteCloseWrite'] as const)
        stream.addEventListener(event, () => resolve())
    })
    stream.addEventListener('message', ({ data }) => {
      heard += Buffer.from(data.subarray()).toString('latin1')
    })
    if (say !== null) stream.send(say)
    if (stream.status !== 'open') return heard
    await over
  } catch {
    // The stream was not even opened.
  }
  return heard
}

const text = (short: string): number[] => [0xa0 + short.length, ...Buffer.from(short)]
