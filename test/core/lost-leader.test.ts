// A voter that learns of a new term, but not of its leader (found by storm 100000777).
import assert from 'node:assert/strict'
import { peerId } from '../../src/base/ids.js'
import { apartMs, silenceMs } from '../../src/core/deadlines.js'
import { type Driven, founder, other, third, voter } from './driven.js'
import { heartbeat, welcome } from './joined.js'

const newcomer = peerId('id-newcomer')

const admitted = (changes = {}): Driven =>
  voter(other, [founder, other, third], { changes })
    .event({ type: 'connected', peer: newcomer })
    .from(founder, welcome({ replica: true }))
    .clear()

const inNewTerm = (driven: Driven): Driven =>
  driven
    .from(third, { type: 'vote', epoch: 0, term: 5, pre: true, granted: false, reason: 'too late' })
    .clear()

describe('An admitted voter in a term whose leader it does not know', () => {
  it('asks the others who leads once it has heard from no leader for long', () => {
    const driven = inNewTerm(admitted())
    driven.at += silenceMs + 1
    assert.equal(driven.timer('rejoin').sent(third, 'join').length, 1)
  })

  it('trains apart if nobody answers', () => {
    const driven = inNewTerm(admitted({ apart: 'train' }))
    driven.at += apartMs
    assert.equal(driven.timer('rejoin').of('train-apart').length, 1)
  })

  it('asks at once if an unknown peer claims to lead, and follows it once a replica has vouched for it', () => {
    const driven = inNewTerm(admitted()).from(newcomer, heartbeat({ term: 5 }))
    assert.equal(driven.state.leader, null)
    assert.equal(driven.sent(third, 'join').length, 1)
    const replicas = [{ peer: newcomer, addresses: [] }]
    driven.from(third, { type: 'redirect', epoch: 0, term: 5, leader: newcomer, replicas })
    assert.equal(driven.from(newcomer, heartbeat({ term: 5 })).state.leader, newcomer)
  })
})

describe('A voter that hears its leader', () => {
  it('is not disturbed by an unknown peer that claims to lead', () => {
    const driven = admitted().from(newcomer, heartbeat({ term: 5 }))
    assert.deepEqual([driven.state.joined, driven.left], [true, []])
  })
})
