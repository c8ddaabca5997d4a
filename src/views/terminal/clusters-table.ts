// The clusters of a run as a table.

import type { ClusterRow } from '../../protocol/core/reports.js'
import { clusterColumns } from '../format/clusters-text.js'
import { clean, cut } from '../format/format.js'
import { type Column, tableLines } from './table.js'

const columns: readonly Column<ClusterRow>[] = [
  { title: 'cluster', align: 'left', spare: 0, text: ({ cluster }) => cut(clean(cluster), 16) },
  { title: 'machines', align: 'left', spare: 1, text: (row) => clean(clusterColumns.machines(row)) },
  { title: 'voters', align: 'left', spare: 2, text: (row) => clean(clusterColumns.voters(row)) },
  { title: 'head', align: 'left', spare: 0, text: (row) => clean(clusterColumns.head(row)) },
  {
    title: 'sent to others',
    align: 'right',
    spare: 0,
    text: (row) => clean(clusterColumns['sent to others'](row)),
  },
]

/** Begins with the header; empty unless there are several clusters. */
export const clusterTableLines = (rows: readonly ClusterRow[], width: number): string[] =>
  rows.length < 2 ? [] : tableLines(rows, columns, width)
