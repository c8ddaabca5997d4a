// Checks that the settings of a run are compatible with each other.

import { supportsMuon } from '../../inner/muon-work.js'
import { outerOptimizer, outerOptimizerNames } from '../../outer/optimizer.js'
import { needExactDownlink } from '../downlink.js'
import type { Problem } from '../issues.js'
import { presetNames } from '../model-schema.js'
import { nearest } from '../nearest.js'
import { outerSchema, runSchema } from '../run-schema.js'
import { dotted, type Path } from '../schema-keys.js'
import { group, isText, type Unvalidated } from '../unvalidated.js'

/** The settings of a run whose file sets none. */
export const defaults = runSchema.parse({})

/** Each kind of model has its own presets and sizes. */
export function model(file: Unvalidated): readonly Problem[] {
  const choice = group(group(file.run).model)
  const { kind = defaults.model.kind, preset = defaults.model.preset } = choice
  if (!isText(kind) || !isKind(kind)) return []
  const ownPresets: readonly string[] = presetNames[kind]
  const isOfOtherKind = isText(preset) && !ownPresets.includes(preset) && allPresets.includes(preset)
  const inapplicable = Object.keys(choice).filter((key) => kindsWith[key]?.includes(kind) === false)
  const lacksModule = kind === 'own' && choice.module === undefined
  return [
    ...(lacksModule
      ? [
          {
            path: ['run', 'model'],
            text: 'run.model.kind: own also needs run.model.module, the JavaScript file that defines the model',
          },
        ]
      : []),
    ...(isOfOtherKind
      ? [
          {
            path: ['run', 'model', 'preset'],
            text: `run.model.preset ${preset} is not available for run.model.kind: ${kind}; choose one of ${ownPresets.join(', ')}`,
          },
        ]
      : []),
    ...inapplicable.map((key) => ({
      path: ['run', 'model', key],
      text: `run.model.${key} does not apply to run.model.kind: ${kind}; remove it`,
    })),
  ]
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
  rope: ['llama', 'transformers'],
  normEpsilon: ['llama'],
  ownHead: ['llama'],
}

export function outer(file: Unvalidated): readonly Problem[] {
  const { inner, outer, hierarchy } = group(file.run)
  const isScheduled = group(inner).method === 'gradient'
  return [
    ...outerOptions(['run', 'outer'], isScheduled ? { learningRate: 1, ...group(outer) } : outer),
    ...outerOptions(['run', 'hierarchy', 'outer'], group(hierarchy).outer),
    ...compensation(group(file.run)),
  ]
}

/** Delay compensation requires every round to start from a complete version of the swarm. */
function compensation(run: Unvalidated): readonly Problem[] {
  const { compensation: lambda } = group(run.outer)
  if (typeof lambda !== 'number' || lambda <= 0) return []
  const others = ['hierarchy', 'fragments'].filter((key) => run[key] !== undefined)
  if (typeof run.roundsAhead === 'number' && run.roundsAhead > 0) others.push('roundsAhead')
  return others.map((key) => ({
    path: ['run', 'outer', 'compensation'],
    text: `run.outer.compensation is ${lambda}, but with run.${key} rounds do not start from a complete version of the swarm; remove one of them`,
  }))
}

/** Each outer optimizer checks its own options. */
function outerOptions(path: Path, raw: unknown): readonly Problem[] {
  const options = outerSchema.safeParse(raw ?? {}).data
  if (options === undefined) return []
  const { method } = options
  if (!outerOptimizerNames.includes(method)) {
    const near = nearest(method, outerOptimizerNames)
    const hint = near === null ? '' : ` (did you mean ${near}?)`
    const text = `${dotted(path)}.method must be one of ${outerOptimizerNames.join(', ')}, not "${method}"${hint}`
    return [{ path: [...path, 'method'], text }]
  }
  const { check, needs } = outerOptimizer(method)
  const missing = needs.filter((key) => group(raw)[key] === undefined)
  const problem = check(options)
  return [
    ...missing.map((key) => ({
      path: [...path, key],
      text: `${dotted([...path, key])} is missing: the default of ${options[key]} does not suit ${method}; set a value`,
    })),
    ...(problem === null ? [] : [{ path, text: `${dotted(path)}: ${problem}` }]),
  ]
}

