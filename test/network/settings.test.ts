// The settings of libp2p and gossipsub. Each one here avoids a problem that only a long or large run would
// reveal.
import assert from 'node:assert/strict'
import { Gater } from '../../src/network/admission/connection-gater.js'
import { Flow } from '../../src/network/flow/flow.js'
import { Gossip } from '../../src/network/gossip/gossip.js'
import { generateIdentity } from '../../src/network/identity.js'
import { createNode, libp2pOptions, type NodeOptions } from '../../src/network/node.js'
import { MAX_RESERVATIONS } from '../../src/network/reach/relays/relay-budget.js'
import { Scores } from '../../src/network/scores.js'

const now = () => 0

async function nodeOptions(): Promise<NodeOptions> {
  const { meter, budget } = new Flow({
    links: [],
    cluster: 'here',
    caps: { uploadBytesPerSecond: null, downloadBytesPerSecond: null },
    connectionTo: () => undefined,
    heardFrom: () => {},
    passed: () => {},
  })
  return {
    privateKey: await generateIdentity(),
    listen: [],
    announce: null,
    mdns: false,
    gater: new Gater(now),
    gossip: new Gossip(
      meter,
      budget,
      new Scores(now),
      () => null,
      () => {},
      () => {},
    ),
    psk: null,
    admissionControl: null,
    found: () => {},
    reach: null,
  }
}

describe('The libp2p settings', () => {
  it('keep busy connections open, as we handle liveness and reconnecting ourselves', async () => {
    const { connectionMonitor, connectionManager } = libp2pOptions(await nodeOptions())
    assert.equal(connectionMonitor?.enabled, false)
    assert.equal(connectionManager?.reconnectRetries, 0)
  })

  it('let a whole swarm on one machine dial at the same time', async () => {
    const { connectionManager } = libp2pOptions(await nodeOptions())
    assert.ok((connectionManager?.inboundConnectionThreshold ?? 0) >= 1000)
    assert.ok((connectionManager?.maxIncomingPendingConnections ?? 0) >= 1000)
  })

  it('allow a full relay all of its connections, and those of peers that dial through it', async () => {
    const { connectionManager } = libp2pOptions(await nodeOptions())
    assert.ok((connectionManager?.maxConnections ?? 0) >= 2 * MAX_RESERVATIONS)
  })
})

describe('The identify settings', () => {
  it('leave room for the addresses of a peer with many relays', async () => {
    const { identify, push } = (await createNode(await nodeOptions())).services as unknown as Record<
      string,
      { readonly maxMessageSize: number }
    >
    const addresses = 200
    const bytesEach = 120
    for (const { maxMessageSize } of [identify, push]) assert(maxMessageSize > addresses * bytesEach)
  })
})

/** The names under which gossipsub stores its options. */
interface Kept {
  readonly opts: Readonly<Record<string, unknown>>
  readonly score: { readonly params: { readonly IPColocationFactorWeight: number } }
}

describe('The gossipsub settings', () => {
  let kept: Kept
  before(async () => {
    kept = (await createNode(await nodeOptions())).services.gossip as Kept
  })

  it('do not ignore peers that share an IP address', () =>
    assert.equal(kept.score.params.IPColocationFactorWeight, 0))

  it('never silence a slow peer, and limit what is received and decoded', () => {
    const { maxOutboundBufferSize, maxInboundDataLength, decodeRpcLimits } = kept.opts
    assert.equal(maxOutboundBufferSize, undefined)
    assert.ok(Number(maxInboundDataLength) <= 4 * 1024 * 1024)
    const limits = Object.values(decodeRpcLimits as object)
    assert.ok(limits.length > 0 && limits.every((limit) => limit <= 1024))
  })

  it('sign every message, and send each byte to few peers', () => {
    const { globalSignaturePolicy, floodPublish, D, Dlo, Dout } = kept.opts
    assert.equal(globalSignaturePolicy, 'StrictSign')
    assert.equal(floodPublish, false)
    assert.ok(Number(D) <= 3 && Number(Dout) < Number(Dlo) && Number(Dout) <= Number(D) / 2)
  })
})
