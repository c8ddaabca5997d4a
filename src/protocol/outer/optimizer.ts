// The outer optimizers by name, and the initial state of a run.
import { memoized } from '../../base/memoized.js'
import { UserError } from '../../base/user-error.js'
import { byFormulas, type Formulas } from '../swarmfile/formulas-schema.js'
import { nearest } from '../swarmfile/nearest.js'
import type { OuterConfig } from '../swarmfile/run-schema.js'
import { compute } from '../vectors/elementwise.js'
import { apart } from './apart.js'
import { adam } from './optimizers/adam.js'
import { adamw } from './optimizers/adamw.js'
import { bufferedNesterov } from './optimizers/buffered-nesterov.js'
import { bufferedSgd } from './optimizers/buffered-sgd.js'
import { delayedNesterov, type TunedStep, tunedStep } from './optimizers/delayed-nesterov.js'
import { momentum } from './optimizers/momentum.js'
import { nesterov } from './optimizers/nesterov.js'
import { sgd } from './optimizers/sgd.js'
import type { OuterMethod, OuterOptimizer, OuterState } from './strategy.js'
import { userMethod } from './user-method.js'

export type { OuterOptimizer, OuterState, OuterStep } from './strategy.js'

/** All available methods. Add new ones here. */
const methods: readonly OuterMethod[] = [
  sgd,
  momentum,
  nesterov,
  adam,
  adamw,
  bufferedSgd,
  bufferedNesterov,
  delayedNesterov,
]
const optimizers = methods.map(optimizerOf)
/** Merges what a worker trained without a leader. */
const takingIn = optimizerOf(apart)
export const outerOptimizerNames: readonly string[] = optimizers.map(({ name }) => name)

/** @throws UserError listing all methods, and suggesting the closest one, if the name is unknown */
export function outerOptimizer(name: string): OuterOptimizer {
  const found = optimizers.find((optimizer) => optimizer.name === name)
  if (found !== undefined) return found
  const near = nearest(name, outerOptimizerNames)
  const guess = near === null ? '' : `did you mean '${near}'? `
  throw new UserError(
    'config',
    `there is no outer optimizer '${name}' (run.outer.method)`,
    `${guess}use one of: ${outerOptimizerNames.join(', ')}`,
  )
}

export type OptimizerChoice = Pick<OuterConfig, 'method' | 'formulas'>

/** Kernels are compiled once per rule, so the same formulas have to give the same rules. */
const userOptimizer = memoized((formulas: Formulas) => optimizerOf(userMethod(formulas)))

/** The optimizer of a run. @throws like `outerOptimizer` */
export const optimizerIn = ({ method, formulas }: OptimizerChoice): OuterOptimizer =>
  method === byFormulas && formulas !== undefined ? userOptimizer(formulas) : outerOptimizer(method)

/** What takes the step of a contribution: the run's method, unless it is a merge or the recipe chose the step. */
export function optimizerFor(outer: OptimizerChoice, isApart: boolean, tuned?: TunedStep): OuterOptimizer {
  if (isApart) return takingIn
  if (tuned === undefined) return optimizerIn(outer)
  return optimizerOf({ ...delayedNesterov, step: (phase) => tunedStep(phase, tuned) })
}

/** The state before the first contribution: a copy of `theta`, slots filled with zeros, and phase 0. */
export function initialState(theta: Float32Array, optimizer: OuterOptimizer): OuterState {
  const slots = Object.fromEntries(optimizer.slots.map((slot) => [slot, new Float32Array(theta.length)]))
  return { theta: theta.slice(), slots, phase: 0 }
}

function optimizerOf(method: OuterMethod): OuterOptimizer {
  return {
    needs: [],
    check: () => null,
    ...method,
    apply({ theta, slots, phase }, g, weight, options) {
      const { rule, scalars, phase: next } = method.step(phase, options)
      const zeros = (names: readonly string[]) =>
        Object.fromEntries(names.map((name) => [name, new Float32Array(theta.length)]))
      const written = zeros(rule.writes)
      compute(rule.formulas, { ...scalars, weight, ...slots, theta, g }, written)
      const changed = { ...written, ...zeros(rule.clears) }
      const { theta: newTheta = theta, ...newSlots } = changed
      return { theta: newTheta, slots: { ...slots, ...newSlots }, phase: next }
    },
  }
}

/** Whether the method treats every Nth contribution differently. */
export const hasCycle = ({ method, formulas }: OuterConfig): boolean =>
  formulas ? formulas.milestone !== undefined : outerOptimizer(method).slots.includes('buffer')
