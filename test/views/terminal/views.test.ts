// The live view, the JSON view and the summary.

import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import pc from 'picocolors'
import { peerId } from '../../../src/base/ids.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { width } from '../../../src/views/format/format.js'
import { afterRecord } from '../../../src/views/state/fold.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { frameLines } from '../../../src/views/terminal/frame.js'
import { JsonView } from '../../../src/views/terminal/json.js'
import { LiveView } from '../../../src/views/terminal/live.js'
import { colorsFor } from '../../../src/views/terminal/screen.js'
import { summaryLines } from '../../../src/views/terminal/summary.js'
import { at, endRecords, joined, outlook, runRecords, sites, stateAfter } from '../records.js'
import { Paper, prepares, show } from './paper.js'
import { Terminal } from './terminal.js'

const plainColors = pc.createColors(false)
const brightColors = pc.createColors(true)

describe('The live frame', () => {
  const state = stateAfter([...runRecords(8), outlook(18)])

  it('shows the run, its progress, every peer and both losses', () => {
    const text = frameLines(state, [], { columns: 100, rows: 40 }, plainColors).join('\n')
    assert.match(text, /^skein: trio · mini · 0\.37M parameters · run 3f2a91c0$/m)
    assert.match(text, /█+░+ version 8 of 12, 0:18 elapsed, about 0:05 left, until \d\d:\d\d$/m)
    assert.match(text, /^peer +cluster +role +doing +ver +steps +loss +step\/s +stale +sent/m)
    assert.match(text, /^anser +north +leader +training +8 +7\/12 +4\.500 +8\.00 +1 +1\.23 MB/m)
    assert.match(text, /training 4\.200, validation 3\.250 at version 6 \(perplexity 25\.79\)/)
    assert.match(text, /^ {2}5\.500 ┼╮/m)
  })

  it('stays within the terminal at any width and height, with and without colours', () => {
    const notes = ['a note that is rather long '.repeat(10), 'second']
    for (const colors of [plainColors, brightColors])
      for (const columns of [20, 40, 60, 80, 132])
        for (const rows of [1, 2, 3, 5, 8, 12, 24, 60]) {
          const lines = frameLines(state, notes, { columns, rows }, colors)
          assert.ok(lines.length <= rows, `${lines.length} lines on ${rows} rows`)
          for (const line of lines) assert.ok(width(line) <= columns, `${columns} columns: ${line}`)
        }
  })

  it('shows ten columns of a trio within 80 columns', () => {
    const header = frameLines(state, [], { columns: 80, rows: 24 }, plainColors).find((line) =>
      line.startsWith('peer'),
    )
    for (const title of ['cluster', 'role', 'doing', 'ver', 'steps', 'step/s', 'stale', 'sent'])
      assert.ok(header?.includes(title), `${title} in: ${header}`)
  })

  it('says what the run is waiting for while a peer prepares its text', () => {
    const lines = (records: readonly EventRecord[]) =>
      frameLines(stateAfter(records), [], { columns: 100, rows: 40 }, plainColors).join('\n')
    const preparing = [prepares(2, 'anser', 0.3, 14_000), prepares(3, 'branta', 0.5, 3_000)]
    assert.match(lines(preparing), /^█{6}░{14} anser is tokenizing its dataset, about 0:14 left$/m)
    assert.match(lines(preparing), /^branta .* tokenizing 50 %/m)
    assert.doesNotMatch(lines([...preparing, ...runRecords(8)]), /its dataset/)
  })

  it('has something to show before anything is known', () => {
    const lines = frameLines(unseenSwarm(), [], { columns: 80, rows: 24 }, plainColors)
    assert.equal(lines[0], 'skein: starting')
  })

  it('has no escape sequences without colours, not even from the name of a remote peer', () => {
    const hostile = stateAfter([joined(20, 'evil\u001b[2Jname')], state)
    const text = frameLines(hostile, ['a\u001b]0;title\u0007b'], { columns: 80, rows: 40 }, plainColors).join(
      '\n',
    )
    // biome-ignore lint/suspicious/noControlCharactersInRegex: looking for them is the purpose
    assert.doesNotMatch(text, /[\u0000-\u0009\u000b-\u001f]/)
  })
})

