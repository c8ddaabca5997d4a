// The status of a run: how the reports of its peers are combined.
import assert from 'node:assert/strict'
import { peerId, runId } from '../../src/base/ids.js'
import { overviewOf, type ReportedStatus } from '../../src/cli/output/overview.js'
import { statusLines } from '../../src/cli/output/status-lines.js'
import { describeFaultTolerance } from '../../src/protocol/core/ledger/configuration.js'
import type { NamedPeer, PeerStatus } from '../../src/protocol/ports/status.js'
import { peerStatusSchema } from '../../src/protocol/wire/status.js'
import { choice } from '../views/records.js'

const now = new Date('2026-01-01T00:00:10.000Z')
/** A valid id, derived from a name. */
const idOf = (name: string) => peerId(`12D3KooW${name.repeat(44).slice(0, 44)}`.replace(/[0IOl]/g, 'x'))
const named = (name: string): NamedPeer => ({ name, id: idOf(name) })

interface Said extends Partial<Omit<PeerStatus, 'leader' | 'voters' | 'next'>> {
  readonly leader?: string | null
  readonly voters?: readonly string[] | null
  readonly next?: readonly string[] | null
}

/** The status of a peer, by default one second old. */
function said(
  name: string,
  { leader = 'anser', voters = null, next = null, ...rest }: Said = {},
): PeerStatus {
  return {
    ...named(name),
    cluster: 'north',
    pid: 7,
    run: runId('ab'.repeat(32)),
    time: '2026-01-01T00:00:09.000Z',
    epoch: 0,
    term: 3,
    leader: leader === null ? null : named(leader),
    leads: null,
    voters: voters?.map(named) ?? null,
    next: next?.map(named) ?? null,
    tolerance: voters === null ? null : describeFaultTolerance(voters.length),
    members: [],
    revoked: [],
    addresses: [],
    paths: [],
    version: 12,
    committed: 40,
    refusals: {},
    phase: 'training',
    ...rest,
  }
}

const running = (status: PeerStatus): ReportedStatus => ({ status, running: true })
const stopped = (status: PeerStatus): ReportedStatus => ({ status, running: false })
const three = ['anser', 'branta', 'cygnus']
const report = (...told: readonly ReportedStatus[]) => overviewOf('runs/trio', told, now)
const text = (...told: readonly ReportedStatus[]) => statusLines(report(...told), 120).join('\n')

