// The sites of a federated run: how much of the training each has had, and what the model has gained for it.
import type { SiteRow } from '../../../protocol/core/messages.js'
import { awaitedText, remarkOn, siteColumns } from '../../format/sites-text.js'
import type { SwarmState } from '../../state/swarm-state.js'
import { type Column, Table } from './table.js'

const columns: readonly Column<SiteRow>[] = [
  { title: 'site', cell: ({ name }) => name },
  ...Object.entries(siteColumns).map(([title, cell]) => ({ title, cell })),
  { title: 'remark', look: 'words', cell: remarkOn },
]

export const Sites = ({ table }: { readonly table: NonNullable<SwarmState['homes']> }) => (
  <>
    {table.awaited !== null && <p>The run {awaitedText(table)}.</p>}
    <Table label="sites" columns={columns} rows={table.homes} />
  </>
)
