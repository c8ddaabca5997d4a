// Loads a custom language model: a JavaScript file that defines its parameters and computes logits from
// tokens. It is never downloaded from other peers: everyone who joins needs the same file.
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Hash, hash } from '../../../base/ids.js'
import { digestOfPath } from '../../../base/node/path-digest.js'
import { fillNormal } from '../../../base/random-stream.js'
import { isObject } from '../../../base/records.js'
import { shipped } from '../../../base/shipped-files.js'
import { UserError } from '../../../base/user-error.js'
import type { ModelChoice } from '../../../protocol/swarmfile/model-schema.js'
import { nearest } from '../../../protocol/swarmfile/nearest.js'
import { layOut, viewOf } from '../../../protocol/vectors/layout.js'
import { type Architecture, textRows } from '../architecture.js'
import type { ModelConfig } from '../config.js'
import { reasonOf, runExport, wrongFile } from './errors.js'
import type { CustomModule, CustomParameter } from './exports.js'
import { programName } from './names.js'

/** In a configuration from another machine, the hash of the file stands in place of its path. */
const content = /^[0-9a-f]{64}$/

const loaded = new Map<string, CustomModule>()

/**
 * Imports the file of a custom model; does nothing for other kinds.
 *
 * @throws UserError if it is not a valid one
 */
export async function loadCustomModel({ kind, module }: ModelChoice): Promise<void> {
  if (kind !== 'own' || loaded.has(pathOf(module))) return
  const path = pathOf(module)
  contentOfModule(path)
  let exported: Partial<CustomModule>
  try {
    exported = await import(pathToFileURL(resolve(path)).href)
  } catch (cause) {
    const remedy = cause instanceof SyntaxError ? `\`node --check ${path}\` shows where` : AS_OURS
    throw wrongFile(path, `cannot be loaded: ${reasonOf(cause)}`, remedy, cause)
  }
  const { parameters, logits } = exported
  if (typeof parameters !== 'function' || typeof logits !== 'function')
    throw new UserError('config', `${path} does not export \`parameters\` and \`logits\``, AS_OURS)
  loaded.set(path, { file: path, parameters, logits })
}

const AS_OURS = `write it like ${shipped('peers/own-model.mjs')}, and give its path in run.model.module`

/** Returns a model that `loadCustomModel` has loaded. */
export function customModule(module: string | undefined): CustomModule {
  const found = loaded.get(pathOf(module))
  if (found === undefined) throw new Error(`the model of ${module} was not loaded`)
  return found
}

function pathOf(module: string | undefined): string {
  if (module !== undefined && !content.test(module)) return module
  throw new UserError(
    'config',
    'the run trains a custom model, but this machine was not told which file contains it',
    'get the file from whoever started the run, look at what it does, and pass it with --model',
  )
}

const PLACE = 'check run.model.module or --model; paths are relative to the folder in which skein is started'

/** Hash of the file, by which all peers of a run identify it. @throws UserError if there is none */
export function contentOfModule(module: string): Hash {
  if (content.test(module)) return hash(module)
  try {
    return digestOfPath(module)
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException
    const why = code === 'ENOENT' ? '' : `: ${message}`
    throw new UserError('config', `there is no model at ${module}${why}`, PLACE, { cause })
  }
}

export function customArchitecture(config: ModelConfig, module: CustomModule): Architecture {
  const given = Object.entries(parametersOf(config, module)).map(
    ([name, one]) => [programName(name), one] as const,
  )
  const layout = layOut(given.map(([name, { shape }]) => ({ name, shape, decayed: shape.length > 1 })))
  const initial = new Map<string, CustomParameter>(given)
  return {
    layout,
    ...textRows(config.context),
    vocabulary: config.vocabulary,
    initial: (seed) => {
      const theta = new Float32Array(layout.size)
      for (const [index, tensor] of layout.tensors.entries()) {
        const { deviation, value = 0 } = initial.get(tensor.name)!
        if (deviation === undefined) viewOf(theta, tensor).fill(value)
        else fillNormal(viewOf(theta, tensor), deviation, seed, index)
      }
      return theta
    },
  }
}

/** Replaces the path of a model's file with its hash, which is the same on every machine. */
export const portableModel = (model: ModelChoice): ModelChoice =>
  model.module === undefined ? model : { ...model, module: contentOfModule(model.module) }

const keys = ['shape', 'deviation', 'value'] satisfies (keyof CustomParameter)[]

const REMEDY =
  'give every parameter a `shape`, and either the `deviation` of its normal initial values or a single `value`'

/** @throws UserError that names the invalid parameter */
function parametersOf(
  config: ModelConfig,
  { file, parameters }: CustomModule,
): Readonly<Record<string, CustomParameter>> {
  const given: unknown = runExport(file, 'parameters', () => parameters(config))
  if (!isObject(given) || Object.keys(given).length === 0)
    throw wrongFile(file, 'defines no parameters', REMEDY)
  for (const [name, parameter] of Object.entries(given)) {
    const problem = problemOf(parameter)
    if (problem !== null) {
      throw new UserError('config', `the parameter ${name} in ${file} ${problem}`, REMEDY)
    }
  }
  return given as Record<string, CustomParameter>
}

function problemOf(parameter: unknown): string | null {
  if (!isObject(parameter)) return `is ${told(parameter)}, not an object`
  const unknown = Object.keys(parameter).find((key) => !keys.some((known) => known === key))
  if (unknown !== undefined) {
    const meant = nearest(unknown, keys)
    return `has the unknown key \`${unknown}\`${meant === null ? '' : `; did you mean \`${meant}\`?`}`
  }
  const { shape, deviation, value } = parameter
  if (shape === undefined) return 'has no shape'
  if (!Array.isArray(shape) || !shape.every((extent) => Number.isSafeInteger(extent) && extent > 0)) {
    return `has the shape ${told(shape)}, which is not a list of positive integers`
  }
  if (deviation !== undefined && value !== undefined) return 'has both a `deviation` and a `value`'
  if (deviation !== undefined && !(isNumber(deviation) && deviation >= 0)) {
    return `has the deviation ${told(deviation)}, which is not a number of at least 0`
  }
  return value === undefined || isNumber(value) ? null : `has the value ${told(value)}, which is not a number`
}

const isNumber = (value: unknown): value is number => Number.isFinite(value)

/** Formats a value for a message, including NaN, which JSON cannot represent. */
function told(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(told).join(', ')}]`
  return typeof value === 'number' ? String(value) : (JSON.stringify(value) ?? String(value))
}
