// No text about a run shows a missing value, whether in transcripts, in the terminal or on the live page.
import assert from 'node:assert/strict'
import { recordOf } from '../../../src/lab/experiments/virtual/virtual-records.js'
import type { TraceLine } from '../../../src/lab/simulator/options.js'
import { storm } from '../../../src/lab/simulator/storms/storm.js'
import { transcript } from '../../../src/lab/simulator/storms/transcript.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { PlainView } from '../../../src/views/terminal/plain.js'
import { applyRecord } from '../../../src/views/web/apply-record.js'
import { emptyHistory } from '../../../src/views/web/history.js'
import { Paper, show } from '../../views/terminal/paper.js'
import { parts } from './parts.js'

/** What JavaScript prints for a value that is missing or is not a string. */
const gap = /\b(undefined|null)\b|\[object /

function assertNoGaps(lines: readonly string[]): void {
  assert.ok(lines.length > 0)
  assert.deepEqual(lines.filter((line) => gap.test(line)).slice(0, 5), [])
}

function inTerminal(records: readonly EventRecord[]): readonly string[] {
  const paper = new Paper()
  for (const detail of ['brief', 'verbose'] as const) show(new PlainView(paper, detail), records)
  return paper.lines
}

function onPage(records: readonly EventRecord[]): readonly string[] {
  const history = emptyHistory()
  // The page keeps only the latest lines.
  const lines = records.flatMap((record) => {
    applyRecord(history, record)
    return [history.leaders, history.ledger, history.events].flatMap((list) => list.at(-1)?.text ?? [])
  })
  return [...new Set(lines)]
}

describe('The printed output', () => {
  it('of a storm never contains undefined, null or [object Object]', async () => {
    for (const seed of parts(1, 30)) {
      const lines: TraceLine[] = []
      await storm(seed, (line) => lines.push(line))
      assertNoGaps(transcript(lines, { nameOf: (id) => id, everything: true }).split('\n'))
      const records = lines.flatMap(({ at, peer, effects }) =>
        effects.flatMap((effect) =>
          effect.type === 'report' ? [recordOf({ ...effect.report, at, peer })] : [],
        ),
      )
      assertNoGaps(inTerminal(records))
      assertNoGaps(onPage(records))
    }
  })
})
