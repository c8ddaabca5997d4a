// Tests when a team member starts to fetch the base version of its round, and to whom it sends its part.

import assert from 'node:assert/strict'
import { assignmentId } from '../../../src/base/ids.js'
import { sendPart } from '../../../src/protocol/core/following/offering.js'
import type { BaseReady } from '../../../src/protocol/core/messages.js'
import type { StepContext } from '../../../src/protocol/core/step-context.js'
import { founder, manifestOf, other, third } from './driven.js'
import { assign, entries, member, round, start } from './joined.js'

describe('A team member', () => {
  const inTeam = assign({ ...round, head: third }, start + 1)
  const ready = { type: 'base-ready', assignment: round.id, through: null } as const

  it('waits until its own team head announces the base version', () => {
    const driven = entries(member(false), inTeam)
    assert.equal(driven.from(founder, ready).of('fetch-theta').length, 0)
    assert.equal(driven.from(third, ready).of('fetch-theta').length, 1)
  })

  it('sends a private part to a team head of its site, even after a late announcement of the previous one', () => {
    const sent = [other, founder].map((site) => {
      const proof = { ...ready, through: { limits: { site } } } as unknown as BaseReady
      const { state } = member(false).from(third, proof).from(founder, proof)
      const ctx = { state, effects: [] } as unknown as StepContext
      sendPart(ctx, third, { ...manifestOf(round), staysInSite: true })
      return ctx.effects.length
    })
    assert.deepEqual(sent, [1, 0])
  })

  it('remembers an announcement that precedes its assignment, whatever other peers announce', () => {
    const driven = member(false)
      .from(third, ready)
      .from(founder, { ...ready, assignment: assignmentId(1) })
    assert.equal(entries(driven, inTeam).of('fetch-theta').length, 1)
  })
})
