// Errors in the file of a custom model, in terms of that file.

import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { shipped } from '../../../base/shipped-files.js'
import { UserError } from '../../../base/user-error.js'
import { asNamed } from './names.js'

/** The remedy if nothing more specific is known. */
const EXPECTED_EXPORTS = `fix it there; ${shipped('peers/own-model.mjs')} is a working example`

/** @param what says what is wrong; follows the name of the file */
export function wrongFile(file: string, what: string, remedy = EXPECTED_EXPORTS, cause?: unknown): UserError {
  return new UserError('config', `the model in ${file} ${what}`, remedy, { cause })
}

/**
 * Runs a function that the file exports.
 *
 * @param shapes the shapes of its parameters by name, because TensorFlow.js's errors mention only shapes
 * @throws UserError for anything it throws, with the line number
 */
export function runExport<Result>(
  file: string,
  name: 'parameters' | 'logits',
  run: () => Result,
  shapes: Readonly<Record<string, readonly number[]>> = {},
): Result {
  const { stackTraceLimit } = Error
  // TensorFlow.js nests more calls than a stack trace contains by default.
  Error.stackTraceLimit = 100
  try {
    return run()
  } catch (error) {
    if (error instanceof UserError) throw error
    const why = reasonOf(error)
    throw wrongFile(
      file,
      `fails in \`${name}\`${placeIn(file, error)}: ${why}${ownersOf(shapes, why)}`,
      EXPECTED_EXPORTS,
      error,
    )
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}

/** TensorFlow.js's own words for a kernel without a gradient. */
const NO_GRADIENT = /gradient function not found for (\w+)/

/** Computes the gradient of the file's logits. @throws UserError for anything that goes wrong */
export function runBackward<Result>(file: string, run: () => Result): Result {
  try {
    return run()
  } catch (error) {
    if (error instanceof UserError) throw error
    const why = reasonOf(error)
    const operation = NO_GRADIENT.exec(why)?.[1]
    throw operation === undefined
      ? wrongFile(file, `has no gradient: ${why}`, EXPECTED_EXPORTS, error)
      : wrongFile(file, `uses the operation ${operation}, which has no gradient`, OPERATIONS, error)
  }
}

const OPERATIONS = `${shipped('docs/reference/operations.md')} lists the operations that have one`

/** @param names the parameters' names in a compiled program */
export function unusedIn(file: string, names: readonly string[]): UserError {
  const own = Object.keys(asNamed(Object.fromEntries(names.map((name) => [name, null]))))
  const what = own.length === 1 ? `the parameter ${own[0]}` : `the parameters ${own.join(', ')}`
  return wrongFile(
    file,
    `has logits that do not depend on ${what}`,
    'use everything that `parameters` returns, or leave it out there',
  )
}

/** The message on one line. */
export function reasonOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error)
  return message.replace(/\s+/g, ' ').trim()
}

/** The line of the file that an error comes from, if known. */
function placeIn(file: string, error: unknown): string {
  const { stack = '' } = error instanceof Error ? error : {}
  const address = `${pathToFileURL(resolve(file)).href}:`
  const at = stack.indexOf(address)
  const line = at < 0 ? Number.NaN : Number.parseInt(stack.slice(at + address.length), 10)
  return Number.isNaN(line) ? '' : ` at line ${line}`
}

/** Naming more parameters than this would not help to find the wrong one. */
const FEW = 3

function ownersOf(shapes: Readonly<Record<string, readonly number[]>>, why: string): string {
  // TensorFlow.js writes shapes in either kind of brackets.
  const named = why.replaceAll(', ', ',')
  const isNamed = (shape: readonly number[]) => named.includes(`[${shape}]`) || named.includes(`(${shape})`)
  const owners = Object.entries(shapes).filter(([, shape]) => shape.length > 0 && isNamed(shape))
  if (owners.length === 0 || owners.length > FEW) return ''
  return ` (${owners.map(([name, shape]) => `parameter ${name} is [${shape}]`).join(', ')})`
}
