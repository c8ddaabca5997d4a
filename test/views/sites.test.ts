// How the views show the sites of a federated run.
import assert from 'node:assert/strict'
import pc from 'picocolors'
import type { SiteRow, SitesTable } from '../../src/protocol/core/messages.js'
import { frameLines } from '../../src/views/terminal/frame.js'
import { PlainView } from '../../src/views/terminal/plain.js'
import { siteLines } from '../../src/views/terminal/sites-table.js'
import { at, runRecords, stateAfter } from './records.js'
import { Paper, show } from './terminal/paper.js'

const anser: SiteRow = {
  name: 'anser',
  isPresent: true,
  tokens: 5400,
  share: 0.75,
  passes: 2,
  before: 2.5,
  loss: 0.5,
}
const branta: SiteRow = { ...anser, name: 'branta', isPresent: false, share: 0.25, loss: 3 }
const told = (second: number, sites: readonly SiteRow[], awaited: SitesTable['awaited'] = null) =>
  at(second, 'anser', { type: 'homes', homes: sites, awaited })

describe('The sites of a federated run', () => {
  it('are a table that says who is away or worse off', () => {
    assert.deepEqual(
      siteLines([anser, branta], 100).map((line) => line.trim().split(/ {2,}/)),
      [
        ['site', 'tokens', 'share', 'epochs', 'loss before', 'loss now'],
        ['anser', '5400', '75 %', '2.0', '2.500', '0.500'],
        ['branta', '5400', '25 %', '2.0', '2.500', '3.000', 'away, worse off'],
      ],
    )
  })

  it('are printed when a loss changes, or when the run begins to wait', () => {
    const paper = new Paper()
    const later = { ...anser, passes: 3 }
    show(new PlainView(paper, 'brief'), [told(1, [anser]), told(2, [later]), told(3, [later], ['branta'])])
    assert.equal(paper.lines.length, 2)
    assert.match(paper.lines[0], /sites: anser 2.500 -> 0.500, 75 % of the steps, 2.0 epochs$/)
    assert.match(paper.lines[1], /the run waits for branta to return/)
  })

  it('are in the live view, which stays within the terminal', () => {
    const state = stateAfter([...runRecords(6), told(20, [anser, branta])])
    for (let rows = 1; rows <= 40; rows++) {
      const lines = frameLines(state, [], { columns: 80, rows }, pc.createColors(false))
      assert.ok(lines.length <= rows && lines.every(({ length }) => length <= 80))
      if (rows === 24) assert.match(lines.join('\n'), /branta .* away, worse off/)
    }
  })
})
