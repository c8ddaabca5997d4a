// What a replica does for its core: nothing is reported before it is durable, or after it has been replaced.

import assert from 'node:assert/strict'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { type Hash, hash } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { Contributions } from '../../../src/peer/runtime/contributions.js'
import { ReplicaDuties } from '../../../src/peer/runtime/replica-duties.js'
import { OuterStates } from '../../../src/peer/state/outer-states.js'
import { SnapshotFiles } from '../../../src/peer/state/snapshot-files.js'
import { decodeSnapshot, loadSnapshot } from '../../../src/peer/store/snapshot.js'
import type { ApplyEntry, Entry } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger } from '../../../src/protocol/core/ledger/ledger.js'
import type { Message } from '../../../src/protocol/core/messages.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import { firstSnapshot } from '../../../src/protocol/outer/snapshot.js'
import type { Mesh } from '../../../src/protocol/ports/mesh.js'
import { outerOptions } from '../../protocol/paper/made.js'
import {
  alice,
  bob,
  contributionOf,
  Events,
  exact,
  fakeMesh,
  format,
  MemoryPayloads,
  unexpected,
} from '../fakes.js'
import { folder, removeFolders } from '../folders.js'
import { encodeSnapshot } from '../store/encoded.js'

const theta = Float32Array.of(1, 2)
const made = contributionOf([3, 4])
const first = emptyLedger([100], alice)
const ledgerAt = (version: number) => ({ ...first, version, index: 10 * version, term: 1 })
const entry = { kind: 'finish', reason: 'enough', ok: true, index: 1, term: 1 } as const satisfies Entry
const leave: Message = { type: 'leave', reason: 'enough' }

const applied: ApplyEntry = {
  kind: 'apply',
  codec: 'fp32',
  assignment: made.manifest.assignment,
  worker: alice,
  payload: made.manifest.payload,
  version: 1,
  staleness: 0,
  weight: 1,
  steps: 5,
  speed: 1,
  loss: 1,
}
const stepWith = (payload: Hash) =>
  ({
    type: 'apply-outer',
    entry: { ...applied, payload },
    ledger: ledgerAt(1),
    version: 1,
    donors: [],
  }) as const

/** A log that records calls, and is as slow as a test needs. */
class FakeLog {
  readonly asked: string[] = []
  durable: () => Promise<void> = () => Promise.resolve()
  persist = (_: unknown, entries: readonly unknown[]) => this.#ask(`persist ${entries.length}`)
  compact = ({ index }: { index: number }) => this.#ask(`compact ${index}`)
  reset = async ({ index }: { index: number }, ready: Promise<void>) => {
    await ready
    await this.#ask(`begin anew at ${index}`)
  }
  #ask(what: string): Promise<void> {
    this.asked.push(what)
    return this.durable()
  }
}

const optionsAt = (learningRate: number) => outerOptions({ learningRate, bufferSize: 1 })

/** Keyed by learning rate. Each has a thread, and its state is reset for every test. */
const open = new Map<number, OuterStates>()
function statesAt(learningRate: number): OuterStates {
  const states =
    open.get(learningRate) ?? new OuterStates({ outer: optionsAt(learningRate), compression: exact })
  open.set(learningRate, states)
  return states
}

/** The duties of a replica at version 0 of a run with two parameters. */
async function dutiesOver(methods: Partial<Mesh>, learningRate = 0.5, states = statesAt(learningRate)) {
  const events = new Events()
  const reports: Report[] = []
  const sent: unknown[] = []
  const mesh = fakeMesh({ self: alice, ...methods })
  const timers: (() => void)[] = []
  await states.found(theta, first)
  const log = new FakeLog()
  const path = await folder()
  const duties = new ReplicaDuties({
    mesh,
    log,
    snapshots: new SnapshotFiles(path),
    states,
    world: {
      now: () => 0,
      later: (_, run) => {
        timers.push(run)
        return () => {}
      },
    },
    deltaBase: async () => ({}),
    parameters: theta.length,
    contributions: new Contributions(
      mesh,
      format,
      new MemoryPayloads(),
      events.dispatch,
      unexpected,
      realWorld,
    ),
    send: (to, message) => sent.push([to, message.type]),
    report: (report) => reports.push(report),
    dispatch: events.dispatch,
    isFatal: () => false,
    fail: unexpected,
  })
  return { duties, events, reports, sent, states, log, path, timers }
}

/** The bytes and digest of a state made by another peer. */
function snapshotElsewhere(version: number) {
  const snapshot = firstSnapshot(Float32Array.of(7, 8), ledgerAt(version), { outer: optionsAt(0.5) }, sha256)
  return { bytes: encodeSnapshot(snapshot), stateDigest: snapshot.stateDigest }
}

