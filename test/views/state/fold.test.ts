// The state of a swarm that all views show.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import type { StopConfig } from '../../../src/protocol/swarmfile/stop-schema.js'
import { afterRecord, beforeResuming, withoutPeer } from '../../../src/views/state/fold.js'
import { totalBytes } from '../../../src/views/state/peer-view.js'
import { progressOf, remainingMs } from '../../../src/views/state/progress.js'
import { peerOf } from '../../../src/views/state/swarm-state.js'
import {
  applied,
  at,
  endRecords,
  joined,
  outlook,
  runRecords,
  stateAfter,
  timeAt,
  validated,
} from '../records.js'

describe('The state of a swarm', () => {
  const state = stateAfter(runRecords(6))

  it('knows the run, its version and its leader', () => {
    assert.equal(state.name, 'trio')
    assert.equal(state.version, 6)
    assert.equal(state.leader, 'anser')
  })

  it('knows each peer: cluster, steps, speed, staleness and bytes', () => {
    const cygnus = peerOf(state, 'cygnus')
    assert.equal(cygnus.cluster, 'south')
    assert.equal(cygnus.steps, 20)
    assert.equal(cygnus.contributions, 2)
    assert.equal(cygnus.speed, 3.2)
    assert.equal(cygnus.stalenessMax, 0)
    assert.equal(totalBytes(cygnus.bytesSent), 1_234_567)
    assert.equal(cygnus.phase, 'training')
    assert.deepEqual([cygnus.step, cygnus.assigned], [7, 12])
  })

  it('counts an applied contribution once, even if several peers report it', () => {
    const again = stateAfter([applied(20, 6, 'cygnus', 'branta'), applied(20, 2, 'branta', 'cygnus')], state)
    assert.equal(again.steps, state.steps)
    assert.equal(peerOf(again, 'cygnus').contributions, 2)
  })

  it('counts versions that arrive out of order', () => {
    const mixed = stateAfter([
      applied(1, 2, 'anser'),
      applied(2, 1, 'branta'),
      applied(3, 1, 'branta', 'cygnus'),
    ])
    assert.deepEqual([mixed.version, mixed.steps], [2, 20])
    assert.deepEqual(
      mixed.training.map((point) => point.version),
      [1, 2],
    )
  })

  it('stays small in a long run: every version counts, but the curve is thinned out', () => {
    const versions = Array.from({ length: 3000 }, (_, index) => applied(index, index + 1, 'anser'))
    const long = stateAfter(versions.flatMap((record) => [record, { ...record, peer: 'branta' }]))
    assert.equal(long.steps, 30_000)
    assert.ok(long.training.length <= 512 && long.training.length > 200)
    assert.deepEqual([long.training[0].version, long.training.at(-1)?.version], [1, 3000])
  })

  it('keeps curves and counts of earlier sessions, but not their clock', () => {
    const resumed = stateAfter([applied(1000, 7, 'branta')], beforeResuming(state))
    assert.deepEqual([resumed.version, resumed.steps, resumed.training.length], [7, 70, 7])
    assert.equal(resumed.startedMs, resumed.nowMs)
    assert.equal(remainingMs(resumed), null)
  })

  it('keeps the curves in order of version, whatever the order of arrival', () => {
    const mixed = stateAfter([validated(1, 6, 3), validated(2, 0, 5), validated(3, 3, 4), validated(4, 3, 9)])
    assert.deepEqual(mixed.validation, [
      { version: 0, loss: 5 },
      { version: 3, loss: 4 },
      { version: 6, loss: 3 },
    ])
  })

  it('follows a change of leader and ignores the leader of an older term', () => {
    const leader = (term: number, name: string) =>
      at(30, name, { type: 'leader', term, leader: name, id: peerId(name), reason: 'elected' })
    assert.equal(stateAfter([leader(2, 'branta')], state).leader, 'branta')
    assert.equal(stateAfter([leader(2, 'branta'), leader(1, 'cygnus')], state).leader, 'branta')
  })

  it('marks a peer that left, and restores it when it joins again', () => {
    const gone = afterRecord(
      state,
      at(30, 'anser', {
        type: 'left',
        name: 'cygnus',
        id: peerId('id-cygnus'),
        cluster: 'south',
        reason: 'silent',
      }),
    )
    assert.equal(peerOf(gone, 'cygnus').phase, 'left')
    assert.equal(peerOf(afterRecord(gone, joined(31, 'cygnus')), 'cygnus').phase, 'joined')
  })

  it('keeps the final reports of the peers and of the run', () => {
    const end = stateAfter(endRecords(), stateAfter(runRecords(12)))
    assert.equal(end.finished?.versions, 12)
    assert.equal(peerOf(end, 'branta').account?.emulated, 0.4)
    assert.equal(end.checkpoint, 'runs/trio/checkpoints/12.safetensors')
  })

  it('marks a peer whose process has ended', () => {
    const after = withoutPeer(state, 'anser')
    const { phase, speed, lastSpeed } = peerOf(after, 'anser')
    assert.deepEqual([phase, speed, lastSpeed, after.leader], ['gone', null, null, null])
  })

  it('has no leader once it is killed, and takes no assignment for a sign of life', () => {
    const kill = { type: 'fault', what: 'kill', peers: ['anser'], forSeconds: 4 } as const
    const killed = afterRecord(state, { ...kill, time: timeAt(20), peer: 'anser' })
    const assignments = runRecords(0).filter(({ type }) => type === 'assigned')
    const { phase, news } = peerOf(stateAfter(assignments, killed), 'anser')
    assert.deepEqual([killed.leader, phase, news], [null, 'killed', null])
  })

  it('is not finished any more when it is resumed', () => {
    assert.equal(beforeResuming(stateAfter(endRecords(), state)).finished, null)
  })

  it('ignores records of an unknown type', () => {
    const strange = { time: '2026-01-01T00:01:00.000Z', peer: 'anser', type: 'from-the-future' }
    assert.equal(afterRecord(state, strange as never).version, 6)
  })

  it('does not change the state it is given', () => {
    const before = JSON.stringify(state)
    stateAfter(endRecords(), state)
    assert.equal(JSON.stringify(state), before)
  })
})