export function compression(file: Unvalidated): readonly Problem[] {
  const { codec = defaults.compression.codec, density, downlink } = group(group(file.run).compression)
  if (density === undefined || downlink === 'topk' || !isText(codec) || codec === 'topk' || codec === 'auto')
    return []
  const text = `run.compression.density only applies to topk and auto, but run.compression.codec is ${codec}`
  return [{ path: ['run', 'compression', 'density'], text }]
}

export function downlink(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  const { downlink: codec } = group(run.compression)
  if (!isText(codec) || codec === 'fp32') return []
  return needExactDownlink
    .filter((key) => run[key])
    .map((key) => ({
      path: ['run', 'compression', 'downlink'],
      text: `run.compression.downlink is ${codec}, but with run.${key} workers need the exact model; remove one of them`,
    }))
}

/** A worker that continues from its own position finds it from the residual, which must then be whole. */
export function feedback(file: Unvalidated): readonly Problem[] {
  const { compression, fragments, roundsAhead, apart } = group(file.run)
  const { feedback: kept } = group(compression)
  if (typeof kept !== 'number' || kept === 1) return []
  const others = {
    fragments: fragments !== undefined,
    roundsAhead: Number(roundsAhead) > 0,
    apart: apart === 'train',
  }
  return Object.entries(others).flatMap(([key, isSet]) => {
    const text = `run.compression.feedback is ${kept}, but with run.${key} a worker continues from all that it has not sent; remove one of them`
    return isSet ? [{ path: ['run', 'compression', 'feedback'], text }] : []
  })
}

/** A cluster computes its reports from complete sets of parameters. */
export function fragments(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  if (run.fragments === undefined || run.hierarchy === undefined) return []
  const text = 'run.fragments cannot be combined with run.hierarchy; remove one of them'
  return [{ path: ['run', 'fragments'], text }]
}

export function synchronous(file: Unvalidated): readonly Problem[] {
  const { grace, roundsAhead } = group(file.run)
  if (grace !== 'all' || typeof roundsAhead !== 'number' || roundsAhead === 0) return []
  const text = `run.roundsAhead is ${roundsAhead}, but with run.grace: all every worker waits for the others; remove one of them`
  return [{ path: ['run', 'roundsAhead'], text }]
}

/**
 * A worker that trained on its own later sends everything it learned at once, as the difference
 * between two sets of parameters.
 */
export function apart(file: Unvalidated): readonly Problem[] {
  const { apart: rule, hierarchy, fragments, inner, outer: method } = group(file.run)
  if (rule !== 'train') return []
  const reasons: [string, boolean][] = [
    ['run.hierarchy, whose clusters always wait', hierarchy !== undefined],
    ['run.fragments, which sends only part of the parameters at a time', fragments !== undefined],
    [
      'run.inner.method: gradient, where workers do not update parameters themselves',
      group(inner).method === 'gradient',
    ],
    [
      'run.outer.compensation, which is for rounds that start from an old version',
      Number(group(method).compensation ?? 0) > 0,
    ],
  ]
  return reasons.flatMap(([reason, applies]) => {
    const text = `run.apart: train cannot be combined with ${reason}; remove one of them, or set run.apart: wait`
    return applies ? [{ path: ['run', 'apart'], text }] : []
  })
}

