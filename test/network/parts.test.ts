// Network parts that can be tested without a network: request window, queue, scores, gater, heartbeats,
// gossip cache, topics.
import assert from 'node:assert/strict'
import { peerIdFromString } from '@libp2p/peer-id'
import * as fc from 'fast-check'
import { runId } from '../../src/base/ids.js'
import { Gater } from '../../src/network/admission/connection-gater.js'
import { RequestWindow, WINDOW_BYTES } from '../../src/network/bulk/request-window.js'
import { Liveness } from '../../src/network/direct/liveness.js'
import { Queue } from '../../src/network/flow/queue.js'
import { SmallMessageCache } from '../../src/network/gossip/cache.js'
import { isTopicOf, topicName } from '../../src/network/gossip/topics.js'
import { BAN_THRESHOLD, Scores } from '../../src/network/scores.js'
import { HIGH, LOW } from './ordered-ids.js'
import { OTHER_RUN, RUN } from './peers.js'

describe('A request window', () => {
  it('never exceeds its size by more than a chunk, and always has room when nothing is pending', async () => {
    const chunk = 256 * 1024
    const frames = fc.array(
      fc.record({ bytes: fc.integer({ min: 1, max: chunk }), ms: fc.integer({ min: 0, max: 300 }) }),
    )
    await fc.assert(
      fc.property(frames, (arrivals) => {
        let nowMs = 0
        const window = new RequestWindow(() => nowMs)
        for (const { bytes, ms } of arrivals) {
          while (window.hasRoom) window.asked(chunk)
          assert(window.outstanding >= chunk && window.outstanding < WINDOW_BYTES.most + chunk)
          nowMs += ms
          window.received(bytes)
          assert(window.timeoutMs >= 10_000 && window.timeoutMs <= 60_000)
        }
        window.withdrawn(window.outstanding)
        assert(window.hasRoom)
      }),
    )
  })

  it('shrinks to 400 ms of a slow link and grows with a fast one', () => {
    const settled = (bytesPerSecond: number) => {
      let nowMs = 0
      const window = new RequestWindow(() => nowMs)
      window.asked(2 ** 30)
      for (let i = 0; i < 400; i++) {
        nowMs += (65536 / bytesPerSecond) * 1000
        window.received(65536)
      }
      return window.size
    }
    assert(settled(1.25e6) <= 525_000)
    assert(settled(500e6) > 6e6)
  })

  it('reports a falling rate for a donor that has gone silent', () => {
    let nowMs = 0
    const window = new RequestWindow(() => nowMs)
    window.asked(2e6)
    nowMs += 100
    window.received(1e6)
    assert.equal(window.rate(1e5), 1e7)
    nowMs += 1000
    assert.equal(window.rate(1e5), 1e5)
  })
})

describe('A queue', () => {
  it('keeps the remaining items in order for the next reader', async () => {
    const queue = new Queue<number>(3)
    assert.deepEqual(
      [1, 2, 3, 4].map((item) => queue.push(item)),
      [true, true, true, false],
    )
    let live = true
    const read: number[] = []
    for await (const item of queue.while(() => live)) {
      read.push(item)
      live = read.length < 2
    }
    queue.end()
    assert.equal(queue.push(5), false)
    assert.equal(queue.finished, false)
    for await (const item of queue.while(() => true)) read.push(item)
    assert.deepEqual(read, [1, 2, 3])
    assert(queue.finished)
  })

  it('releases a waiting reader that is woken after it has gone stale', async () => {
    const queue = new Queue<number>(3)
    let live = true
    const read = queue.while(() => live).next()
    live = false
    queue.wake()
    assert.equal((await read).done, true)
  })
})

describe('A score', () => {
  it('grows with every offence, decays over time, and bans repeat offenders', () => {
    let nowMs = 0
    const scores = new Scores(() => nowMs)
    for (let i = 1; i < BAN_THRESHOLD; i++) assert.equal(scores.penalize(LOW), false)
    assert.equal(scores.penalize(LOW), true)
    assert.equal(scores.of(HIGH), 0)
    nowMs = 60_000
    assert.equal(scores.of(LOW), 5)
    nowMs = 20 * 60_000
    assert.equal(scores.of(LOW), 0)
  })
})