describe('A replica', () => {
  afterEach(removeFolders)
  after(async () => {
    for (const states of open.values()) await states.close()
  })

  it('retains offered snapshots after a replica has requested one that was already gone', async () => {
    const { duties, states } = await dutiesOver({})
    async function askedTenVersionsLater(offered: number) {
      for (let version = offered + 1; version <= offered + 10; version++) {
        duties.keepOffered(version - 1)
        await states.apply({ ...applied, version }, ledgerAt(version), made.payload)
      }
      return duties.encodedSnapshot(offered)
    }
    assert.equal(await askedTenVersionsLater(0), null)
    const expected = (await states.encoded(10)) ?? assert.fail()
    assert.deepEqual(await askedTenVersionsLater(10), expected)
  })

  it('keeps the offered snapshots of a large model too, and frees them after a while', async () => {
    const large = { path: join(await folder(), 'vectors'), parameters: theta.length }
    const states = new OuterStates({ outer: optionsAt(0.5), compression: exact }, undefined, undefined, large)
    try {
      const { duties, timers, path } = await dutiesOver({}, 0.5, states)
      let expected: Uint8Array | undefined
      for (let version = 1; version <= 20; version++) {
        duties.keepOffered(version - 1)
        await states.apply({ ...applied, version }, ledgerAt(version), made.payload)
        if (version === 5) assert.equal(await duties.encodedSnapshot(0), null)
        if (version > 18)
          await new SnapshotFiles(path).save((await states.snapshot(version)) ?? assert.fail())
        if (version === 8) expected = await states.encoded(8)
      }
      const served = await duties.encodedSnapshot(8)
      assert.ok(served !== null && 'read' in served && expected !== undefined)
      assert.deepEqual(decodeSnapshot(await served.read(0, served.bytes)), decodeSnapshot(expected))
      served.close?.()
      for (const expire of timers) expire()
      assert.equal(await states.snapshot(8), undefined)
    } finally {
      await states.close()
    }
  })

  for (const outcome of ['fails', 'is being installed'])
    it(`reports only the latest snapshot that it asked for, if an earlier one ${outcome}`, async () => {
      const { duties, events } = await dutiesOver({
        fetch: async (name) => {
          if (name.kind === 'snapshot' && name.version === 9) return snapshotElsewhere(9).bytes
          if (outcome !== 'fails') {
            void setImmediate().then(() => ask(9))
            return snapshotElsewhere(5).bytes
          }
          ask(9)
          throw new Error('it stalled')
        },
      })
      function ask(version: number): void {
        const { stateDigest } = snapshotElsewhere(version)
        duties.fetchSnapshot({ type: 'fetch-snapshot', version, stateDigest, least: 0, donors: [bob] })
      }
      ask(5)
      assert.equal((await events.next('snapshot-installed')).ledger.version, 9)
      assert.equal(events.all.length, 1)
    })

  it('sends messages, and reports an entry as persisted, only once they are on disk', async () => {
    const { duties, events, sent, log } = await dutiesOver({})
    let durable = () => {}
    log.durable = () => new Promise((resolve) => (durable = resolve))
    const thenSend = [{ to: bob, message: leave }]
    duties.persist({ type: 'persist', hard: null, entries: [entry], thenSend })
    await setImmediate()
    assert.deepEqual([...sent, ...events.all], [])
    durable()
    await events.next('persisted')
    assert.deepEqual(sent, [[bob, 'leave']])
    assert.deepEqual(events.all, [{ type: 'persisted', index: 1, term: 1 }])
  })

  it('distinguishes a permanently failed outer step from one whose payload may still arrive', async () => {
    const fetch = () => Promise.reject(new Error('no peer has it'))
    const { duties, events } = await dutiesOver({ fetch }, 3e38)
    duties.applyOuter(stepWith(hash('f'.repeat(64))))
    assert.equal((await events.next('outer-failed')).lasting, false)
    const broken = await dutiesOver({ fetch: () => Promise.resolve(made.payload) }, 3e38)
    broken.duties.applyOuter(stepWith(made.manifest.payload))
    const { lasting, reason } = await broken.events.next('outer-failed')
    assert.equal(lasting, true)
    assert.match(reason, /theta would be -Infinity at parameter 0/)
  })

  it('reports a snapshot as saved once it is on disk, with the ledger that belongs to it', async () => {
    const { duties, events, path } = await dutiesOver({})
    duties.saveSnapshot({ type: 'save-snapshot', version: 0, ledger: { ...first, index: 4, term: 2 } })
    assert.deepEqual(await events.next('snapshot-saved'), { type: 'snapshot-saved', index: 4, term: 2 })
    assert.equal((await loadSnapshot(path))?.snapshot.ledger.index, 4)
  })

  it('only warns if it no longer has the version to save', async () => {
    const { duties, events, reports } = await dutiesOver({})
    duties.saveSnapshot({ type: 'save-snapshot', version: 3, ledger: ledgerAt(3) })
    while (reports.length === 0) await setImmediate()
    assert.equal(reports[0].type, 'warning')
    assert.deepEqual(events.all, [])
  })

  it('installs a snapshot from the first donor that has the right one, and saves it before reporting it', async () => {
    const { bytes, stateDigest } = snapshotElsewhere(5)
    const asked: unknown[] = []
    const { duties, events, states, path } = await dutiesOver({
      fetch: async (_, [donor]) => {
        asked.push(donor)
        return donor === alice ? bytes.slice(0, 100) : bytes
      },
    })
    duties.fetchSnapshot({ type: 'fetch-snapshot', version: 5, stateDigest, least: 0, donors: [alice, bob] })
    const { ledger } = await events.next('snapshot-installed')
    assert.deepEqual(asked, [alice, bob])
    assert.equal(ledger.index, 50)
    assert.equal((await loadSnapshot(path))?.snapshot.stateDigest, stateDigest)
    assert.deepEqual(await states.theta(5), Float32Array.of(7, 8))
  })

  it('keeps its state if no donor has a snapshot with the right digest', async () => {
    const { bytes } = snapshotElsewhere(5)
    const { duties, events, path, states } = await dutiesOver({ fetch: () => Promise.resolve(bytes) })
    const stateDigest = hash('0'.repeat(64))
    duties.fetchSnapshot({ type: 'fetch-snapshot', version: 5, stateDigest, least: 0, donors: [bob] })
    assert.match((await events.next('snapshot-failed')).reason, /digest/)
    assert.deepEqual(await readdir(path), [])
    assert.deepEqual(await states.theta(0), theta)
  })

  it('rejects a snapshot that ends before the start of its own log, and keeps its state', async () => {
    const { bytes, stateDigest } = snapshotElsewhere(5)
    const { duties, events, path, states } = await dutiesOver({ fetch: () => Promise.resolve(bytes) })
    duties.fetchSnapshot({ type: 'fetch-snapshot', version: 5, stateDigest, least: 51, donors: [bob] })
    assert.match((await events.next('snapshot-failed')).reason, /ends at entry 50/)
    assert.equal((await states.snapshot(0))?.ledger.version, 0)
    assert.deepEqual(await readdir(path), [])
  })

  it('does not report an outer step that started before a snapshot replaced the state', async () => {
    const { bytes, stateDigest } = snapshotElsewhere(5)
    let give = () => {}
    const { duties, events, states } = await dutiesOver({
      fetch: (name) =>
        name.kind === 'snapshot'
          ? Promise.resolve(bytes)
          : new Promise((resolve) => (give = () => resolve(made.payload))),
    })
    duties.applyOuter(stepWith(made.manifest.payload))
    await setImmediate()
    duties.fetchSnapshot({ type: 'fetch-snapshot', version: 5, stateDigest, least: 0, donors: [bob] })
    await events.next('snapshot-installed')
    give()
    await states.snapshot(5)
    await setImmediate()
    assert.deepEqual(
      events.all.map(({ type }) => type),
      ['snapshot-installed'],
    )
  })

  it('removes snapshots of later versions when one replaces the state', async () => {
    const { bytes, stateDigest } = snapshotElsewhere(5)
    const { duties, events, path, states } = await dutiesOver({ fetch: () => Promise.resolve(bytes) })
    const wrong = await states.snapshot(0)
    assert.ok(wrong !== undefined)
    await new SnapshotFiles(path).save({ ...wrong, ledger: ledgerAt(9) })
    duties.fetchSnapshot({ type: 'fetch-snapshot', version: 5, stateDigest, least: 0, donors: [bob] })
    await events.next('snapshot-installed')
    assert.equal((await loadSnapshot(path))?.snapshot.ledger.version, 5)
  })

  it('removes its snapshots before its log when it is demoted', async () => {
    const { duties, events, log, path } = await dutiesOver({})
    duties.saveSnapshot({ type: 'save-snapshot', version: 0, ledger: first })
    await events.next('snapshot-saved')
    log.durable = async () => assert.deepEqual(await readdir(path), [])
    duties.forgetReplica()
    while (log.asked.length === 0) await setImmediate()
    assert.deepEqual(log.asked, ['begin anew at 0'])
  })

  it('encodes a version once for everyone who asks, and again after the state is replaced', async () => {
    const { duties, states } = await dutiesOver({})
    const once = duties.encodedSnapshot(0)
    assert.equal(duties.encodedSnapshot(0), once)
    assert.ok((await once) !== null)
    assert.equal(await duties.encodedSnapshot(3), null)
    duties.forgetReplica()
    assert.notEqual(duties.encodedSnapshot(0), once)
    await states.snapshot(0)
  })
})