describe('The status of a run', () => {
  it('comes from the best-informed peer: the leader of the latest term', () => {
    const { leader, leads, term, version, voters } = report(
      running(said('branta', { leader: 'branta', term: 2, version: 13, voters: three })),
      running(said('anser', { leads: 'it founded the run', voters: three })),
      running(said('cygnus', { voters: three, version: 14, committed: 44 })),
    )
    assert.deepEqual([leader, leads, term, version, voters], ['anser', 'it founded the run', 3, 12, three])
  })

  it('says for each voter whether the run would continue without it, and how many more losses it would survive', () => {
    const told = three.map((name) => running(said(name, { voters: three })))
    assert.match(
      text(...told),
      /^ {2}voters +anser, branta, cygnus: the run survives the loss of one voter$/m,
    )
    assert.match(
      text(...told),
      /if branta fails: the run continues, as anser and cygnus are a majority; it would not survive another loss/,
    )
    const five = [...three, 'fulmar', 'petrel']
    assert.match(
      text(...five.map((name) => running(said(name, { voters: five })))),
      /if fulmar fails: the run continues, as .* are a majority; it would survive one more loss/,
    )
  })

  it('says that one or two voters are not fault-tolerant, and what losing one would mean', () => {
    const alone = text(running(said('anser', { voters: ['anser'] })))
    assert.match(alone, /one voter: not fault-tolerant/)
    assert.match(
      alone,
      /if anser fails: the run has no leader until a majority is back, as no voter is left$/m,
    )
    const two = ['anser', 'branta'].map((name) => running(said(name, { voters: ['anser', 'branta'] })))
    assert.match(text(...two), /2 voters: not fault-tolerant/)
    assert.match(
      text(...two),
      /if branta fails: the run has no leader .*, as only anser is left of 2 voters$/m,
    )
  })

  it('counts only voters that are online', () => {
    const told = [
      running(said('anser', { voters: three })),
      running(said('branta', { voters: three })),
      stopped(said('cygnus', { voters: three, time: '2026-01-01T00:00:00.000Z' })),
    ]
    const { ifLost, canGoOn, peers } = report(...told)
    assert.ok(canGoOn)
    assert.deepEqual(
      ifLost.map(({ name, goesOn }) => [name, goesOn]),
      [
        ['anser', false],
        ['branta', false],
      ],
    )
    assert.deepEqual(
      peers.map(({ up, ageSeconds }) => [up, ageSeconds]),
      [
        [true, 1],
        [true, 1],
        [false, 10],
      ],
    )
    assert.match(text(...told), /^not running, shown as last reported: cygnus$/m)
  })

  it('shows the path from the best-informed peer to every other one', () => {
    const { id } = named('branta')
    const paths = [{ id, kind: 'relayed', roundTripMs: 38, bytesPerSecond: 2_000_000 }] as const
    const told = [running(said('anser', { voters: three, paths })), running(said('branta'))]
    const [anser, branta] = report(...told).peers
    assert.deepEqual([anser.path, branta.path], [null, paths[0]])
    assert.match(text(...told), /^branta .* relayed +38 ms +2\.00 MB\/s/m)
  })

  it('requires majorities of both sets while the voters change', () => {
    const sets = { voters: ['anser'], next: three }
    const told = three.map((name) => running(said(name, sets)))
    const { ifLost } = report(...told)
    assert.deepEqual(
      ifLost.map(({ name, goesOn }) => [name, goesOn]),
      [
        ['anser', false],
        ['branta', true],
        ['cygnus', true],
      ],
    )
    assert.match(text(...told), /next voters +anser, branta, cygnus, once both sets have agreed/)
  })

  it('says if there is no majority, or if no peer is running', () => {
    const one = [
      running(said('anser', { voters: three })),
      ...['branta', 'cygnus'].map((name) => stopped(said(name))),
    ]
    assert.match(text(...one), /without a majority of the voters the run cannot continue/)
    assert.doesNotMatch(text(...one), /if anser fails/)
    assert.match(
      text(stopped(said('anser', { voters: three }))),
      /no peer is running; anser led term 3 when last seen/,
    )
  })

  it('adds up refusals, and includes peers that were not asked, as reported by others', () => {
    const member = (name: string, present: boolean) => ({
      ...named(name),
      cluster: 'south',
      replica: false,
      present,
      reach: 'lan' as const,
    })
    const told = running(
      said('anser', {
        voters: ['anser'],
        refusals: { heartbeat: 2 },
        members: [member('branta', true), member('cygnus', false)],
      }),
    )
    assert.match(text(told), /refused +heartbeat 2/)
    assert.match(text(told), /^branta +south +worker +online +by others$/m)
    assert.match(text(told), /^cygnus +south +worker +gone +by others$/m)
  })

  it('names the peer through which each cluster is reached, and clusters that have none', () => {
    const one = { replica: true, present: true }
    const members = [
      { ...named('anser'), ...one, cluster: 'north', reach: 'relayed' as const },
      { ...named('branta'), ...one, cluster: 'south', reach: 'lan' as const },
    ]
    const told = text(running(said('anser', { members })))
    assert.match(told, /gateway +north is reached through anser, via a relay/)
    assert.match(told, /gateway +south has none: .* --relay/)
    assert.doesNotMatch(text(stopped(said('anser', { members, finished: 'done' }))), /gateway|online/)
    assert.doesNotMatch(text(running(said('anser', { members: members.slice(0, 1) }))), /gateway/)
  })

  it('does not claim to know the voters if the peer keeps no ledger', () => {
    assert.match(
      text(running(said('anser', { leader: 'branta' }))),
      /voters +unknown, as this peer keeps no ledger/,
    )
  })
})

describe('The status of peers that lost their leader', () => {
  it('does not call members online that nobody is connected to', () => {
    const members = three.map(
      (name) => ({ ...named(name), cluster: 'north', replica: true, present: true, reach: 'lan' }) as const,
    )
    const paths = [{ id: idOf('cygnus'), kind: 'lan', roundTripMs: 1, bytesPerSecond: null }] as const
    const apart = { since: 41, steps: 50, peers: 2, of: 3 }
    const shown = text(running(said('branta', { leader: null, voters: ['anser'], members, paths, apart })))
    assert.match(shown, /anser +north +voter +gone.*\ncygnus +north +replica +online/)
    assert.match(shown, /without a majority of the voters the run has no leader/)
  })

  it('says since when and with whom they train without a leader, and what a merge brought', () => {
    const rejoined = {
      since: 41,
      steps: 900,
      measured: { choice: 'average', before: 2.5, after: 2.25 },
    } as const
    const peers = [
      said('anser', { rejoined }),
      said('branta', { apart: { since: 41, steps: 50, peers: 2, of: 5 } }),
    ]
    const text = statusLines(report(...peers.map(running)), 100).join('\n')
    assert.match(text, /branta: training without a leader since version 41, with 2 of 5 peers; may be merged/)
    assert.match(text, /anser: merged 900 steps .* 2\.500 -> 2\.250/)
  })
})

describe('The status of a run with a recipe', () => {
  it('says what was chosen and why, also once the run is over', () => {
    const tuned = { ...choice, reason: 'three\u001b workers' }
    const status = peerStatusSchema.parse(said('anser', { voters: three, tuned, finished: 'done' }))
    const overview = report(stopped(status))
    assert.deepEqual(overview.recipe, tuned)
    assert.match(
      statusLines(overview, 100).join('\n'),
      /\n {2}recipe +Muon at 0\.012, .*\n {2}why +three.? workers\n/,
    )
    assert.ok(!statusLines(overview, 100).join().includes('\u001b'))
    assert.equal(report(stopped(said('anser'))).recipe, null)
  })
})
