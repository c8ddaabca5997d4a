// A check of `skein doctor`: its result, what was measured, and what to do about it.

import type { Problem } from '../../peer/doctor/facts.js'
import { withRealPaths } from '../help/manual.js'

/** Result of a check: `warn` if joining would work, but not as well as it could; `skip` if it does not apply. */
export type Grade = 'pass' | 'warn' | 'fail' | 'skip'

export interface Check {
  readonly name: string
  readonly ok: Grade
  /** What was measured. */
  readonly what: string
  /** What to do about it; null if there is nothing to do. */
  readonly remedy: string | null
}

/** Whether joining, or training here, would work. */
export const wouldWork = (checks: readonly Check[]): boolean => checks.every(({ ok }) => ok !== 'fail')

/** The first failed check, in words; null if none failed. */
export function firstReason(checks: readonly Check[]): string | null {
  const failed = checks.find(({ ok }) => ok === 'fail')
  return failed === undefined ? null : `${failed.name}: ${failed.what}`
}

export const pass = (name: string, what: string): Check => ({ name, ok: 'pass', what, remedy: null })
const graded =
  (ok: Grade) =>
  (name: string, what: string, remedy: string): Check => ({
    name,
    ok,
    what: withRealPaths(what),
    remedy: withRealPaths(remedy),
  })

export const warn = graded('warn')
export const fail = graded('fail')
export const skip = (name: string, why: string): Check => ({ name, ok: 'skip', what: why, remedy: null })
export const problem = (name: string, { what, remedy }: Problem): Check => fail(name, what, remedy)
