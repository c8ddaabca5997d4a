// Describes the columns of the tables that commands print.
import type { Column } from '../../views/terminal/table.js'

const aligned =
  (align: 'left' | 'right') =>
  <Row>(title: string, text: (row: Row) => string, spare = 0): Column<Row> => ({ title, align, spare, text })

export const left = aligned('left')
export const right = aligned('right')
