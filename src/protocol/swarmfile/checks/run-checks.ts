// Checks that the settings of a run are compatible with each other.

import { optimizerIn, outerOptimizerNames } from '../../outer/optimizer.js'
import { refusals } from '../combinations.js'
import { byFormulas } from '../formulas-schema.js'
import { gptPresets } from '../gpt-presets.js'
import { about, type Problem } from '../issues.js'
import { unfittingHeads } from '../llama-presets.js'
import { type ModelChoice, modelSchema, presetNames } from '../model-schema.js'
import { nearest } from '../nearest.js'
import { outerSchema, runSchema } from '../run-schema.js'
import { group, isText, list, type Unvalidated } from '../unvalidated.js'

/** The settings of a run whose file sets none. */
export const defaults = runSchema.parse({})

const combinations = (file: Unvalidated) => refusals(group(file.run))
export const runChecks = [combinations, model, unevenHeads, outer, compression, gradients, sites, stopRule]

/** Each kind of model has its own presets and sizes. */
function* model(file: Unvalidated): Iterable<Problem> {
  const choice = group(group(file.run).model)
  const { kind = defaults.model.kind, preset = defaults.model.preset } = choice
  if (!isText(kind) || !isKind(kind)) return
  const ownPresets: readonly string[] = presetNames[kind]
  if (kind === 'own' && choice.module === undefined)
    yield {
      path: ['run', 'model'],
      text: 'run.model.kind: own also needs run.model.module, the JavaScript file that defines the model',
    }
  if (isText(preset) && !ownPresets.includes(preset) && allPresets.includes(preset))
    yield about(
      'run.model.preset',
      `${preset} is not available for run.model.kind: ${kind}; choose one of ${ownPresets.join(', ')}`,
    )
  for (const key of Object.keys(choice))
    if (Object.hasOwn(kindsWith, key) && !kindsWith[key].includes(kind))
      yield about(`run.model.${key}`, `does not apply to run.model.kind: ${kind}; remove it`)
}

const isKind = (kind: string): kind is keyof typeof presetNames => Object.hasOwn(presetNames, kind)
const allPresets: readonly string[] = Object.values(presetNames).flat()

/** Keys that apply only to some kinds of model, with those kinds. */
const kindsWith: Readonly<Record<string, readonly string[]>> = {
  module: ['own'],
  width: ['gpt', 'llama', 'own', 'resnet', 'mlp', 'transformers'],
  layers: ['gpt', 'llama', 'own', 'resnet'],
  heads: ['gpt', 'llama', 'own'],
  headSize: ['gpt', 'llama', 'own'],
  context: ['gpt', 'llama', 'own', 'transformers'],
  keyHeads: ['llama'],
  hidden: ['llama'],
  variant: ['llama'],
  options: ['llama'],
  rope: ['llama', 'transformers'],
  normEpsilon: ['llama'],
  ownHead: ['llama'],
}

function unevenHeads(file: Unvalidated): readonly Problem[] {
  const choice = modelSchema.safeParse(group(file.run).model ?? {}).data
  const text = choice && headsProblem(choice)
  if (!text) return []
  return [
    { path: ['run', 'model', choice.heads === undefined ? 'width' : 'heads'], text: `run.model: ${text}` },
  ]
}

function headsProblem(choice: ModelChoice): string | null {
  if (choice.kind === 'llama') {
    const problem = unfittingHeads(choice)
    return problem && `${problem.text}; ${problem.remedy}`
  }
  if (choice.kind !== 'gpt' || !isPreset(choice.preset)) return null
  const { width, heads, headSize } = { ...gptPresets[choice.preset], ...choice }
  if (headSize !== undefined || width % heads === 0) return null
  return `${heads} heads do not evenly divide the width of ${width}; choose a width that is a multiple of ${heads}, or set run.model.headSize`
}

const isPreset = (preset: string): preset is keyof typeof gptPresets => Object.hasOwn(gptPresets, preset)

/** Each outer optimizer checks its own options. */
function* outer(file: Unvalidated): Iterable<Problem> {
  const { inner, outer } = group(file.run)
  const isScheduled = group(inner).method === 'gradient'
  const raw = isScheduled ? { learningRate: 1, ...group(outer) } : outer
  const options = outerSchema.safeParse(raw ?? {}).data
  if (options === undefined) return
  const { method, formulas } = options
  if (method === byFormulas && formulas === undefined)
    return yield about(
      'run.outer.method',
      'is formulas, but there are none; set run.outer.formulas.step, as in "theta = theta - lr * g"',
    )
  if (method !== byFormulas && formulas !== undefined)
    return yield about(
      'run.outer.formulas',
      `does not apply to the method ${method}; set run.outer.method: formulas, or remove it`,
    )
  if (method !== byFormulas && !outerOptimizerNames.includes(method)) {
    const near = nearest(method, [...outerOptimizerNames, byFormulas])
    const hint =
      near === null
        ? '; for your own, set it to formulas and write them in run.outer.formulas'
        : ` (did you mean ${near}?)`
    return yield about(
      'run.outer.method',
      `must be one of ${outerOptimizerNames.join(', ')}, not "${method}"${hint}`,
    )
  }
  const { check, needs } = optimizerIn(options)
  for (const key of needs)
    if (group(raw)[key] === undefined)
      yield about(
        `run.outer.${key}`,
        `is missing: the default of ${options[key]} does not suit ${method}; set a value`,
      )
  const problem = check(options)
  if (problem !== null) yield { path: ['run', 'outer'], text: `run.outer: ${problem}` }
}

function compression(file: Unvalidated): readonly Problem[] {
  const { codec = defaults.compression.codec, density, downlink } = group(group(file.run).compression)
  if (density === undefined || downlink === 'topk' || !isText(codec) || codec === 'topk' || codec === 'auto')
    return []
  const text = `run.compression.density only applies to topk and auto, but run.compression.codec is ${codec}`
  return [{ path: ['run', 'compression', 'density'], text }]
}

function* sites(file: Unvalidated): Iterable<Problem> {
  const data = group(group(file.run).data)
  if (data.at === 'home') return
  const unused = 'only applies to a private run; add --private, or remove it'
  for (const key of ['shares', 'homeSteps', 'leastTokens'])
    if (data[key] !== undefined) yield about(`run.data.${key}`, unused)
  for (const [at, peer] of list(file.peers).entries())
    if (group(peer).corpus !== undefined) yield about(`peers.${at}.corpus`, unused)
}

/** Workers that send gradients do not update parameters themselves. */
function* gradients(file: Unvalidated): Iterable<Problem> {
  const { inner, outer, localSteps = defaults.localSteps } = group(file.run)
  if (group(inner).method !== 'gradient') return
  const because = 'run.inner.method: gradient sends the gradient of one batch'
  const { learningRate } = group(outer)
  if (typeof learningRate === 'number')
    yield about(
      'run.outer.learningRate',
      `is ${learningRate}, but ${because}, which the outer optimizer applies at the learning rate of run.inner; remove it`,
    )
  if (typeof localSteps === 'number' && localSteps !== 1)
    yield about('run.localSteps', `is ${localSteps}, but ${because}; set it to 1`)
}

function stopRule(file: Unvalidated): readonly Problem[] {
  const stop = group(file.run).stop
  if (stop === undefined || stop === null || typeof stop !== 'object' || Array.isArray(stop)) return []
  if (Object.values(stop).some((value) => value !== null)) return []
  const text =
    'run.stop sets no limit; set at least one of versions, steps, tokens, epochs, loss, minutes, until'
  return [{ path: ['run', 'stop'], text }]
}