describe('Colours', () => {
  const screen = { write: () => true, isTTY: true }
  it('are only used on a terminal, and never if NO_COLOR is set', () => {
    assert.equal(colorsFor(screen, {}).isColorSupported, true)
    assert.equal(colorsFor(screen, { NO_COLOR: '1' }).isColorSupported, false)
    assert.equal(colorsFor(screen, { TERM: 'dumb' }).isColorSupported, false)
    assert.equal(colorsFor({ write: () => true }, { CI: 'true' }).isColorSupported, false)
  })
})

describe('The live view', () => {
  const liveOn = (rows: number) => {
    const terminal = new Terminal(80, rows)
    const stream = terminal as unknown as NodeJS.WriteStream
    return { terminal, view: new LiveView(stream, plainColors, 'skein ticket runs/trio-2') }
  }
  const screenOf = ({ terminal }: { terminal: Terminal }) => terminal.screen.join('\n')

  it('leaves the last frame on the screen when it is closed', () => {
    const live = liveOn(24)
    show(live.view, runRecords(6))
    assert.match(screenOf(live), /^other machines cannot join: .*\n.*\n$/, 'nothing is drawn for each record')
    live.view.close()
    live.view.close()
    assert.match(screenOf(live), /version 6 of 12/)
    assert.equal(live.terminal.listenerCount('resize'), 0)
  })

  it('stays complete while it grows, from the title to the last line', async () => {
    const live = liveOn(24)
    const records = runRecords(12)
    let state = unseenSwarm()
    for (const part of [records.slice(0, 8), records.slice(8, 12), records.slice(12)]) {
      for (const record of part) {
        state = afterRecord(state, record)
        live.view.record(state, record)
      }
      await setTimeout(150)
      assert.match(screenOf(live), /^skein: trio.*\n(.*\n)*Ctrl-C saves and stops\n$/m)
      assert.equal(screenOf(live).match(/^peer .*doing/gm)?.length, 1)
    }
    live.view.close()
  })

  it('prints a note once above the frame, and keeps only warnings in it', () => {
    const live = liveOn(40)
    const note = at(20, 'anser', { type: 'warning', message: 'fetching tokens', isNote: true })
    show(live.view, [...runRecords(6), note, at(21, 'anser', { type: 'warning', message: 'disk full' })])
    live.view.close()
    assert.match(screenOf(live), /anser: fetching tokens\nskein: trio.*anser: disk full\nCtrl-C/s)
  })

  it('shows a long wait only while it lasts', () => {
    mock.timers.enable({ apis: ['setTimeout'] })
    const live = liveOn(24)
    const message = 'Still preparing the engine (10 s so far).'
    const screens = [at(10, 'anser', { type: 'warning', message, isWait: true }), joined(11, 'anser')].map(
      (record) => {
        show(live.view, [record])
        mock.timers.tick(1000)
        return screenOf(live)
      },
    )
    live.view.close()
    mock.timers.reset()
    assert.deepEqual(
      screens.map((screen) => screen.includes(message)),
      [true, false],
    )
  })

  const remedy = `${'Something is wrong. '.repeat(7)}To mend it: skein up --resume`

  it('has all sites and a whole warning in 80 x 24, below a long text and with many peers', () => {
    const live = liveOn(24)
    const crowd = Array.from({ length: 30 }, (_, i) => joined(20, `peer-${i}`))
    show(live.view, [...runRecords(6), ...crowd, sites(21, ['a', 'b', 'c', 'last'], 1)])
    live.view.note('a line\n'.repeat(12))
    live.view.note(remedy)
    live.view.close()
    assert.match(screenOf(live), /^skein: trio.*\nand \d+ more\nsite .*\nlast .*Ctrl-C/s)
    assert.ok(live.terminal.screen.join(' ').includes(remedy))
  })

  it('uses the whole window after a resize', () => {
    const live = liveOn(24)
    show(live.view, runRecords(6))
    live.view.note('a line\n'.repeat(12))
    live.terminal.emit('resize')
    live.view.close()
    assert.match(screenOf(live), /5\.500 ┼/)
  })

  it('prints a warning above the frame when newer ones take its place', () => {
    const live = liveOn(24)
    for (const peer of ['a', 'b', 'c', 'd']) live.view.note(`${peer}: ${remedy}`)
    live.view.close()
    assert.equal(
      screenOf(live)
        .replaceAll('\n', '')
        .match(/--resume/g)?.length,
      4,
    )
  })

  it('shows the whole ticket if there is room, and otherwise the command that prints it', () => {
    const ticket = `skein1${'a'.repeat(470)}`
    const addresses = ['/ip4/10.0.0.7/tcp/1']
    const listening = at(1, 'anser', { type: 'listening', id: peerId('p'), addresses, ticket })
    const [high, low] = [liveOn(50), liveOn(24)]
    for (const { view } of [high, low]) {
      show(view, [listening, ...runRecords(6)])
      view.close()
    }
    assert.equal(
      screenOf(high)
        .replaceAll('\n', '')
        .match(/skein join skein1a{470}/g)?.length,
      1,
    )
    const short =
      'to join from another machine: skein join TICKET; skein ticket runs/trio-2 prints the ticket'
    assert.ok(screenOf(low).replaceAll('\n', '').startsWith(short), screenOf(low))
  })
})

