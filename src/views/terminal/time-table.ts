// Where each machine's time goes, as a table.

import { type TimeRow, timeUses } from '../../protocol/wire/time-spent.js'
import { clean, cut } from '../format/format.js'
import { percentagesOf } from '../state/bottleneck.js'
import { type Column, tableLines } from './table.js'

const columns: readonly Column<TimeRow>[] = [
  { title: 'time of', align: 'left', spare: 0, text: ({ name }) => cut(clean(name), 14) },
  ...timeUses.map((title, at): Column<TimeRow> => {
    return { title, align: 'right', spare: at, text: ({ ms }) => `${percentagesOf(ms)[at]} %` }
  }),
]

/** Begins with the header; empty without rows. */
export const timeTableLines = (rows: readonly TimeRow[], width: number): string[] =>
  rows.length === 0 ? [] : tableLines(rows, columns, width)
