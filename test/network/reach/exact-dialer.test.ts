// Dials that have to end at the address that they name, whatever else is being dialed.
import assert from 'node:assert/strict'
import { multiaddr } from '@multiformats/multiaddr'
import * as z from 'zod'
import { readFrame, writeFrame } from '../../../src/network/direct/request-response.js'
import { DIAL_BACK_PROTOCOL } from '../../../src/network/reach/dial-back.js'
import { dialExactly, exactDialer } from '../../../src/network/reach/exact-dialer.js'
import { HIGH } from '../ordered-ids.js'
import { startPeer } from '../peers.js'
import { silentPort } from '../ports.js'
import { closeAll, startRaw } from '../raw.js'
import { startBare, stopAll } from './relays.js'

describe('An exact dial', () => {
  afterEach(() => closeAll().then(stopAll))
  const never = new AbortController().signal

  /** A node that dials, another one, and an address of the other one that stays silent. */
  async function pair() {
    const [node, other, port] = await Promise.all([startBare([], exactDialer), startRaw(), silentPort()])
    return { node, other, port, silent: multiaddr(`${port.address}/p2p/${other.id}`) }
  }

  it('opens a new connection each time', async () => {
    const { node, other } = await pair()
    for (const _ of [1, 2]) await dialExactly(node, [other.address], never)
    assert.equal(node.getConnections().length, 2)
  })

  it('neither holds up an ordinary dial of the same peer nor takes its result', async () => {
    const { node, other, port, silent } = await pair()
    const failing = assert.rejects(dialExactly(node, [silent], never))
    await port.dialed
    assert.equal((await node.dial(other.address)).status, 'open')
    port.close()
    await failing
  })

  it('goes on to the next address if one fails or has no transport', async () => {
    const { node, other, port, silent } = await pair()
    port.close()
    const unknown = multiaddr(`/ip4/127.0.0.1/udp/1/quic-v1/p2p/${other.id}`)
    const { remoteAddr } = await dialExactly(node, [unknown, silent, other.address], never)
    assert.equal(String(remoteAddr), String(other.address))
  })

  it('fails if a different peer answers', async () => {
    const { node, other } = await pair()
    const wrong = multiaddr(String(other.address).replace(other.id, HIGH))
    await assert.rejects(dialExactly(node, [wrong], never), /does not match expected remote peer id/)
  })

  for (const end of ['its signal aborts', 'its node stops']) {
    it(`tries no further address once ${end}`, async () => {
      const { node, other, port, silent } = await pair()
      const limit = new AbortController()
      const failing = assert.rejects(dialExactly(node, [silent, other.address], limit.signal))
      await port.dialed
      await (end === 'its node stops' ? node.stop() : limit.abort())
      await failing
    })
  }
})

describe('A dial-back', () => {
  afterEach(closeAll)

  it('reaches the port that was named while another dial of the same peer hangs', async () => {
    const [member, asker, port] = await Promise.all([startPeer(), startRaw(), silentPort()])
    member.mesh.dial(`${port.address}/p2p/${asker.id}`).catch(() => {})
    await port.dialed
    const stream = await asker.open(member, DIAL_BACK_PROTOCOL)
    await writeFrame(stream, [String(asker.address)])
    const at = String(asker.address).replace(`/p2p/${asker.id}`, '')
    assert.deepEqual(await readFrame(stream, z.unknown()), { at, reason: '' })
  })
})