describe('The connection gater', () => {
  it('does not dial a peer of another run until it joins this one', () => {
    const gater = new Gater(() => 0)
    gater.setForeign(LOW, 'another run')
    assert(!gater.mayDial(LOW))
    const { denyInboundEncryptedConnection } = gater.connectionGater
    assert.equal(denyInboundEncryptedConnection?.(peerIdFromString(LOW), null as never), false)
    gater.setOurs(LOW)
    assert(gater.mayDial(LOW))
  })

  it('blocks a banned peer in both directions for five minutes', () => {
    let nowMs = 0
    const gater = new Gater(() => nowMs)
    gater.ban(LOW)
    assert(!gater.mayDial(LOW))
    const id = peerIdFromString(LOW)
    assert.equal(gater.connectionGater.denyInboundEncryptedConnection?.(id, null as never), true)
    assert.equal(gater.connectionGater.denyDialPeer?.(id), true)
    nowMs = 5 * 60_000
    assert(gater.mayDial(LOW))
  })
})

describe('Heartbeats', () => {
  function watched() {
    const seen: string[] = []
    const state = { nowMs: 0, gossips: true }
    const liveness = new Liveness(
      {
        peers: () => [LOW],
        sendHeartbeat: () => seen.push('beat'),
        gossips: () => state.gossips,
        drop: (_peer, reason) => seen.push(reason),
      },
      () => state.nowMs,
    )
    return { seen, state, liveness }
  }

  it('are sent, and a peer that sends none for 20 s is dropped', () => {
    const { seen, state, liveness } = watched()
    liveness.heardFrom(LOW)
    for (state.nowMs = 5000; state.nowMs <= 25_000; state.nowMs += 5000) liveness.tick()
    assert.deepEqual(seen, ['beat', 'beat', 'beat', 'beat', 'nothing received for 20 s'])
  })

  it('keep a peer connected that sends anything', () => {
    const { seen, state, liveness } = watched()
    for (state.nowMs = 0; state.nowMs < 100_000; state.nowMs += 5000) {
      liveness.heardFrom(LOW)
      liveness.tick()
    }
    assert.deepEqual(new Set(seen), new Set(['beat']))
  })

  it('check for a gossip stream, which may be missing once while it is being opened', () => {
    const { seen, state, liveness } = watched()
    state.gossips = false
    liveness.tick()
    state.gossips = true
    liveness.tick()
    state.gossips = false
    liveness.tick()
    liveness.tick()
    assert.deepEqual(seen.slice(0, 3), ['beat', 'beat', 'beat'])
    assert.match(seen[3], /gossip stream is gone/)
  })
})

describe('The gossip cache', () => {
  const id = (name: string) => ({ msgId: new TextEncoder().encode(name), msgIdStr: name })
  const topics = new Set(['ledger'])

  it('keeps small messages for some heartbeats, announces the recent ones, and never keeps chunks', () => {
    const cache = new SmallMessageCache(2, 3)
    cache.put(id('chunk'), { topic: 'ledger', data: new Uint8Array(300_000) })
    cache.put(id('entry'), { topic: 'ledger', data: new Uint8Array(300) })
    cache.put(id('other'), { topic: 'elsewhere', data: new Uint8Array(3) })
    assert.deepEqual(cache.getGossipIDs(topics), new Map([['ledger', [id('entry').msgId]]]))
    assert.equal(cache.getWithIWantCount('chunk', 'p'), null)
    assert.equal(cache.getWithIWantCount('entry', 'p')?.count, 1)
    assert.equal(cache.getWithIWantCount('entry', 'p')?.count, 2)
    cache.shift()
    cache.shift()
    assert.equal(cache.getGossipIDs(topics).size, 0)
    assert.equal(cache.getWithIWantCount('entry', 'q')?.count, 1)
    cache.shift()
    assert.equal(cache.size, 0)
  })
})

describe('Topics', () => {
  it('are allowed if they belong to the run, or to any run while none is known', () => {
    const ledger = topicName(RUN, { kind: 'ledger' })
    assert.equal(ledger, `skein/${RUN}/ledger`)
    assert.equal(topicName(RUN, { kind: 'gradients', cluster: 'east' }), `skein/${RUN}/gradients/east`)
    assert(isTopicOf(RUN, ledger))
    assert(isTopicOf(null, ledger))
    assert(!isTopicOf(OTHER_RUN, ledger))
    assert(!isTopicOf(runId('c'.repeat(64)), ledger))
    assert(!isTopicOf(null, 'weather'))
    assert(!isTopicOf(RUN, `skein/${RUN}/everything`))
  })
})
