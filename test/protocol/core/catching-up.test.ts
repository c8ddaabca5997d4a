// Tests that a replica catches up by contributions or by a snapshot, whichever takes fewer bytes.
import assert from 'node:assert/strict'
import type { CodecName } from '../../../src/base/codec-names.js'
import { cheapestCatchUp, chooseCatchUp } from '../../../src/protocol/core/following/catching-up.js'
import type { StepContext } from '../../../src/protocol/core/step-context.js'
import {
  acknowledge,
  Driven,
  elected,
  founder,
  heldAfter,
  join,
  ledgerOf,
  other,
  setupOf,
  third,
} from './driven.js'
import { apply } from './joined.js'

const ledger = ledgerOf([founder])

/** The context of a peer whose log has one contribution for each codec. The model fills whole quantization blocks. */
function contextWith(codecs: readonly CodecName[]): StepContext {
  const log = codecs.map((codec, i) => ({ ...apply(ledger.index + 1 + i), codec }))
  const setup = {
    ...setupOf(founder, { compression: { codec: 'auto' } }, heldAfter(ledger, { log })),
    parameters: 4096,
  }
  return { state: new Driven(setup).state, at: 0, date: 0, effects: [] }
}
const catchUpMethod = (codecs: readonly CodecName[], last: number | null = ledger.index) =>
  chooseCatchUp(contextWith(codecs), last).by

describe('A replica that lacks part of the ledger', () => {
  it('gets the contributions unless a snapshot is smaller, and the reason gives both sizes', () => {
    assert.deepEqual(cheapestCatchUp([4, 4], 8), {
      by: 'entries',
      reason: 'the 2 missing contributions take 0.0 MB, a snapshot 0.0 MB',
    })
    assert.deepEqual(cheapestCatchUp([4e6, 4.5e6], 8e6), {
      by: 'snapshot',
      reason: 'a snapshot takes 8.0 MB, the 2 missing contributions take 8.5 MB',
    })
  })

  it('gets a snapshot of three vectors rather than four uncompressed contributions', () => {
    assert.equal(catchUpMethod(['fp32', 'fp32', 'fp32']), 'entries')
    assert.equal(catchUpMethod(['fp32', 'fp32', 'fp32', 'fp32']), 'snapshot')
  })

  it('gets many contributions rather than a snapshot if they are compressed', () => {
    assert.equal(catchUpMethod(new Array<CodecName>(22).fill('int4')), 'entries')
    assert.equal(catchUpMethod(new Array<CodecName>(23).fill('int4')), 'snapshot')
    assert.equal(catchUpMethod(new Array<CodecName>(80).fill('topk')), 'entries')
  })

  it('gets contributions if the missing ones are small enough, however long the log is', () => {
    assert.equal(catchUpMethod(new Array<CodecName>(9).fill('fp32'), ledger.index + 6), 'entries')
  })

  it("gets a snapshot if it has no log, or one that ends before the leader's begins", () => {
    assert.equal(catchUpMethod([], null), 'snapshot')
    assert.equal(catchUpMethod([], -1), 'snapshot')
  })

  it('gets contributions of any size while the voters disagree, as a snapshot would copy the disputed state', () => {
    const ctx = contextWith(new Array<CodecName>(9).fill('fp32'))
    const lead = { ...elected([founder, other, third]).lead, inquiry: { version: 0, answers: {}, since: 0 } }
    assert.equal(chooseCatchUp({ ...ctx, state: { ...ctx.state, lead } }, ledger.index).by, 'entries')
  })

  it('is reported once each time it catches up, even if it is gone before it has finished', () => {
    const driven = elected([founder, other, third])
    const reports = () =>
      driven.of('report').filter(({ report }) => report.type === 'catching-up' && report.member === 'third')
    join(driven, third)
    driven.advanceTime(5_000, [other])
    assert.ok(driven.sent(third, 'welcome').length > 5)
    assert.equal(reports().length, 1)
    acknowledge(driven, third)
    join(driven, third)
    assert.equal(reports().length, 2)
  })
})
