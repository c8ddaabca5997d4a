// The assignment of a streamed dataset's shards, and the cursors that the ledger keeps for them.
import assert from 'node:assert/strict'
import { assignmentId, hash, type PeerId } from '../../../src/base/ids.js'
import { shardToStream, streamOrder } from '../../../src/protocol/core/leading/scheduling/streams.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import type { Entry, EntryBody } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger, nextInterval, openAssignmentsOf } from '../../../src/protocol/core/ledger/ledger.js'
import { ledgerFromJson, ledgerToJson } from '../../../src/protocol/core/ledger/stored.js'
import type { Bookmark } from '../../../src/protocol/inner/token-stream.js'

const [anser, branta, cygnus] = ['anser', 'branta', 'cygnus'] as PeerId[]
const payload = hash('a'.repeat(64))
const bookmarkAt = (position: number, epochSteps?: number): Bookmark => ({
  cursor: { block: position, places: [position] },
  position,
  epochSteps,
})

class Ledger {
  state

  constructor(sizes: readonly number[]) {
    this.state = emptyLedger(sizes, anser)
    for (const peer of [anser, branta, cygnus]) this.admit(peer)
  }

  add(body: EntryBody): void {
    this.state = applyEntry(this.state, { ...body, index: this.state.index + 1, term: 1 } as Entry)
  }

  admit(peer: PeerId): void {
    this.add({
      kind: 'admit',
      peer,
      name: peer,
      cluster: 'one',
      replica: true,
      role: 'replica',
      addresses: [],
      speed: 2,
      through: null,
    } as EntryBody)
  }

  /** Assigns ten steps. */
  assign(worker: PeerId) {
    const shard = shardToStream(this.state, worker, 10)
    const data = { worker, shard, ...nextInterval(this.state.shards[shard], 10) }
    const stream = streamOrder(this.state, data, Number.POSITIVE_INFINITY)
    const assignment = {
      ...data,
      stream,
      id: assignmentId(this.state.index + 1),
      after: null,
      base: 0,
      baseDigest: payload,
      deadlineMs: 1,
    }
    this.add({ kind: 'assign', assignment, speed: 2, fastest: 2, window: 1 })
    return assignment
  }

  apply(worker: PeerId, more: object = {}): void {
    const [{ id: assignment, steps }] = openAssignmentsOf(this.state, worker)
    const version = this.state.version + 1
    this.add({
      kind: 'apply',
      assignment,
      worker,
      steps,
      speed: 2,
      loss: 1,
      payload,
      codec: 'fp32',
      version,
      staleness: 0,
      weight: 1,
      ...more,
    })
  }

  /** Returns the round's shard and position. */
  train(worker: PeerId, bookmark?: Bookmark): [number, number] {
    const { shard, position } = this.assign(worker)
    this.apply(worker, { bookmark })
    return [shard, position]
  }
}

describe('The shards of a streamed dataset', () => {
  it('stay with their workers, also when one returns', () => {
    const ledger = new Ledger([9, 9, 9, 9])
    assert.deepEqual(
      [anser, branta, anser].map((worker) => ledger.train(worker)),
      [
        [0, 0],
        [1, 0],
        [0, 10],
      ],
    )
    ledger.add({ kind: 'evict', peer: anser, left: false, reason: 'silent' } as EntryBody)
    assert.deepEqual(ledger.train(cygnus), [2, 0])
    ledger.admit(anser)
    assert.deepEqual(ledger.train(anser), [0, 20])
  })

  it('are all read before one is repeated, even if workers have to share the last', () => {
    const ledger = new Ledger([9, 9, 9])
    const rounds = [anser, branta, anser, anser, anser, anser, anser].map((worker) =>
      ledger.train(worker, bookmarkAt(0, 20)),
    )
    assert.deepEqual(rounds, [
      [0, 0],
      [1, 0],
      [0, 10],
      [2, 0],
      [2, 10],
      [1, 10],
      [1, 20],
    ])
  })

  it('have a cursor that never passes a round that may yet fail, and that survives a snapshot', () => {
    const ledger = new Ledger([9])
    const first = ledger.assign(anser)
    ledger.train(branta, bookmarkAt(20))
    assert.equal(ledger.state.shards[0].cursor, undefined)
    ledger.add({ kind: 'expire', assignment: first.id, worker: anser, reason: 'late' })
    ledger.train(branta, bookmarkAt(10))
    ledger.state = ledgerFromJson(ledgerToJson(ledger.state))
    const { position, stream } = ledger.assign(cygnus)
    assert.deepEqual([position, stream.cursor], [20, bookmarkAt(10).cursor])
  })

  it('are read ahead for ten minutes, or for half of what is left of the run', () => {
    const { state } = new Ledger([9])
    const round = { worker: anser, shard: 0, position: 100, steps: 10 }
    assert.deepEqual(
      [Number.POSITIVE_INFINITY, 30_000, 0].map((ms) => streamOrder(state, round, ms).readAheadTo),
      [1_300, 130, 110],
    )
  })

  it('follow Eq. 3 as if all were read equally', () => {
    const ledger = new Ledger([9, 9, 9, 9])
    for (let round = 0; round < 8; round++) ledger.train(anser)
    const { position, stream } = ledger.assign(anser)
    assert.deepEqual([position, stream.scheduled], [80, 20])
  })

  it('do not repeat what a worker has read without a leader', () => {
    const ledger = new Ledger([9, 9])
    ledger.train(anser)
    ledger.train(branta)
    ledger.assign(anser)
    ledger.apply(anser, {
      apart: { since: 1, ran: 20, steps: 35, stints: [{ peer: branta, since: 1, steps: 35 }] },
    })
    assert.deepEqual(
      [ledger.train(anser), ledger.train(branta)],
      [
        [0, 20],
        [1, 45],
      ],
    )
  })
})
