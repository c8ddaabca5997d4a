// Tests how the leader of a crowd avoids all-to-all messages, and limits the number of members.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { beatsPerCrowdBeat, heartbeatMs } from '../../../src/protocol/core/deadlines.js'
import { maxFullMesh, maxMembers } from '../../../src/protocol/core/ledger/crowd.js'
import { type Driven, join, leading } from './driven.js'

const workers = (count: number) => Array.from({ length: count }, (_, at) => peerId(`id-worker-${at}`))

const sentOf = ({ outbox }: Driven, type: string) => outbox.filter(({ message }) => message.type === type)

describe('The leader of a crowd', () => {
  it('sends each worker its own assignment, which a smaller swarm gets by gossip', () => {
    const isGossiped = ({ effects }: Driven) =>
      effects.some((effect) => effect.type === 'publish' && effect.topic.kind === 'assignments')
    const [circle, crowd] = [maxFullMesh - 1, maxFullMesh].map((count) => leading({}, workers(count)))
    assert.deepEqual([isGossiped(circle), sentOf(circle, 'entries').length], [true, 0])
    const told = sentOf(crowd, 'entries').flatMap(({ to, message }) =>
      message.type === 'entries'
        ? message.entries.map((entry) => entry.kind === 'assign' && entry.assignment.worker === to)
        : [],
    )
    assert.deepEqual([isGossiped(crowd), told], [false, Array(maxFullMesh).fill(true)])
  })

  it('sends each worker one heartbeat in four', () => {
    const driven = leading({}, workers(20))
    driven.clear()
    for (let beat = 0; beat < beatsPerCrowdBeat; beat++) {
      driven.at += heartbeatMs
      driven.event({ type: 'timer', name: 'heartbeat' })
    }
    assert.deepEqual(
      sentOf(driven, 'heartbeat')
        .map(({ to }) => to)
        .sort(),
      workers(20).sort(),
    )
  })

  it('turns a joiner away when the swarm is full, and admits it once a member has left', () => {
    const [late, ...members] = workers(maxMembers)
    const driven = leading({ startPeers: 2 * maxMembers }, [])
    for (const member of members) join(driven, member)
    join(driven, members[0])
    assert.deepEqual(sentOf(driven, 'turned-away'), [])
    join(driven, late)
    const [{ to, message }] = sentOf(driven, 'turned-away')
    assert.equal(to, late)
    assert.match(
      JSON.stringify(message),
      /it is full, with 1000 peers under one leader; try again when some have left/,
    )
    driven.from(members[0], { type: 'leave', reason: 'stopped' })
    join(driven, late)
    assert.equal(driven.state.lead?.proposed.members.get(late)?.present, true)
  })
})
