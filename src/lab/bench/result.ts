// The document that every `skein bench` command prints,
// with the name of the bench, the machine, and the rows.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { arch, cpus, release, type as systemName, totalmem } from 'node:os'
import * as z from 'zod'
import { availableCores } from '../../base/node/cores.js'

const machineSchema = z.strictObject({
  cpu: z.string().describe('Model of the processor.'),
  cores: z.number().int().positive().describe('Cores that this process may use.'),
  memoryBytes: z.number().int().positive(),
  os: z.string(),
  node: z.string(),
  onnxruntime: z.string().nullable().describe('Version; null if the bench does not use it.'),
  torch: z.string().nullable().describe('Version, BLAS and device; null if there is no comparison.'),
})
export type Machine = z.infer<typeof machineSchema>

/** The schema of a bench's document, given that of its rows. */
export const resultSchema = <Name extends string, Row extends z.ZodType>(bench: Name, row: Row) =>
  z.strictObject({ bench: z.literal(bench), machine: machineSchema, rows: z.array(row) })

/** The document. */
export interface BenchResult<Row> {
  readonly bench: string
  readonly machine: Machine
  readonly rows: readonly Row[]
}

/** Describes this machine. The caller provides the versions of libraries. */
export function thisMachine(versions: Pick<Machine, 'onnxruntime' | 'torch'>): Machine {
  return {
    cpu: cpus()[0]?.model ?? 'unknown',
    cores: availableCores(),
    memoryBytes: totalmem(),
    os: `${systemName()} ${release()} ${arch()}`,
    node: process.versions.node,
    ...versions,
  }
}

/** The version of an installed package, without loading it. */
export function packageVersion(name: string): string {
  const path = createRequire(import.meta.url).resolve(`${name}/package.json`)
  return (JSON.parse(readFileSync(path, 'utf8')) as { version: string }).version
}
