// What a peer tells its user about the voters, with a mocked clock.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { mock } from 'node:test'
import { runId } from '../../../src/base/ids.js'
import { lostQuorumText } from '../../../src/cli/supervisor/lost-quorum.js'
import { Monitor } from '../../../src/peer/status/monitor.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import {
  arrive,
  type Driven,
  founder,
  join,
  leading,
  other,
  third,
  voter,
} from '../../protocol/core/driven.js'
import { heartbeat } from '../../protocol/core/joined.js'

describe('A watch over the voters', () => {
  const folder = mkdtempSync(`${tmpdir()}/skein-watch-`)
  before(() => mock.timers.enable({ apis: ['setInterval'] }))
  const closed: Promise<void>[] = []
  after(async () => {
    await Promise.all(closed)
    mock.timers.reset()
    rmSync(folder, { recursive: true })
  })

  const releaseGpu = mock.fn()
  const keepAwake = mock.fn((_: boolean) => {})

  /** The peer's reports within some seconds. */
  function toldBy(driven: Pick<Driven, 'state'>, seconds: number, deserted = () => {}): readonly Report[] {
    const reports: Report[] = []
    const watch = new Monitor({
      paths: peerPaths(folder, 'one'),
      run: runId('ab'.repeat(32)),
      state: () => driven.state,
      traffic: () => ({ sent: {}, received: {}, interCluster: 0 }) as never,
      reached: () => [],
      ask: () => Promise.reject(new Error('nobody')),
      report: (report) => reports.push(report),
      checkAddresses: () => {},
      order: () => {},
      pause: () => {},
      releaseGpu,
      lacksData: () => false,
      keepAwake,
      deserted,
    })
    for (let second = 0; second < seconds; second++) mock.timers.tick(1_000)
    closed.push(watch.close())
    // These peers have no leader, which they also report.
    const isOther = (report: Report) =>
      report.type === 'warning' && /looking for the leader/.test(report.message)
    return reports.filter((report) => report.type !== 'status' && !isOther(report))
  }

  it('reports the run once if its leader is on another machine, and not if it shares the run folder', () => {
    const driven = voter(other, [founder, other, third]).from(founder, heartbeat())
    const told = { type: 'following', leader: 'founder', term: 1, version: 0, steps: 0 }
    assert.deepEqual(toldBy(driven, 3), [{ ...told, voters: ['founder', 'other', 'third'] }])
    const { root } = peerPaths(folder, 'founder')
    mkdirSync(root, { recursive: true })
    assert.deepEqual(toldBy(driven, 3), [])
    rmSync(root, { recursive: true })
  })

  it('frees the GPU of a paused machine and lets it sleep, unless other machines may need its vote', () => {
    const staysAwake = (driven: Driven) => {
      toldBy(driven, 1)
      return keepAwake.mock.calls.at(-1)?.arguments[0]
    }
    const peers = [
      leading(),
      voter(other, [founder], { learners: [other] }),
      voter(other, [founder, other, third]),
    ]
    const { root, paused } = peerPaths(folder, 'one')
    mkdirSync(root, { recursive: true })
    writeFileSync(paused, '')
    assert.deepEqual(peers.map(staysAwake), [false, false, true])
    rmSync(paused)
    assert.deepEqual(peers.map(staysAwake), [true, true, true])
    assert.equal(releaseGpu.mock.callCount(), peers.length)
  })

  it('warns of clusters that nobody can reach, unless the run has finished', () => {
    const driven = leading({ stop: { versions: 1 } })
    join(driven, other, { cluster: 'meadow' })
    const warns = () =>
      toldBy(driven, 60).some(
        (report) => report.type === 'warning' && /cluster meadow can be reached/.test(report.message),
      )
    assert.ok(warns())
    arrive(driven, founder)
    driven.event({ type: 'validated', version: 1, loss: 1 })
    assert.ok(!warns())
  })

  it('names the voters missing for a quorum, once they have been away for ten seconds', () => {
    const driven = voter(other, [founder, third], { learners: [other] })
    assert.deepEqual(toldBy(driven, 30), [])
    driven.event({ type: 'disconnected', peer: founder })
    const told = toldBy(driven, 30).filter(({ type }) => type === 'stranded')
    assert.deepEqual(told, [{ type: 'stranded', missing: ['founder'] }])
  })

  it('says instead that the run has finished, and gives up after a minute unless somebody is there', () => {
    const finishedBefore = { version: 214, reason: '4 epochs completed' }
    const state = { ...voter(other, [founder, third], { learners: [other] }).state, finishedBefore }
    const deserted = mock.fn()
    assert.deepEqual(toldBy({ state: { ...state, connected: [third] } }, 90, deserted), [
      { type: 'already-finished', ...finishedBefore, missing: ['founder'] },
    ])
    assert.equal(deserted.mock.callCount(), 0)
    toldBy({ state: { ...state, connected: [] } }, 60, deserted)
    assert.equal(deserted.mock.callCount(), 1)
  })

  it('only notes that one of two machines is the only voter', () => {
    const message =
      "founder is the run's only voter until there are three replicas. While it is away, the run pauses."
    assert.deepEqual(toldBy(voter(other, [founder], { learners: [other] }), 60), [
      { type: 'warning', message, isNote: true },
    ])
  })

  it('still warns after that note if a third machine joins but cannot vote', () => {
    const [pair, trio] = [[other], [other, third]].map(
      (learners) => voter(other, [founder], { learners }).state,
    )
    const driven = { state: pair }
    const joining = setInterval(() => Object.assign(driven, { state: trio }), 60_000)
    const notes = toldBy(driven, 130).flatMap((report) => (report.type === 'warning' ? [report.isNote] : []))
    clearInterval(joining)
    assert.deepEqual(notes, [true, undefined])
  })

  it('warns that the run depends on a peer that is the only voter, if no others could vote', () => {
    const messages = toldBy(voter(other, [founder], { learners: [other, third] }), 60).flatMap((report) =>
      report.type === 'warning' && !report.isNote ? [report.message] : [],
    )
    assert.deepEqual(messages, [
      "founder is the run's only voter, because fewer than three replicas keep up with the run and can reach one another. While it is away, the run pauses.",
    ])
    assert.deepEqual(toldBy(voter(other, [founder, third, other]), 60), [])
  })
})

describe('Absent voters', () => {
  it('are reported with the commands that continue without them', () => {
    const record = { time: '', peer: 'ben', type: 'stranded', missing: ['ann'] } as const
    const lines = lostQuorumText(record, 'runs/ben', 'skein join --resume --out runs/ben').split('\n')
    assert.match(lines[0], /^Cannot reach ann\. Without them, nobody can lead the run/)
    assert.match(lines[2], / recover runs\/ben --name ben --force$/)
    assert.equal(lines[3], '  skein join --resume --out runs/ben')
  })
})
