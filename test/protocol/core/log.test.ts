// Compares a replica's log with a plain list of all entries that it ever had.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { peerId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import {
  compacted,
  configurationOf,
  entriesFrom,
  entryAt,
  isAtLeastAsUpToDate,
  type Log,
  lastPoint,
  termAt,
  withEntries,
} from '../../../src/protocol/core/ledger/log.js'
import { ledgerOf } from './driven.js'

const entry = (index: number, term: number): Entry => ({ kind: 'finish', reason: '', ok: true, index, term })
const nothing: Log = { base: { index: 0, term: 0 }, log: [] }

/** Changes to a log: entries that replace everything from some point on, or dropping the beginning. */
const action = fc.oneof(
  fc.record({ what: fc.constant('put' as const), back: fc.nat(4), count: fc.integer({ min: 0, max: 5 }) }),
  fc.record({ what: fc.constant('compact' as const), to: fc.nat(40) }),
)

interface Model {
  readonly log: Log
  /** The entry with index i is at position i - 1. Dropped entries stay here. */
  readonly all: readonly Entry[]
}

function applyActions(actions: readonly (typeof action extends fc.Arbitrary<infer T> ? T : never)[]): Model {
  let log = nothing
  let all: Entry[] = []
  for (const [i, one] of actions.entries()) {
    const term = i + 1
    if (one.what === 'put') {
      const first = Math.max(log.base.index + 1, all.length + 1 - one.back)
      const added = Array.from({ length: one.count }, (_, j) => entry(first + j, term))
      log = withEntries(log, added)
      if (added.length > 0) all = [...all.slice(0, first - 1), ...added]
    } else {
      const index = Math.min(one.to, all.length)
      log = compacted(log, { index, term: all[index - 1]?.term ?? 0 })
    }
  }
  return { log, all }
}

const model = fc.array(action, { maxLength: 20 }).map(applyActions)

describe('A log', () => {
  it('holds the latest entries after its base, in order and without gaps', async () => {
    await fc.assert(
      fc.property(model, ({ log, all }) => {
        assert.deepEqual(log.log, all.slice(log.base.index))
        for (const [i, { index }] of log.log.entries()) assert.equal(index, log.base.index + i + 1)
      }),
    )
  })

  it('knows the term of its base and of every later entry, and no others', async () => {
    await fc.assert(
      fc.property(model, fc.integer({ min: -1, max: 60 }), ({ log, all }, index) => {
        const known = index >= log.base.index && index <= all.length
        const term = index === 0 ? 0 : all[index - 1]?.term
        assert.equal(termAt(log, index), known ? term : null)
        assert.equal(entryAt(log, index), index > log.base.index ? all[index - 1] : undefined)
      }),
    )
  })

  it('ends at its last entry, or at its base', async () => {
    await fc.assert(
      fc.property(model, ({ log, all }) => {
        assert.deepEqual(lastPoint(log), { index: all.length, term: all.at(-1)?.term ?? 0 })
      }),
    )
  })

  it('returns entries from a given index, up to the number requested', async () => {
    await fc.assert(
      fc.property(model, fc.nat(60), fc.nat(10), ({ log, all }, from, most) => {
        const first = Math.max(from, log.base.index + 1)
        assert.deepEqual(entriesFrom(log, first, most), all.slice(first - 1, first - 1 + most))
        assert.deepEqual(entriesFrom(log, first), all.slice(first - 1))
      }),
    )
  })

  it('does not change if entries are added that it already has', async () => {
    await fc.assert(
      fc.property(model, ({ log }) => {
        assert.deepEqual(withEntries(log, log.log), log)
        assert.equal(withEntries(log, []), log)
      }),
    )
  })

  it('never moves its base back, and is empty after compaction beyond its end', () => {
    const log = withEntries(nothing, [entry(1, 1), entry(2, 1), entry(3, 2)])
    const later = compacted(log, { index: 2, term: 1 })
    assert.equal(compacted(later, { index: 1, term: 1 }), later)
    assert.deepEqual(compacted(log, { index: 7, term: 2 }), { base: { index: 7, term: 2 }, log: [] })
  })
})

describe('A log that is at least as complete as another (section 5.4.1)', () => {
  const point = fc.record({ index: fc.nat(5), term: fc.nat(5) })

  it('ends in a later term, or in the same term at the same or a later index', () => {
    assert.ok(isAtLeastAsUpToDate({ index: 1, term: 3 }, { index: 9, term: 2 }))
    assert.ok(!isAtLeastAsUpToDate({ index: 9, term: 2 }, { index: 1, term: 3 }))
    assert.ok(isAtLeastAsUpToDate({ index: 4, term: 2 }, { index: 4, term: 2 }))
    assert.ok(!isAtLeastAsUpToDate({ index: 3, term: 2 }, { index: 4, term: 2 }))
  })

  it('defines a total order, in which two logs tie only if they end at the same term and index', async () => {
    await fc.assert(
      fc.property(point, point, point, (a, b, c) => {
        const [ab, ba] = [isAtLeastAsUpToDate(a, b), isAtLeastAsUpToDate(b, a)]
        assert.ok(ab || ba)
        if (ab && ba) assert.deepEqual([a.term, a.index], [b.term, b.index])
        if (ab && isAtLeastAsUpToDate(b, c)) assert.ok(isAtLeastAsUpToDate(a, c))
      }),
    )
  })
})

describe('The configuration in force', () => {
  const [a, b] = [peerId('id-a'), peerId('id-b')]
  const ledger = ledgerOf([a])
  const configure = (index: number, voters: readonly (typeof a)[]): Entry => {
    return { kind: 'configure', voters, next: null, epoch: 0, reason: '', index, term: 1 }
  }
  const base = { index: ledger.index, term: 1 }

  it('is that of the newest entry that sets one, committed or not (section 6)', () => {
    const log = [configure(base.index + 1, [b]), entry(base.index + 2, 1), configure(base.index + 3, [a, b])]
    assert.deepEqual(configurationOf({ base, log }, ledger).voters, [a, b])
    assert.deepEqual(configurationOf({ base, log: log.slice(0, 2) }, ledger).voters, [b])
  })

  it('comes from the ledger state if the log has none, or only older ones', () => {
    assert.equal(configurationOf({ base, log: [] }, ledger), ledger.configuration)
    const older = { base: { index: 0, term: 0 }, log: [configure(1, [b])] }
    assert.equal(configurationOf(older, ledger), ledger.configuration)
  })
})
