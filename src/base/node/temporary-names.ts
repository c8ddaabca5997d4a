// Temporary files are named after their writer, so that others can tell when one has been abandoned.
import { pidScope } from './process-identity.js'

const pattern = /\.([0-9a-f]{8})-(\d+)-\d+\.tmp$/

export interface Writer {
  readonly scope: string
  readonly pid: number
}

/** @param number keeps the files of one process apart */
export const temporaryName = (path: string, number: number): string =>
  `${path}.${pidScope()}-${process.pid}-${number}.tmp`

/** Null if this is not the name of a temporary file. */
export function writerOf(name: string): Writer | null {
  const found = pattern.exec(name)
  return found && { scope: found[1], pid: Number(found[2]) }
}