describe('Progress', () => {
  it('follows the stop rule of the run', () => {
    assert.deepEqual(progressOf(stateAfter(runRecords(6))), {
      done: 6,
      target: 12,
      unit: 'versions',
      share: 0.5,
    })
  })

  it('follows the stop rule that is closest to being met', () => {
    const [started, ...rest] = runRecords(6)
    const config = runSchema.parse({ stop: { versions: 100, steps: 80, minutes: 60 } })
    const state = stateAfter([{ ...started, config } as typeof started, ...rest])
    assert.deepEqual(progressOf(state), { done: 60, target: 80, unit: 'steps', share: 0.75 })
  })

  it('counts tokens as steps x batch x sequence length', () => {
    const [started, ...rest] = runRecords(6)
    const config = runSchema.parse({ stop: { tokens: 61_440 } })
    const state = stateAfter([{ ...started, config } as typeof started, ...rest])
    assert.deepEqual(progressOf(state), { done: 60 * 8 * 64, target: 61_440, unit: 'tokens', share: 0.5 })
  })

  it('has no share if the run stops at a certain loss', () => {
    const [started, ...rest] = runRecords(6)
    const config = runSchema.parse({ stop: { loss: 2 } })
    const state = stateAfter([{ ...started, config } as typeof started, ...rest])
    assert.deepEqual(progressOf(state), { done: 3.25, target: 2, unit: 'nats', share: null })
    assert.equal(remainingMs(state), null)
  })

  it('counts down from the latest outlook', () => {
    assert.equal(remainingMs(stateAfter(runRecords(6))), null)
    // The last record is at 16 s.
    assert.equal(remainingMs(stateAfter([...runRecords(6), outlook(15, { leftMs: 8_000 })])), 7_000)
  })

  it('counts the minutes of the run, not those since this peer came', () => {
    const under = (stop: StopConfig) =>
      progressOf(stateAfter([...runRecords(6), outlook(16, { stop, elapsedMs: 180_000 })]))
    const progress = { done: 3, target: 4, unit: 'minutes', share: 0.75 }
    assert.deepEqual(under({ minutes: 4 }), progress)
    assert.deepEqual(under({ until: timeAt(76) }), progress)
  })
})
