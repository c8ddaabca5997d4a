// The sites of a federated run as a table.
import type { SiteRow } from '../../protocol/core/messages.js'
import { clean, cut } from '../format/format.js'
import { remarkOn, siteColumns } from '../format/sites-text.js'
import { type Column, tableLines } from './table.js'

const columns: readonly Column<SiteRow>[] = [
  { title: 'site', align: 'left', spare: 0, text: ({ name }) => cut(clean(name), 14) },
  ...Object.entries(siteColumns).map(
    ([title, text]) => ({ title, align: 'right', spare: title === 'tokens' ? 2 : 0, text }) as const,
  ),
  { title: '', align: 'left', spare: 1, text: remarkOn },
]

/** Begins with the header; empty if there are no sites. */
export const siteLines = (sites: readonly SiteRow[], width: number): string[] =>
  sites.length === 0 ? [] : tableLines(sites, columns, width)
