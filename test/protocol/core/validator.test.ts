// Tests what a validator does after a validation has failed.
import assert from 'node:assert/strict'
import { Driven, founder, setupOf } from './driven.js'

describe('A validator', () => {
  it('does not retry a version whose validation failed', () => {
    const driven = new Driven(setupOf(founder, { stop: { versions: 1 }, validation: { everyVersions: 1 } }))
    driven.start()
    for (let i = 0; i < 3; i++) driven.event({ type: 'validation-failed', version: 0, reason: 'no memory' })
    assert.equal(driven.of('validate').length, 1)
  })
})
