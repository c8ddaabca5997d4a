// How `skein doctor` grades what it finds: results, figures and remedies.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type Check, firstReason, wouldWork } from '../../src/cli/output/doctor-check.js'
import { checksOf } from '../../src/cli/output/doctor-checks.js'
import type { Fact } from '../../src/peer/doctor/facts.js'
import type { AddressProbe, ObservedAddresses } from '../../src/protocol/ports/probe.js'

const only = (fact: Fact): Check => {
  const checks = checksOf(fact)
  assert.equal(checks.length, 1)
  return checks[0]
}
const told = (fact: Fact): string => `${only(fact).ok} ${only(fact).what}`

const call = (changes: Partial<AddressProbe>): AddressProbe => ({
  address: '/ip4/45.0.0.1/tcp/1',
  peer: null,
  kind: 'direct',
  reason: 'refused',
  portAnswers: false,
  ms: 7,
  ...changes,
})
const peer = '12D3KooWATcTB9VkZi8x498PiRVc5QruTwWCYxSwgywqBgNaguj7' as AddressProbe['peer']
const grades = (calls: readonly AddressProbe[], withKey = false) =>
  checksOf({ about: 'calls', calls, withKey, home: null }).map(({ name, ok }) => `${name} ${ok}`)

describe('The verdicts of skein doctor', () => {
  it('fail if any check fails, and name the first one as the reason', () => {
    const checks = (['pass', 'warn', 'fail', 'fail', 'skip'] as const).map((ok, i) => {
      return { name: `n${i}`, ok, what: `w${i}`, remedy: null }
    })
    assert.equal(firstReason(checks), 'n2: w2')
    assert.equal(wouldWork(checks), false)
    assert.equal(wouldWork(checks.filter(({ ok }) => ok !== 'fail')), true)
    assert.equal(firstReason(checks.filter(({ ok }) => ok !== 'fail')), null)
  })

  it('count a dead address as a warning if another one answers, and otherwise as a failure', () => {
    assert.deepEqual(grades([call({}), call({ peer })]), ['address warn', 'address pass', 'key pass'])
    assert.deepEqual(grades([call({})]), ['address fail', 'key skip'])
    assert.deepEqual(grades([call({ portAnswers: true })]), ['address fail', 'key fail'])
    assert.deepEqual(grades([call({ portAnswers: true })], true), ['address fail', 'key fail'])
  })

  it('call silence silence, and blame no version for a request that timed out', () => {
    const [{ what }] = checksOf({
      about: 'calls',
      calls: [call({ isSilent: true })],
      withKey: false,
      home: null,
    })
    assert.match(what, /its port is silent/)
    const answer = { kind: 'silent', reason: 'The operation was aborted due to timeout', by: peer! } as const
    assert.match(
      only({ about: 'admission', answer, hasTicket: true }).remedy!,
      /large packets.*at least 1200/,
    )
  })

  it('begin with the cause if nobody answers because all addresses belong to another home network', () => {
    const home = { what: 'they are of another home', remedy: 'ask for others' }
    const checks = checksOf({ about: 'calls', calls: [call({})], withKey: false, home })
    assert.equal(firstReason(checks), 'address: they are of another home')
  })

  it('compare versions of Node number by number', () => {
    const node = (version: string) => only({ about: 'node', version, least: '20.19' }).ok
    assert.deepEqual(['20.19.0', '20.19', '22.1.0', '100.0.0'].map(node), ['pass', 'pass', 'pass', 'pass'])
    assert.deepEqual(['20.9.0', '18.20.0', '20.18.9'].map(node), ['fail', 'fail', 'fail'])
  })

  it('distinguish kinds of NAT by the ports that responders saw', () => {
    const nat = (own: readonly string[], ...seen: readonly (readonly [string, number] | null)[]) => {
      const sightings: ObservedAddresses = {
        localPort: 5000,
        own,
        sightings: seen.map((one, i) => ({
          responder: `r${i}:1`,
          seen: one === null ? null : { address: one[0], port: one[1] },
        })),
      }
      return told({ about: 'nat', sightings, seenAs: null })
    }
    const inside = ['192.168.1.7']
    assert.match(nat(['45.0.0.9'], ['45.0.0.9', 5000]), /^pass no address translation/)
    assert.match(
      nat(inside, ['45.0.0.9', 5000]),
      /^pass a NAT that keeps ports: local port 5000 .*45.0.0.9:5000/,
    )
    assert.match(
      nat(inside, ['45.0.0.9', 6000], ['45.0.0.9', 6000]),
      /^pass a NAT that uses the same port for everyone/,
    )
    assert.match(nat(inside, ['45.0.0.9', 6000], ['45.0.0.9', 6001]), /^warn a symmetric NAT/)
    assert.match(nat(inside, ['45.0.0.9', 6000], null), /^warn a NAT that changes ports/)
    assert.match(nat(inside, null, null), /^warn no answer from r0:1, r1:1/)
  })

  it('subtract the round trip from the transfer time, and only give a lower bound if little is left', () => {
    const speed = (roundTripMs: number, bytes: number, ms: number) =>
      told({ about: 'speed', echo: { roundTripMs, bytes, ms } })
    assert.match(speed(100, 1_000_000, 1_100), /^pass round trip 100 ms; 1.00 MB\/s \(1.00 MB echoed/)
    assert.match(speed(100, 1_000_000, 125), /; at least 8.00 MB\/s/)
    assert.match(speed(100, 40_000, 2_100), /^warn .*; 20.0 kB\/s/)
  })

  it('warn if clocks differ by more than the tolerance, whichever is ahead', () => {
    const clocks = (aheadMs: number) => told({ about: 'clocks', aheadMs, roundTripMs: 20 })
    assert.match(clocks(400), /^pass .* 0.40 s ahead, give or take 10 ms/)
    assert.match(clocks(400_000), /^warn .* 400 s ahead/)
    assert.match(clocks(-400_000), /^warn .* 400 s behind/)
  })

  it('compare the memory and disk space needed with what is available', async () => {
    const plan = {
      parameters: 1,
      optimizer: 1,
      gradient: 1,
      activations: 1,
      runtime: 1,
      rows: 8,
      microBatch: 8,
    }
    const memory = (total: number, available: number | null) =>
      only({ about: 'memory', plan: { ...plan, total, available } }).ok
    assert.deepEqual([memory(5, 5), memory(6, 5), memory(6, null)], ['pass', 'fail', 'pass'])
    assert.match(
      only({ about: 'memory', plan: { ...plan, total: 5, available: 5 } }).what,
      /planned: parameters 1 B, optimizer 1 B/,
    )
    await fc.assert(
      fc.property(fc.nat(1e12), fc.nat(1e12), (freeBytes, neededBytes) => {
        const { ok } = only({ about: 'disk', folder: 'f', space: { freeBytes, neededBytes, keeps: '' } })
        assert.equal(ok, neededBytes <= freeBytes ? 'pass' : 'fail')
      }),
    )
  })

  it('have a remedy for every warning and failure, and for nothing else', () => {
    const engine = { name: 'onnx-cpu', reason: 'r', threads: 1, parameters: 1, warnings: [] }
    const facts: readonly Fact[] = [
      { about: 'webrtc', reason: 'x' },
      { about: 'webrtc', reason: null },
      { about: 'listen', address: 'a', reason: 'x' },
      { about: 'mdns', heard: { reason: 'x' }, staysHere: true },
      { about: 'mdns', heard: { ms: 1 }, staysHere: true },
      { about: 'upnp', found: { reason: 'x' }, isPrivate: false },
      { about: 'upnp', found: { router: 'r', outside: '10.0.0.1' }, isPrivate: true },
      { about: 'upnp', found: { router: 'r', outside: '45.0.0.1' }, isPrivate: false },
      { about: 'clock', nowMs: 0 },
      { about: 'relay', call: call({}), hasPlace: false },
      { about: 'relay', call: call({ peer }), hasPlace: false },
      { about: 'relay', call: call({ peer }), hasPlace: true },
      { about: 'called-back', by: 'relay', calledBack: { at: null, reason: 'x' } },
      { about: 'called-back', by: 'member', calledBack: { at: 'a', reason: '' } },
      { about: 'path', kind: 'relayed', address: 'a', stays: 'x' },
      { about: 'path', kind: 'punched', address: 'a', stays: null },
      { about: 'version', own: 2, theirs: null },
      { about: 'admission', answer: { kind: 'silent', by: 'p', reason: 'x' }, hasTicket: true },
      { about: 'admission', answer: { kind: 'refused', by: 'p', reason: 'x', later: true }, hasTicket: true },
      { about: 'step', stepsPerSecond: { what: 'w', remedy: 'r' }, batch: 1 },
      { about: 'step', stepsPerSecond: 3, batch: 1 },
      { about: 'skipped', names: ['a', 'b'], why: 'x' },
      { about: 'engine', engine: { ...engine, idleGpu: { engine: 'onnx-cuda', why: 'w', remedy: 'r' } } },
      { about: 'engine', engine },
    ]
    for (const { ok, remedy } of facts.flatMap(checksOf))
      assert.equal(remedy !== null, ok === 'warn' || ok === 'fail')
  })
})
