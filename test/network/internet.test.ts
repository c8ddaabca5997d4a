// The parts of `--internet` that need no DHT. e2e/internet has whole runs.

import assert from 'node:assert/strict'
import { multiaddr } from '@multiformats/multiaddr'
import DHT from 'hyperdht'
import { diagnosed } from '../../src/network/errors.js'
import { callerAddress, keyAddress, keyIn } from '../../src/network/internet/address.js'
import { causeOfFailures, causes, failedFor } from '../../src/network/internet/causes.js'
import { bootstrapNodes } from '../../src/network/internet/dht-node.js'
import { dialOrder, pathKind, reachabilityOf } from '../../src/network/reach/paths.js'
import { ticketAddresses } from '../../src/network/reach/ticket-addresses.js'
import { resolveOptions } from '../../src/peer/options/resolve.js'
import { dhtIn } from '../../src/protocol/ports/paths.js'
import { MAX_ADDRESS_CHARS } from '../../src/protocol/wire/fields.js'

const peer = '/p2p/12D3KooWBQbxa6aExGee3iTAj8KmBNB2S5Y3hKuRSSCN859R6qk2'
const key = Buffer.alloc(32, 251)
const byKey = keyAddress(key, []) + peer

describe('An address by key', () => {
  it('names its DHT, and survives being sent as bytes', () => {
    const nodes = ['dht.example.org:49737', '203.0.113.5:1']
    const address = multiaddr(multiaddr(keyAddress(key, nodes) + peer).bytes)
    assert.equal(keyIn(address), key.toString('base64url'))
    assert.deepEqual(dhtIn([`/ip4/10.0.0.1/tcp/1${peer}`, String(address)]), nodes)
    assert.deepEqual(dhtIn([byKey]), [])
    assert.equal(dhtIn([`/ip4/10.0.0.1/tcp/1${peer}`]), null)
  })

  it('is on the public DHT only if it names no other', () => {
    assert.equal(bootstrapNodes([]), DHT.BOOTSTRAP)
    assert.deepEqual(bootstrapNodes(['127.0.0.1:9']), ['127.0.0.1:9'])
  })

  it('leads to a punched path from any network, unless it only leads to a relay', () => {
    const paths = [byKey, callerAddress('203.0.113.5', 1), `${byKey}/p2p-circuit${peer}`]
    assert.deepEqual(
      paths.map((address) => pathKind(multiaddr(address))),
      ['punched', 'punched', 'relayed'],
    )
    assert.equal(reachabilityOf([byKey]), 'public')
  })

  it('is in every ticket, and is dialed after public addresses but before other private ones', () => {
    const others = Array.from({ length: 20 }, (_, i) => `/ip4/10.${200 + i}.0.1/tcp/1${peer}`)
    assert.ok(ticketAddresses([...others, byKey]).includes(byKey))
    const open = `/ip4/45.0.0.1/tcp/1${peer}`
    assert.deepEqual(
      dialOrder([others[0], byKey, open], null).map(({ address }) => address),
      [open, byKey, others[0]],
    )
  })

  it('has a cause of failure once all have, and a machine that is online matters most', () => {
    const other = keyAddress(Buffer.alloc(32), []) + peer
    const failures = new Map([
      [byKey, diagnosed(new Error('cannot reach it', { cause: failedFor(causes.offline) }))],
    ])
    assert.equal(causeOfFailures([byKey, '/ip4/10.0.0.1/tcp/1'], failures), causes.offline)
    assert.equal(causeOfFailures([byKey, other], failures), null)
    assert.equal(
      causeOfFailures([byKey, other], failures.set(other, diagnosed(failedFor(causes.twoRandomizing)))),
      causes.twoRandomizing,
    )
  })
})

describe('--internet', () => {
  const own = { listen: ['/ip4/127.0.0.1/tcp/0'] }

  it('listens for neighbours too, unless --listen says otherwise', () => {
    assert.deepEqual(resolveOptions({ internet: true }, own).listen, ['/ip4/0.0.0.0/tcp/0'])
    assert.deepEqual(resolveOptions({ internet: true, ...own }, own).listen, own.listen)
  })

  it('takes only bootstrap nodes that fit into an address', () => {
    const resolved = (node: string) => resolveOptions({ internetBootstrap: [node] }, own).internetBootstrap
    for (const node of ['dht.example.org', 'a:0', 'a:70000', 'a/b:1', '[::1]:1', 'a:1,b:1'])
      assert.throws(() => resolved(node), /Expected a name or an IPv4 address/, node)
    assert.ok((keyAddress(key, resolved(`${'a'.repeat(138)}:1`)) + peer).length <= MAX_ADDRESS_CHARS)
    assert.throws(() => resolved(`${'a'.repeat(139)}:1`), /room for 140 characters/)
  })
})
