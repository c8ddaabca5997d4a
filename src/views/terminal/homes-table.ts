// The sites of a federated run as a table.
import type { HomeRow } from '../../protocol/core/messages.js'
import { clean, cut } from '../format/format.js'
import { homeColumns, remarkOn } from '../format/homes-text.js'
import { type Column, tableLines } from './table.js'

const columns: readonly Column<HomeRow>[] = [
  { title: 'site', align: 'left', spare: 0, text: ({ name }) => cut(clean(name), 14) },
  ...Object.entries(homeColumns).map(
    ([title, text]) => ({ title, align: 'right', spare: title === 'tokens' ? 2 : 0, text }) as const,
  ),
  { title: '', align: 'left', spare: 1, text: remarkOn },
]

/** Begins with the header; empty if there are no sites. */
export const homeLines = (homes: readonly HomeRow[], width: number): string[] =>
  homes.length === 0 ? [] : tableLines(homes, columns, width)