describe('The JSON view', () => {
  it('prints only records', () => {
    const [out, notes] = [new Paper(), new Paper()]
    const view = new JsonView(out, notes)
    const records = [...runRecords(2), ...endRecords()]
    show(view, records)
    view.note('a word aside')
    assert.deepEqual(
      out.lines.map((line) => JSON.parse(line)),
      records,
    )
    assert.equal(notes.text, 'a word aside\n')
  })
})

describe('The summary', () => {
  const options = {
    columns: 100,
    colors: plainColors,
    folder: 'runs/trio',
    next: ['skein sample runs/trio', 'skein eval'],
  }

  it('says why this peer ended, even if the run finished while it was leaving', () => {
    const state = stateAfter(endRecords(), stateAfter(runRecords(12)))
    const [, title] = summaryLines(state, { ...options, ended: 'its loop has ended' })
    assert.equal(title, 'trio finished: its loop has ended')
  })

  it('has losses, versions, peers, traffic, a sample and suggestions for what to do next', () => {
    const text = summaryLines(stateAfter(endRecords(), stateAfter(runRecords(12))), options).join('\n')
    assert.match(text, /^trio finished: 12 versions applied$/m)
    assert.match(text, /validation loss +5\.500 -> 2\.500 nats per token/)
    assert.match(text, /perplexity +244\.7 -> 12\.18/)
    assert.match(text, /versions +12 in 0:17/)
    assert.match(text, /local steps +120, 61\.4k tokens/)
    assert.match(text, /staleness +mean 1\.00, largest 2/)
    assert.match(text, /bytes sent +6\.00 MB \(control 3\.00 kB, gossip 6\.00 MB\)/)
    assert.match(text, /between clusters +1\.50 MB/)
    assert.match(text, /^peer +cluster +rounds +steps +step\/s +stale +training +emulated +loop p99 +sent$/m)
    assert.match(text, /^cygnus +south +4 +40 +3\.20 +0\.00 +95 % +40 % +12\.3 ms +2\.00 MB$/m)
    assert.match(text, /\[Once \]upon a time\n {2}there was a goose\./)
    assert.match(text, /next: skein sample runs\/trio\n {6}skein eval/)
  })

  it('counts steps on a split batch alike in its total and in its table', () => {
    const records = runRecords(3).map((one) => (one.type === 'applied' ? { ...one, batchShare: 0.5 } : one))
    const text = summaryLines(stateAfter(records), options).join('\n')
    assert.match(text, /local steps +15\n.*\n(\w+ +\w+ +1 +5 [^\n]*\n){3}a step on part of a split batch/s)
  })

  it('has the accuracy of a classifier', () => {
    const measured = (second: number, version: number, accuracy: number) =>
      at(second, 'anser', { type: 'validated', version, loss: 2 - accuracy, perplexity: 1, accuracy })
    const text = summaryLines(stateAfter([measured(1, 0, 0.125), measured(2, 6, 0.96)]), options).join('\n')
    assert.match(
      text,
      /validation loss +1\.875 -> 1\.040 nats per sample, at version 6\n +accuracy +12\.5 % -> 96\.0 %/,
    )
  })

  it('leaves out what is unknown after a run was cut short', () => {
    const text = summaryLines(stateAfter(runRecords(3)), options).join('\n')
    assert.match(text, /^trio stopped$/m)
    assert.match(text, /validation loss +5\.500 nats per token, at version 0/)
    assert.doesNotMatch(text, /->|NaN|undefined|null|Infinity/)
  })

  it('fits the width of the terminal', () => {
    const state = stateAfter(endRecords(), stateAfter(runRecords(12)))
    for (const line of summaryLines(state, { ...options, columns: 60 }).filter((each) =>
      /^(peer|anser)/.test(each),
    ))
      assert.ok(width(line) <= 60, line)
  })
})
