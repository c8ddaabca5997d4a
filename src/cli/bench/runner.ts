// What the commands of `skein bench` share: their common options, Ctrl-C, and the result as a table or a JSON document.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { InvalidArgumentError, Option } from 'commander'
import type * as z from 'zod'
import { UserError } from '../../base/user-error.js'
import type { Machine } from '../../lab/bench/result.js'
import { checkOutputFile, writeOutputFile } from '../../peer/store/output.js'
import { bytes, clean } from '../../views/format/format.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import type { Io } from '../io.js'
import { untilInterrupted } from '../supervisor/interrupts.js'

export interface OutputOptions {
  readonly json: boolean
  readonly out?: string
}

export const jsonOption = (example: string): Option =>
  new Option('--json', `prints one JSON document and nothing else; example: --json > ${example}`).default(
    false,
  )

export function parseCommand(text: string): string {
  if (text.trim() === '') throw new InvalidArgumentError('Expected a command.')
  return text
}

/** Parses a list such as `a,b,c`, without duplicates. */
export const listOf =
  <Item>(parse: (text: string) => Item) =>
  (text: string): Item[] =>
    [...new Set(text.split(',').map((part) => part.trim()))].map(parse)

/** Parses one item of a list of names. */
export const oneOf =
  <Name extends string>(known: readonly Name[]) =>
  (text: string): Name => {
    const name = known.find((one) => one === text)
    if (name === undefined) throw new InvalidArgumentError(`Expected one or more of ${known.join(', ')}.`)
    return name
  }

/** An interrupted measurement may return its finished rows; if it throws instead, the result is null. */
export const runInterruptibly = <Result>(io: Io, measure: (signal: AbortSignal) => Promise<Result>) =>
  untilInterrupted(io, (signal) =>
    measure(signal).catch((error) => (signal.aborted ? null : Promise.reject(error))),
  )

/** Checks early that the file can be written, instead of failing after minutes of measuring. */
export async function checkFile(path: string | undefined, option: string): Promise<void> {
  if (path === undefined) return
  const folder = dirname(path)
  if (existsSync(folder) && statSync(folder).isDirectory()) return checkOutputFile(path, option)
  throw new UserError(
    'storage',
    `cannot write ${path}: the folder ${folder} does not exist`,
    'create it, or choose another path',
  )
}

/** Reads the document that `--into` adds to. @throws UserError if it does not match the schema */
export function readResult<Result>(path: string, schema: z.ZodType<Result>, remedy: string): Result {
  try {
    return schema.parse(JSON.parse(readFileSync(path, 'utf8')))
  } catch (error) {
    throw new UserError('storage', `${path} does not contain results of this bench`, remedy, { cause: error })
  }
}

/** Prints a result as a table or as JSON, and writes the JSON document to the file `out`. */
export async function printResult<Result>(
  result: Result,
  table: (result: Result, width: number) => string[],
  io: Io,
  { json, out }: OutputOptions,
): Promise<void> {
  const text = `${JSON.stringify(result, null, 2)}\n`
  if (out !== undefined) await writeOutputFile(out, '--out', text)
  io.stdout.write(json ? text : `${table(result, io.stdout.columns ?? 120).join('\n')}\n`)
}

/** Formats rows as a table, below a description of the machine and its libraries. */
export function resultTable<Row>(
  { machine, rows }: { readonly machine: Machine; readonly rows: readonly Row[] },
  columns: readonly Column<Row>[],
  width: number,
): string[] {
  const { cpu, cores, memoryBytes, os, node, onnxruntime, torch } = machine
  const libraries = [onnxruntime && `onnxruntime ${onnxruntime}`, torch && `torch ${clean(torch)}`]
  return [
    `${cpu}, ${cores} cores, ${bytes(memoryBytes)}, ${os}`,
    [`node ${node}`, ...libraries].filter(Boolean).join(', '),
    '',
    ...tableLines(rows, columns, width),
  ]
}