export function heldOut(file: Unvalidated): readonly Problem[] {
  const { data, stop, validation, merge } = group(file.run)
  if (group(data).heldOut !== 0) return []
  const needing = {
    'run.stop.loss': group(stop).loss !== undefined,
    'run.validation.by': group(validation).by !== undefined,
    [`run.merge: ${merge}`]: merge === 'better' || merge === 'sum',
  }
  return Object.entries(needing).flatMap(([key, isSet]) => {
    const text = `run.data.heldOut is 0, but ${key} needs a validation loss; remove one of them`
    return isSet ? [{ path: ['run', 'data', 'heldOut'], text }] : []
  })
}

/** Muon needs to know which parameters are the matrices of blocks. */
export function muon(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  const { kind = defaults.model.kind } = group(run.model)
  if (group(run.inner).method !== 'muon' || !isText(kind) || !isKind(kind) || supportsMuon({ kind }))
    return []
  const text = `run.inner.method: muon updates the matrices in the blocks of a gpt or llama, but run.model.kind is ${kind}; set run.inner.method: adamw`
  return [{ path: ['run', 'inner', 'method'], text }]
}

export function adapter(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  if (run.adapter === undefined) return []
  const { kind = defaults.model.kind } = group(run.model)
  const problems: Problem[] = []
  if (isText(kind) && isKind(kind) && !['gpt', 'llama', 'transformers'].includes(kind))
    problems.push({
      path: ['run', 'adapter'],
      text: `run.adapter is for the linear layers of a gpt or llama, but run.model.kind is ${kind}; train all weights with --set run.adapter=null`,
    })
  if (group(run.inner).method === 'muon')
    problems.push({
      path: ['run', 'inner', 'method'],
      text: 'run.inner.method: muon updates whole matrices, but run.adapter freezes them; set run.inner.method: adamw',
    })
  return problems
}

export function replay(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  if (!group(run.inner).replay) return []
  const why =
    run.adapter === undefined
      ? 'needs adapters (run.adapter)'
      : group(run.model).kind === 'transformers' && 'does not work with run.model.kind: transformers'
  return why ? [{ path: ['run', 'inner', 'replay'], text: `run.inner.replay ${why}; set it to 0` }] : []
}

/** Workers that send gradients do not update parameters themselves. */
export function gradients(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  const inner = group(run.inner)
  if (inner.method !== 'gradient') return []
  const { localSteps = defaults.localSteps, fragments, roundsAhead = 0 } = run
  const because = 'run.inner.method: gradient sends the gradient of one batch'
  const problems: Problem[] = []
  const { learningRate } = group(run.outer)
  if (typeof learningRate === 'number')
    problems.push({
      path: ['run', 'outer', 'learningRate'],
      text: `run.outer.learningRate is ${learningRate}, but ${because}, which the outer optimizer applies at the learning rate of run.inner; remove it`,
    })
  if (typeof localSteps === 'number' && localSteps !== 1)
    problems.push({
      path: ['run', 'localSteps'],
      text: `run.localSteps is ${localSteps}, but ${because}; set it to 1`,
    })
  if (inner.pull !== undefined)
    problems.push({
      path: ['run', 'inner', 'pull'],
      text: `run.inner.pull only applies to workers that take local steps, but ${because}; remove it`,
    })
  if (fragments !== undefined)
    problems.push({
      path: ['run', 'fragments'],
      text: `run.fragments only applies to workers that take local steps, but ${because}; remove it`,
    })
  if (typeof roundsAhead === 'number' && roundsAhead > 0)
    problems.push({
      path: ['run', 'roundsAhead'],
      text: `run.roundsAhead is ${roundsAhead}, but ${because}, from which no worker can continue on its own; remove it`,
    })
  return problems
}

export function stopRule(file: Unvalidated): readonly Problem[] {
  const stop = group(file.run).stop
  if (stop === undefined || stop === null || typeof stop !== 'object' || Array.isArray(stop)) return []
  if (Object.values(stop).some((value) => value !== null)) return []
  const text =
    'run.stop sets no limit; set at least one of versions, steps, tokens, epochs, loss, minutes, until'
  return [{ path: ['run', 'stop'], text }]
}
