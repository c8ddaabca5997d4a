// Defines an outer optimizer: a pure function from a state and a contribution to the next state.
import type { OuterConfig } from '../swarmfile/run-schema.js'
import type { Rule } from './rule.js'

/** What the outer optimizer sees, for all parameters or for a single fragment. It is never modified. */
export interface OuterState {
  /** Server parameters in fp32, as a flat array. */
  readonly theta: Float32Array
  /** The method's own vectors, each as long as theta, named as in `OuterMethod.slots`. */
  readonly slots: Readonly<Record<string, Float32Array>>
  /** The method's counter, either within the current cycle or in total; 0 for methods that do not count. */
  readonly phase: number
}

/** The settings of a step, with what the ledger says about its contribution. */
export type StepOptions = OuterConfig & {
  readonly contribution?: { readonly staleness: number; readonly steps: number }
}

/** One step. Anything that differs between contributions is in the scalars. */
export interface OuterStep {
  readonly rule: Rule
  readonly scalars: Readonly<Record<string, number>>
  /** Phase after the step. */
  readonly phase: number
}

/**
 * A method as defined by a file in this folder. Anything computed outside its formulas must give the same
 * result on every machine. This is true of additions, multiplications, divisions and square roots, but not of
 * `Math.pow` and `Math.exp`.
 */
export interface OuterMethod {
  readonly name: string
  readonly slots: readonly string[]
  /** Options whose defaults do not suit this method, so the swarm file has to set them. */
  readonly needs?: readonly (keyof OuterConfig)[]
  /** Returns why these options are refused and what to do, or null if they are accepted. */
  check?(options: OuterConfig): string | null
  /** Determines the step for the next contribution at this phase. */
  step(phase: number, options: StepOptions): OuterStep
}

/** A method that is ready to use. */
export interface OuterOptimizer extends Required<OuterMethod> {
  /**
   * The state after one pseudo-gradient (theta_start - theta_end), bit-identical on every machine. Vectors
   * that the step does not change are shared with the previous state.
   *
   * @param weight factor on the pseudo-gradient, from the ledger
   */
  apply(state: OuterState, g: Float32Array, weight: number, options: StepOptions): OuterState
}
