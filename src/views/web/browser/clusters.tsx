// The clusters of a run, and the bytes between them.
import type { ClusterRow } from '../../../protocol/core/reports.js'
import { clusterColumns } from '../../format/clusters-text.js'
import { type Column, Table } from './table.js'

const figures = [
  ['machines', 'words names', 'those that are present'],
  ['voters', 'words names spare', 'the run continues as long as a majority of all voters is present'],
  ['head', 'words names', "averages the contributions of the cluster's machines, and sends the result"],
  ['sent to others', 'names', 'all bytes that its machines have sent to other clusters'],
] as const

export const ClusterRows = ({ rows }: { readonly rows: readonly ClusterRow[] }) => {
  const columns: readonly Column<ClusterRow>[] = [
    { title: 'cluster', cell: ({ cluster }) => cluster },
    ...figures
      .map(([title, look, hint]) => ({ title, look, hint, cell: clusterColumns[title] }))
      .filter(({ cell }) => rows.some((row) => cell(row) !== '')),
  ]
  return <Table label="clusters" columns={columns} rows={rows} isGone={({ size }) => size === 0} />
}
