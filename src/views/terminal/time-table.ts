// Where each machine's time goes, as a table.

import { timeUses } from '../../protocol/wire/time-spent.js'
import { clean, cut } from '../format/format.js'
import { type MachineTime, percentagesOf } from '../state/bottleneck.js'
import { type Column, tableLines } from './table.js'

const columns: readonly Column<MachineTime>[] = [
  { title: 'time of', align: 'left', spare: 0, text: ({ name }) => cut(clean(name), 14) },
  ...timeUses.map((title, at): Column<MachineTime> => {
    return { title, align: 'right', spare: at, text: ({ ms }) => `${percentagesOf(ms)[at]} %` }
  }),
]

/** Begins with the header; empty without rows. */
export const timeTableLines = (rows: readonly MachineTime[], width: number): string[] =>
  rows.length === 0 ? [] : tableLines(rows, columns, width)
