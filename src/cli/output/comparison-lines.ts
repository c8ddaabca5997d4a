// What `skein report` prints about several runs: their results, and the settings that differ.
import { terminalTable } from '../../lab/experiments/table.js'
import type { Comparison } from '../../lab/report/comparison.js'
import type { Difference } from '../../lab/report/settings.js'
import { clean, cut } from '../../views/format/format.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import { left } from './columns.js'

/** Settings are cut to this width in the terminal. The report's page shows them in full. */
const maxWidth = 24

export function comparisonLines(
  { subjects, differences, notes }: Comparison,
  columns = Infinity,
): readonly string[] {
  const settings: Column<Difference>[] = [
    left('settings that differ', ({ key }) => clean(key)),
    ...subjects.map(({ name }, at) =>
      left<Difference>(clean(name), (row) => cut(clean(row.values[at]), maxWidth)),
    ),
  ]
  return [
    ...terminalTable(
      subjects.map(({ row }) => row),
      columns,
    ),
    ...notes.map(clean),
    '',
    ...(differences.length === 0 ? ['No settings differ.'] : tableLines(differences, settings, columns)),
    '',
  ]
}
