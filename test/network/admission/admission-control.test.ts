// Tests admission control by itself: its timeout, and which streams it blocks.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { Connection } from '@libp2p/interface'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import { AdmissionControl } from '../../../src/network/admission/admission-control.js'
import { Gater } from '../../../src/network/admission/connection-gater.js'
import type { AdmissionPolicy } from '../../../src/protocol/ports/admission.js'

const stranger = peerId('12D3KooWGRUyYqJuKZbGYnVAGNvKYcWv6ATVK8fmCm3V4mT1mWcL')

function controlWith(relay: PeerId | null = null) {
  const hungUp: PeerId[] = []
  const admissionControl = new AdmissionControl({
    policy: { isIn: true, explain: () => '' } as unknown as AdmissionPolicy,
    gater: new Gater(() => 0),
    meter: {} as never,
    self: peerId('me'),
    isRelay: (peer) => peer === relay,
    connectionTo: () => undefined,
    hangUp: (peer) => hungUp.push(peer),
    admitted: () => assert.fail('a peer was admitted'),
    revoked: () => {},
    refused: () => {},
    malformed: () => {},
  })
  return { admissionControl, hungUp }
}

describe('Admission control', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setTimeout'] }))
  afterEach(() => mock.timers.reset())

  it('disconnects a peer that stays silent for several seconds, and blocks all of its streams', async () => {
    const { admissionControl, hungUp } = controlWith()
    admissionControl.connected(stranger)
    const streams = Array.from({ length: 40 }, () => admissionControl.waitForAdmission(stranger))
    // The rest exceed the limit and are rejected at once.
    assert.deepEqual(await Promise.all(streams.slice(16)), new Array(24).fill(false))
    mock.timers.tick(7_999)
    assert.deepEqual(hungUp, [])
    mock.timers.tick(1)
    assert.deepEqual(hungUp, [stranger])
    assert.deepEqual(await Promise.all(streams), new Array(40).fill(false))
    assert(!admissionControl.isAdmitted(stranger))
  })

  it('does not wait for a peer that connects while this one is closing', () => {
    const { admissionControl, hungUp } = controlWith()
    admissionControl.close()
    admissionControl.connected(stranger)
    mock.timers.runAll()
    assert.deepEqual(hungUp, [])
  })

  it('does not queue streams of a peer that is not connected', async () => {
    assert.equal(await controlWith().admissionControl.waitForAdmission(stranger), false)
  })

  it('asks connected peers for admission after entering its run, and keeps relays that do not support it', async () => {
    for (const [relay, expected] of [
      [null, [stranger]],
      [stranger, []],
    ] as const) {
      const unsupported = Object.assign(new Error(), { name: 'UnsupportedProtocolError' })
      const newStream = mock.fn(() => Promise.reject(unsupported))
      const connection = { remotePeer: { toString: () => stranger }, newStream } as unknown as Connection
      const { admissionControl, hungUp } = controlWith(relay)
      admissionControl.entered([connection])
      assert.equal(newStream.mock.callCount(), 1)
      await new Promise(setImmediate)
      assert.deepEqual(hungUp, expected)
    }
  })
})

describe('A refused peer', () => {
  it('has to wait twice as long after every refusal, up to five minutes', () => {
    let nowMs = 0
    const gater = new Gater(() => nowMs)
    const waits = Array.from({ length: 8 }, () => {
      const from = nowMs
      gater.refuse(stranger)
      while (gater.isBanned(stranger)) nowMs += 1_000
      return (nowMs - from) / 1_000
    })
    assert.deepEqual(waits, [5, 10, 20, 40, 80, 160, 300, 300])
    gater.setOurs(stranger)
    gater.refuse(stranger)
    nowMs += 5_000
    assert(!gater.isBanned(stranger))
  })
})
