// Formats the rows of `skein bench engine` as a table with notes.
import type { EngineRow } from '../../lab/bench/engine/engine-row.js'
import type { BenchResult } from '../../lab/bench/result.js'
import { bytes, clean, count, percent } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import { left, right } from '../output/columns.js'
import { resultTable } from './runner.js'

/** Formats a table cell, which is blank if the value was not measured. */
const cell = (value: number | null, text: (value: number) => string): string =>
  value === null ? '' : text(value)
const milliseconds = (ms: number): string => ms.toFixed(ms < 100 ? 1 : 0)
const whole = (value: number): string => value.toFixed(0)

const own: readonly Column<EngineRow>[] = [
  left('engine', ({ engine }) => engine),
  left('size', ({ size }) => size),
  right('threads', ({ threads }) => String(threads)),
  right('ms/step', ({ msPerStep }) => cell(msPerStep, milliseconds)),
  right('tokens/s', ({ tokensPerSecond }) => cell(tokensPerSecond, count), 1),
  right('GFLOP/s', ({ gflops }) => cell(gflops, whole), 2),
  right('of sgemm', ({ sgemmShare }) => cell(sgemmShare, percent)),
  right('memory', ({ peakBytes }) => cell(peakBytes, bytes)),
]
const torch: readonly Column<EngineRow>[] = [
  right('torch ms', ({ torchMsPerStep }) => cell(torchMsPerStep, milliseconds)),
  right('torch memory', ({ torchPeakBytes }) => cell(torchPeakBytes, bytes), 1),
  right('vs torch', (row) =>
    cell(row.ratioToTorch, (ratio) => ratio.toFixed(2) + (row.void === null ? '' : '*')),
  ),
]

/** The table is at most `columns` wide; the notes below it may be longer. */
export function engineTable({ machine, rows }: BenchResult<EngineRow>, columns: number): string[] {
  const compared = rows.some(({ torchMsPerStep }) => torchMsPerStep !== null)
  return [
    ...resultTable({ machine, rows }, compared ? [...own, ...torch] : own, columns),
    '',
    ...[...new Set(rows.map(sizeLine))],
    ...rows.flatMap(notes),
  ]
}

function sizeLine({ size, parameters, vocabulary, context, batch }: EngineRow): string {
  const tokens = `${batch} sequences of ${context}, vocabulary ${vocabulary}`
  return `size ${size}: ${count(parameters)} parameters, ${tokens}`
}

function notes({ engine, size, threads, void: unfair, failure }: EngineRow): string[] {
  const row = `${engine}, ${size}, ${threads}`
  return [
    ...(unfair === null ? [] : [`* ${row}: void, ${unfair}`]),
    ...(failure === null ? [] : [`${row}: not measured: ${clean(failure)}`]),
  ]
}
