// How voters, changes of leader and deliberate faults are shown.
import assert from 'node:assert/strict'
import pc from 'picocolors'
import { peerId } from '../../../src/base/ids.js'
import type { RunRecord } from '../../../src/protocol/records.js'
import { afterRecord } from '../../../src/views/state/fold.js'
import { type SwarmState, unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { frameLines } from '../../../src/views/terminal/frame.js'
import { PlainView } from '../../../src/views/terminal/plain.js'
import { summaryLines } from '../../../src/views/terminal/summary.js'
import { at, runRecords } from '../records.js'

const colors = pc.createColors(false)
const time = '2026-01-01T00:00:20.000Z'
const voters = (
  second: number,
  by: string,
  names: readonly string[],
  next: readonly string[] | null = null,
) => at(second, by, { type: 'voters', voters: names, next, reason: 'they have proved themselves' })
const leads = (second: number, name: string, term: number) =>
  at(second, name, {
    type: 'leader',
    term,
    leader: name,
    id: peerId(`id-${name}`),
    reason: 'anser cannot be reached',
  })
const all = ['anser', 'branta', 'cygnus']

/** anser leads and three peers vote; then anser is killed and branta takes over. */
const story: readonly RunRecord[] = [
  ...runRecords(4),
  voters(16, 'anser', ['anser'], all),
  voters(16, 'anser', all),
  { time, peer: 'anser', type: 'fault', what: 'kill', peers: ['anser'], forSeconds: 4 },
  leads(21, 'branta', 3),
  voters(21, 'branta', all),
]

function seen(records: readonly RunRecord[]): { readonly state: SwarmState; readonly text: string } {
  let state = unseenSwarm()
  let text = ''
  const view = new PlainView({ write: (line) => (text += line) }, 'verbose')
  for (const record of records) {
    state = afterRecord(state, record)
    view.record(state, record)
  }
  return { state, text }
}
const frameOf = (records: readonly RunRecord[]) =>
  frameLines(seen(records).state, [], { columns: 120, rows: 40 }, colors).join('\n')

describe('A fail-over', () => {
  it('is shown in plain lines, without what the new leader repeats', () => {
    const { text } = seen(story)
    assert.match(text, /anser +voters: anser; next: anser, branta, cygnus \(they have proved themselves\)/)
    assert.equal(text.match(/voters: anser, branta, cygnus \(/g)?.length, 1)
    assert.match(text, /anser +FAULT: killed, restarts in 4\.0 s/)
    assert.match(text, /branta +branta leads term 3 \(anser cannot be reached\)/)
  })

  it('changes the leader in the live frame, which shows the voters and how many losses they survive', () => {
    assert.match(
      frameOf(story.slice(0, -3)),
      /^anser leads term 1; voters anser, branta, cygnus: the run survives the loss of one voter$/m,
    )
    assert.match(frameOf(story), /^branta leads term 3; voters anser, branta, cygnus/m)
    assert.match(frameOf(story), /^anser +north +replica +killed/m)
    assert.match(frameOf(story), /^branta +north +leader/m)
  })

  it('shows no leader after the leader has stepped down', () => {
    const deposed = at(22, 'branta', { type: 'deposed', term: 3, reason: 'no majority has answered' })
    assert.match(frameOf([...story, deposed]), /^no leader; voters/m)
    assert.match(
      seen([...story, deposed]).text,
      /branta +stepped down from term 3 .*no majority has answered/,
    )
    const late = at(22, 'anser', { type: 'deposed', term: 1, reason: 'term 3 has begun' })
    assert.match(frameOf([...story, late]), /^branta leads term 3/m)
  })

  it('adds the leaders to the summary', () => {
    const { state } = seen(story)
    const text = summaryLines(state, { columns: 100, colors, folder: 'runs/trio', next: [] }).join('\n')
    assert.match(text, /leaders +2: anser \(term 1\), branta \(term 3\)/)
    assert.match(text, /faults injected +1$/m)
  })

  it('is not mentioned if there was none', () => {
    const { state } = seen(runRecords(4))
    const text = summaryLines(state, { columns: 100, colors, folder: 'runs/trio', next: [] }).join('\n')
    assert.doesNotMatch(text, /leaders|faults/)
    assert.doesNotMatch(frameOf(runRecords(4)), /voters/)
  })

  it('by force is shown with its reason', () => {
    const recovered: RunRecord = {
      time,
      peer: 'cygnus',
      type: 'recovered',
      epoch: 1,
      index: 40,
      voters: ['cygnus'],
      reason: 'anser and branta are gone',
    }
    assert.match(
      seen([recovered]).text,
      /cygnus +recovered by force \(generation 1\): anser and branta are gone/,
    )
  })
})

describe('A fault', () => {
  const faults: readonly [Extract<RunRecord, { type: 'fault' }>['what'], RegExp][] = [
    ['pause', /FAULT: paused for 2\.5 s/],
    ['isolate', /FAULT: cut off from all others for 2\.5 s/],
    ['split', /FAULT: anser, branta cut off from the other clusters for 2\.5 s/],
    ['mute', /FAULT: cannot send for 2\.5 s/],
  ]
  for (const [what, expected] of faults)
    it(`of the kind ${what} is shown with its effect`, () => {
      const record = {
        time,
        peer: 'anser',
        type: 'fault',
        what,
        peers: ['anser', 'branta'],
        forSeconds: 2.5,
      } as const
      assert.match(seen([record]).text, expected)
    })
})
