// A table in a scrollable box.
import type { ComponentChildren } from 'preact'
import { Scroll } from './scroll.js'

export interface Column<Row> {
  readonly title: ComponentChildren
  /** CSS classes, for columns that hold words or that are hidden on phones. */
  readonly look?: string
  /** Tooltip that explains the title. */
  readonly hint?: string
  readonly sort?: 'ascending' | 'descending' | 'none'
  readonly cell: (row: Row) => ComponentChildren
}

interface TableOptions<Row> {
  readonly label: string
  readonly look?: string
  /** The first one names the rows. */
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  readonly isGone?: (row: Row) => boolean
}

export const Table = <Row,>({ label, look, columns, rows, isGone }: TableOptions<Row>) => (
  <Scroll label={label}>
    <table class={look}>
      <thead>
        <tr>
          {columns.map((column) => (
            <th scope="col" class={column.look} title={column.hint} aria-sort={column.sort}>
              {column.title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr class={isGone?.(row) ? 'gone' : ''}>
            <th scope="row">{columns[0].cell(row)}</th>
            {columns.slice(1).map((column) => (
              <td class={column.look}>{column.cell(row)}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  </Scroll>
)
