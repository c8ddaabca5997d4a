// The one duration of a run that all views show.
import assert from 'node:assert/strict'
import { withoutStops } from '../../../src/lab/report/run-records.js'
import { timeOf } from '../../../src/protocol/records.js'
import { noStretches, runMs, stretchesAfter } from '../../../src/views/state/run-time.js'
import { applied, at } from '../records.js'

const leads = (second: number, term: number, reason: string) =>
  at(second, 'anser', { type: 'leader', term, leader: 'anser', id: 'id-anser' as never, reason })

describe('The time for which a run has trained', () => {
  const records = [
    leads(0, 1, 'it founded the run'),
    applied(5, 1, 'anser'),
    leads(8, 2, 'branta, the leader of term 1, was unreachable'),
    applied(15, 2, 'anser'),
    leads(40, 3, 'there was no leader'),
    applied(45, 3, 'anser'),
    applied(48, 4, 'anser'),
  ]

  it('includes a failover, but no stop, however often a record is read', () => {
    assert.equal(runMs(records.reduce(stretchesAfter, noStretches)), 13_000)
    assert.equal(runMs([...records, ...records].reduce(stretchesAfter, noStretches)), 13_000)
  })

  it('goes on during a round, and stands still during a stop', () => {
    const stretches = records.reduce(stretchesAfter, noStretches)
    const by = (second: number) => runMs(stretches, timeOf(leads(second, 0, '')))
    assert.deepEqual([0, 10, 30, 46, 50].map(by), [0, 5_000, 10_000, 11_000, 15_000])
  })

  it('leaves out a stop after which rounds are assigned before the election is reported', () => {
    const assigned = (second: number) => at(second, 'anser', { type: 'assigned' } as never)
    const resumed = records.toSpliced(4, 0, assigned(15.1), assigned(39.99))
    assert.equal(runMs(resumed.reduce(stretchesAfter, noStretches)), 10_000 + 8_000)
    assert.equal(runMs(records.toSpliced(4, 0, assigned(15.1)).reduce(stretchesAfter, noStretches)), 13_000)
  })

  it('does not depend on the order in which the records of its leaders arrive', () => {
    const term = (second: number, term: number, reason: string) => [
      at(second - 0.01, 'anser', { type: 'assigned' } as never),
      leads(second, term, reason),
      ...[2, 5].map((later) => ({ ...applied(second + later, term, 'anser'), term })),
    ]
    const [first, second, third] = [
      term(1, 1, 'it founded the run'),
      term(20, 2, 'there was no leader'),
      term(30, 3, 'branta, the leader of term 2, was unreachable'),
    ]
    for (const order of [
      [first, second, third],
      [first, third, second],
      [second, first, third],
      [second, third, first],
      [third, first, second],
      [third, second, first],
    ])
      for (const read of [order, [...order, ...order]])
        assert.equal(runMs(read.flat().reduce(stretchesAfter, noStretches)), 5_000 + 15_000)
  })

  it('is the same in a report', () => {
    const times = withoutStops(records).map(timeOf)
    assert.equal(times[6] - times[1], 13_000)
  })
})
