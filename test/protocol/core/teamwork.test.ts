// Tests when a team member starts to fetch the base version of its round.

import assert from 'node:assert/strict'
import { assignmentId } from '../../../src/base/ids.js'
import { founder, third } from './driven.js'
import { assign, entries, member, round, start } from './joined.js'

describe('A team member', () => {
  const inTeam = assign({ ...round, head: third }, start + 1)
  const ready = { type: 'base-ready', assignment: round.id, through: null } as const

  it('waits until its own team head announces the base version', () => {
    const driven = entries(member(false), inTeam)
    assert.equal(driven.from(founder, ready).of('fetch-theta').length, 0)
    assert.equal(driven.from(third, ready).of('fetch-theta').length, 1)
  })

  it('remembers an announcement that precedes its assignment, whatever other peers announce', () => {
    const driven = member(false)
      .from(third, ready)
      .from(founder, { ...ready, assignment: assignmentId(1) })
    assert.equal(entries(driven, inTeam).of('fetch-theta').length, 1)
  })
})
