// A replica's decisions: outer steps, snapshots, and what it drops when.

import assert from 'node:assert/strict'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import { minParametersOnDisk } from '../../../src/protocol/outer/memory.js'
import { Driven, digestOf, founder, ledgerOf, other, payloadOf, setupOf } from './driven.js'
import {
  append,
  apply,
  asReplica,
  assign,
  dismiss,
  entries,
  fenced,
  gossiped,
  installed,
  ledger,
  member,
  round,
  start,
  welcome,
} from './joined.js'

describe('A replica', () => {
  const rounds = [assign({ ...round, worker: founder }, start + 1), apply(start + 2, round.id)]
  const failed = {
    type: 'outer-failed',
    version: 1,
    reason: 'no peer has its payload',
    lasting: false,
  } as const

  it('whose outer step keeps failing fetches a snapshot and keeps its ledger', () => {
    const driven = member(true)
    driven.completesAtOnce = false
    gossiped(driven, round.id)
    append(driven, rounds)
    for (let i = 0; i < 9; i++) driven.event(failed).timer('retry-apply')
    assert.equal(driven.replica.healing, null)
    driven.event(failed)
    assert.match(driven.replica.healing ?? '', /this peer cannot compute version 1: no peer has its payload/)
    assert.equal(driven.replica.ledger.index, start + 2)
    driven.clear().timer('rejoin')
    assert.equal(driven.sent(founder, 'join')[0].log, null)
  })

  it('whose next version cannot be computed ends together with the run, which has failed', () => {
    const driven = member(true)
    driven.completesAtOnce = false
    gossiped(driven, round.id)
    append(driven, rounds)
    driven.event({ type: 'outer-failed', version: 1, reason: 'theta would be Infinity', lasting: true })
    assert.ok(driven.refused().some(({ what }) => what === 'version 1'))
    assert.deepEqual(
      driven.timers().filter(([name]) => name === 'retry-apply'),
      [],
    )
    append(driven, [
      { kind: 'finish', reason: 'theta would be Infinity', ok: false, index: start + 3, term: 1 },
    ]).from(founder, dismiss)
    assert.equal(driven.of('end')[0].outcome, 'failed')
  })

  /** Commits versions without completing their outer steps, until the replica wants a snapshot. Returns its reason. */
  function lagging(driven: Driven, first: number): string {
    driven.completesAtOnce = false
    for (let version = 1; version < 400 && driven.replica.healing === null; version++) {
      const index = first + 2 * version - 1
      const id = assignmentId(index)
      gossiped(driven, id)
      append(driven, [assign({ ...round, id, worker: founder }, index), apply(index + 1, id, version)])
    }
    return driven.replica.healing ?? ''
  }

  it('that falls too far behind fetches a snapshot instead of queueing steps forever', () => {
    assert.match(lagging(member(true), start), /it is 256 versions behind/)
  })

  it('queues a whole round of a crowd, which is committed at once', () => {
    const workers = Array.from({ length: 298 }, (_, at) => peerId(`id-worker-${at}`))
    const crowd = ledgerOf([founder, other, ...workers], [founder])
    const driven = new Driven(setupOf(other)).start(founder)
    driven.from(founder, welcome(asReplica)).event({ ...installed, ledger: crowd })
    assert.match(lagging(driven, crowd.index), /it is 300 versions behind/)
  })

  it('ignores the result of an outer step that began before its snapshot was installed', () => {
    const driven = member(true)
    driven.event({ type: 'outer-applied', version: 1, digest: digestOf(99), stateDigest: digestOf(99) })
    assert.equal(driven.replica.applied, 0)
  })

  it('ignores a snapshot that is older than its state, and reports where its log ends', () => {
    const driven = append(member(true), rounds).clear()
    driven.from(founder, welcome(asReplica))
    assert.deepEqual(driven.of('fetch-snapshot'), [])
    assert.equal(driven.replica.applied, 1)
    const { ok, index } = driven.sent(founder, 'appended')[0]
    assert.deepEqual([ok, index], [false, start + 2])
  })

  it('that is demoted drops its requested stop rule with a warning', () => {
    const driven = append(member(true), rounds)
    driven.state = { ...driven.state, requestedStop: { versions: 3 } }
    driven.clear().from(founder, welcome())
    assert.equal(driven.state.requestedStop, null)
    const warnings = driven
      .of('report')
      .map(({ report }) => (report.type === 'warning' ? report.message : ''))
    assert.ok(warnings.some((warning) => warning.includes('did not take effect')))
  })

  it('that was demoted while it was away continues as a worker', () => {
    const driven = append(member(true), rounds)
    entries(
      driven,
      assign({ ...round, id: assignmentId(start + 9), base: 7, baseDigest: digestOf(7) }, start + 9),
    )
    assert.deepEqual(driven.of('fetch-theta'), [], 'it would compute that version itself')
    driven.clear().from(founder, welcome())
    assert.equal(driven.state.replica, null)
    assert.deepEqual(
      driven.of('fetch-theta').map(({ version }) => version),
      [7],
    )
  })

  it('that is demoted while it fetches its snapshot continues as a worker', () => {
    const driven = new Driven(setupOf(other)).start(founder)
    driven.from(founder, welcome(asReplica)).from(founder, welcome()).event(installed)
    assert.equal(driven.state.replica, null)
    entries(driven, assign({ ...round, base: 7, baseDigest: digestOf(7) }, start + 1))
    assert.equal(driven.of('fetch-theta').length, 1)
  })

  it('keeps log entries after a snapshot, as a majority may depend on them', () => {
    const driven = append(member(true), rounds)
    driven.from(founder, { type: 'heal', ...fenced, version: 1, stateDigest: digestOf(9) })
    driven.timer('rejoin').from(founder, welcome(asReplica))
    driven.clear().event(installed)
    assert.equal(driven.replica.log.length, 2)
    assert.deepEqual(driven.of('compact'), [])
    assert.equal(driven.replica.applied, 1, 'and takes its outer step again')
  })

  it('drops a log that ends before its snapshot, in order with its pending writes', () => {
    const driven = append(member(true), rounds)
    driven.from(founder, welcome({ replica: true, snapshot: { version: 8, stateDigest: digestOf(8) } }))
    const later = { ...ledger, index: start + 40, version: 8 }
    driven.clear().event({ ...installed, ledger: later, digest: digestOf(8), stateDigest: digestOf(8) })
    const base = { index: start + 40, term: 1 }
    assert.deepEqual(driven.of('compact'), [{ type: 'compact', base }])
    assert.deepEqual([driven.replica.base, driven.replica.log], [base, []])
    const { ok, index } = driven.sent(founder, 'appended')[0]
    assert.deepEqual([ok, index], [false, start + 40])
  })

  it('fetches no second snapshot for an offer that was on its way while it installed the first', () => {
    const offer = { replica: true, snapshot: { version: 1, stateDigest: digestOf(1) } }
    const near = member(true).from(founder, welcome({ ...offer, logBase: start }))
    assert.deepEqual(near.of('fetch-snapshot'), [])
    assert.equal(near.sent(founder, 'appended').at(-1)?.index, start)
    const far = member(true).from(founder, welcome({ ...offer, logBase: start + 1 }))
    assert.equal(far.of('fetch-snapshot')[0].version, 1)
  })

  it('saves a snapshot with every checkpoint, and then compacts its log up to the previous snapshot', () => {
    const driven = new Driven(setupOf(other, { checkpoints: { everyVersions: 1 } })).start(founder)
    driven.from(founder, welcome(asReplica)).event(installed).clear()
    append(driven, rounds)
    assert.deepEqual(
      driven.of('save-snapshot').map(({ version }) => version),
      [1],
    )
    driven.event({ type: 'snapshot-saved', index: start + 2, term: 1 })
    assert.deepEqual(
      [driven.of('compact'), driven.replica.log.length],
      [[], 2],
      'the first one does not cover anything yet',
    )
    const id = assignmentId(start + 3)
    append(driven, [assign({ ...round, id, worker: founder }, start + 3), apply(start + 4, id, 2)])
    driven.clear().event({ type: 'snapshot-saved', index: start + 4, term: 1 })
    assert.deepEqual(driven.of('compact'), [{ type: 'compact', base: { index: start + 2, term: 1 } }])
    assert.deepEqual(driven.of('drop-payloads'), [{ type: 'drop-payloads', payloads: [payloadOf(round.id)] }])
    assert.equal(driven.replica.log.length, 2)
  })

  function snapshotsOfLargeState(codec: string, versions: number): number[] {
    const run = { checkpoints: { everyVersions: 1 }, outer: { method: 'delayed-nesterov' } }
    const setup = setupOf(other, { ...run, compression: { codec, density: 0.01 } })
    const driven = new Driven({ ...setup, parameters: minParametersOnDisk }).start(founder)
    driven.from(founder, welcome(asReplica)).event(installed).clear()
    for (let version = 1; version <= versions; version++) {
      const [at, id] = [start + 2 * version - 1, assignmentId(start + 2 * version - 1)]
      const applied = Object.assign(apply(at + 1, id, version), { codec })
      append(driven, [assign({ ...round, id, worker: founder }, at), applied])
    }
    return driven.of('save-snapshot').map(({ version }) => version)
  }

  // Theta and two slots take 12 bytes for each parameter.
  it('saves a large state only once the contributions since its last snapshot take half as many bytes', () =>
    assert.deepEqual(snapshotsOfLargeState('bf16', 7), [3, 6]))

  it('saves a large state after 48 contributions, however small they are', () =>
    assert.deepEqual(snapshotsOfLargeState('topk', 50), [48]))
})
