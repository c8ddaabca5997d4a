// The history that the live page builds from a run's records.
import assert from 'node:assert/strict'
import { assignmentId, hash, peerId } from '../../../src/base/ids.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { beforeResuming } from '../../../src/views/state/fold.js'
import { silentMs } from '../../../src/views/state/peer-view.js'
import { peerOf } from '../../../src/views/state/swarm-state.js'
import { applyRecord } from '../../../src/views/web/apply-record.js'
import { emptyHistory, type History } from '../../../src/views/web/history.js'
import type { PageRecord } from '../../../src/views/web/records.js'
import { applied, at, endRecords, joined, runRecords, stepLoss, timeAt, validated } from '../records.js'

function historyOf(...records: readonly PageRecord[]): History {
  const history = emptyHistory()
  for (const record of records) applyRecord(history, record)
  return history
}

const assigned = (second: number, id: number, worker: string): EventRecord =>
  at(second, 'anser', {
    type: 'assigned',
    assignment: assignmentId(id),
    worker,
    version: 0,
    steps: 30,
    shard: 2,
    position: 0,
    speed: null,
    maxSpeed: null,
    learningRate: 1e-3,
    window: 1,
  })

describe('The history of a run', () => {
  it('starts again with a new stage', () => {
    const stage = at(0, 'anser', { type: 'stage', stage: 2 })
    const { state, plots } = historyOf(...runRecords(12), ...endRecords(), stage, ...runRecords(3))
    assert.deepEqual([state.version, state.finished, plots.training.length], [3, null, 3])
  })

  it('has its peers, losses, leader and end', () => {
    const history = historyOf(...runRecords(12), ...endRecords())
    assert.deepEqual(history.state.peers.map(({ name }) => name).sort(), ['anser', 'branta', 'cygnus'])
    assert.equal(history.state.version, 12)
    assert.equal(history.state.leader, 'anser')
    assert.equal(history.plots.training.length, 12)
    assert.ok(history.plots.validation.length > 0)
    assert.match(history.state.finished?.reason ?? '', /12 versions applied/)
  })

  it('counts a fact once, however many peers report it', () => {
    const once = [assigned(1, 1, 'branta'), applied(2, 1, 'branta')]
    const history = historyOf(...once, ...once.map((record) => ({ ...record, peer: 'cygnus' })))
    assert.equal(history.rounds.length, 1)
    assert.equal(peerOf(history.state, 'branta').contributions, 1)
    assert.equal(history.state.steps, 10)
    assert.equal(history.ledger.length, 1)
  })

  it('follows a round from its assignment to its outcome', () => {
    const history = historyOf(assigned(1, 1, 'branta'), assigned(1, 2, 'cygnus'), applied(9, 1, 'branta'))
    const [one, other] = history.rounds
    assert.deepEqual([one.outcome, one.staleness, (one.endedMs ?? 0) - one.beganMs], ['applied', 1, 8_000])
    assert.deepEqual([other.outcome, other.endedMs], ['open', null])
    const reason = 'no sign of it'
    applyRecord(
      history,
      at(11, 'anser', { type: 'expired', assignment: assignmentId(2), worker: 'cygnus', reason }),
    )
    assert.equal(history.rounds[1].outcome, 'expired')
  })

  it('has the rounds of a worker that sees only its own', () => {
    const [round] = historyOf(stepLoss(3, 'cygnus', 1), stepLoss(4, 'cygnus', 2)).rounds
    assert.deepEqual([round.worker, round.steps, round.shard], ['cygnus', 30, null])
  })

  it('shows peers whose digests of a version differ', () => {
    const digest = (peer: string, letter: string) =>
      at(1, peer, { type: 'digest', version: 1, digest: hash(letter.repeat(64)), stateDigest: null })
    const [{ peers }] = historyOf(digest('anser', 'a'), digest('branta', 'a'), digest('cygnus', 'b')).digests
    assert.deepEqual(Object.values(peers), [['anser', 'branta'], ['cygnus']])
  })

  it('shows a peer as gone once its process has ended, whatever the leader still says about it', () => {
    const killed: PageRecord = {
      type: 'note',
      time: timeAt(20),
      text: 'peer branta was killed',
      gone: 'branta',
    }
    const history = historyOf(...runRecords(3), assigned(15, 9, 'branta'), killed, applied(30, 4, 'branta'))
    const { phase, speed } = peerOf(history.state, 'branta')
    assert.deepEqual([phase, speed], ['gone', null])
    assert.equal(history.state.leader, 'anser')
    // Its last round ends there, without a result.
    assert.equal(history.rounds.at(-1)?.endedMs, 16_000)
    assert.deepEqual(history.events.at(-1)?.text, 'peer branta was killed')
  })

  it('knows how long a peer that hangs has been silent', () => {
    const status = (second: number, peer: string): EventRecord => {
      const told = runRecords(0).find((record) => record.type === 'status' && record.peer === peer)
      return { ...(told as EventRecord), time: timeAt(second) }
    }
    const history = historyOf(status(1, 'anser'), status(1, 'branta'), status(9, 'anser'))
    assert.equal(silentMs(peerOf(history.state, 'branta'), Date.parse(timeAt(9))), 8_000)
    assert.equal(silentMs(peerOf(history.state, 'anser'), Date.parse(timeAt(9))), null)
  })

  it('does not count the time between a stop and a resume', () => {
    const history = historyOf(applied(1, 1, 'anser'), applied(5, 2, 'anser'))
    history.state = beforeResuming(history.state)
    const reason = 'there was no leader'
    applyRecord(
      history,
      at(86_399, 'anser', { type: 'leader', term: 2, leader: 'anser', id: peerId('id-anser'), reason }),
    )
    applyRecord(history, applied(86_400, 3, 'anser'))
    applyRecord(history, applied(86_410, 4, 'anser'))
    assert.deepEqual(
      history.plots.training.map(({ ms }) => ms),
      [0, 4_000, 4_000, 14_000],
    )
  })

  it('keeps as warnings only what still matters', () => {
    const left = (second: number, name: string, reason: string) =>
      at(second, name, { type: 'left', name, id: peerId(`id-${name}`), cluster: 'north', reason })
    const warning = (second: number, message: string) => at(second, 'anser', { type: 'warning', message })
    const history = { ...emptyHistory(), resumedMs: Date.parse(timeAt(10)) }
    for (const record of [
      warning(1, 'The disk is nearly full.'),
      left(2, 'branta', 'it fell silent'),
      left(3, 'olor', 'it fell silent'),
      warning(11, 'Still looking for the leader of the run.'),
      stepLoss(12, 'anser', 1),
      joined(13, 'olor'),
      left(14, 'cygnus', 'stopped by its user'),
      warning(15, 'The loss is rising.'),
    ])
      applyRecord(history, record)
    assert.deepEqual(
      history.events.flatMap(({ text, isProblem }) => (isProblem ? text : [])),
      ['branta left: it fell silent', 'anser: The loss is rising.'],
    )
  })

  it('keeps the stop rule of an extension when another peer starts', () => {
    const [started] = runRecords(0)
    const { state } = historyOf(started, at(1, 'anser', { type: 'stop-rule', stop: { versions: 99 } }), {
      ...started,
      peer: 'branta',
    })
    assert.deepEqual(state.config?.stop, { versions: 99 })
  })

  it('replaces ids of peers by their names', () => {
    const [known, unknown] = ['a', 'b'].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`))
    const listening = at(1, 'anser', { type: 'listening', id: known, addresses: [], ticket: null })
    const what = 'a message'
    const reason = `it came from ${unknown}`
    const refused = at(9, 'branta', { type: 'refused', what, from: known, reason })
    assert.equal(
      historyOf(listening, refused).events.at(-1)?.text,
      'branta refused a message from anser: it came from …bbbbbb',
    )
  })

  it('goes on from its JSON as it does on the server', () => {
    const records = [...runRecords(12), ...endRecords()]
    const copy = (history: History): History => JSON.parse(JSON.stringify(history))
    for (let sent = 0; sent < records.length; sent++) {
      const inBrowser = copy(historyOf(...records.slice(0, sent)))
      for (const record of records.slice(sent)) applyRecord(inBrowser, record)
      assert.deepEqual(copy(inBrowser), copy(historyOf(...records)))
    }
  })

  it('stays small and covers the whole run, however long that is', () => {
    const history = emptyHistory()
    for (let version = 1; version <= 10_000; version++) {
      applyRecord(history, assigned(version, version, 'branta'))
      applyRecord(history, applied(version, version, 'branta'))
      applyRecord(history, validated(version, version, 3))
    }
    assert.ok(JSON.stringify(history).length < 1e6)
    const times = history.plots.training.map(({ ms }) => ms)
    assert.equal(times.at(-1)! - times[0], 9_999_000)
  })
})
