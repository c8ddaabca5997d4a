// Training on a GPU. A step is one program, or several with a base or a batch in parts.

import type { Tensor } from 'onnxruntime-node'
import type { BatchSettings } from '../../../protocol/inner/round-plan.js'
import type { InnerState } from '../../../protocol/ports/trainer.js'
import { sumOfSquares } from '../../../protocol/vectors/vector.js'
import { biasCorrections } from '../../model/adamw.js'
import { type Gradient, isFiniteStep, type StepMetrics, type TrainingSession } from '../engine.js'
import { microBatches, runningMean } from '../memory/micro-batches.js'
import {
  copyOf,
  type DevicePrograms,
  floats,
  fresh,
  idsOf,
  NEXT_STATE,
  named,
  numberOf,
  STATE,
  scalar,
  type Tensors,
} from './device-programs.js'
import type { Program } from './runtime.js'

export class DeviceTraining implements TrainingSession {
  /** theta, m and v, flat: on the host before the first step, on the device after it. */
  #state: readonly Tensor[]
  #updates: number

  constructor(
    private readonly programs: DevicePrograms,
    theta: Float32Array,
    inner: InnerState,
  ) {
    const { runtime } = programs
    // Copies, because ONNX Runtime does not accept shared memory, and the caller may change its buffers.
    this.#state = [theta, inner.m, inner.v].map((values) => floats(runtime, Float32Array.from(values)))
    this.#updates = inner.updates
  }

  step(tokens: Int32Array, learningRate: number, adamw?: BatchSettings): Promise<StepMetrics> {
    const rows = tokens.length / this.programs.model.rowLength
    const inputs = this.#stateAnd(learningRate, adamw)
    return this.programs.isOneProgram(rows)
      ? this.#whole(tokens, rows, inputs)
      : this.#inParts(tokens, inputs)
  }

  /** A whole step in one program, which does not change the state if loss or gradient is not finite. */
  async #whole(tokens: Int32Array, rows: number, inputs: Tensors): Promise<StepMetrics> {
    const program = await this.programs.step(rows)
    const feeds = { ...inputs, tokens: idsOf(this.programs.runtime, tokens, rows) }
    const { loss, norm } = await this.#advance(program, feeds, ['loss', 'norm'])
    const metrics = { loss: numberOf(loss), norm: numberOf(norm) }
    if (isFiniteStep(metrics)) this.#updates += 1
    return metrics
  }

  async #inParts(tokens: Int32Array, inputs: Tensors): Promise<StepMetrics> {
    const { loss, gradient } = await this.#differentiate(tokens)
    const metrics = await this.#update({ loss, norm: await this.#norm(gradient) }, gradient, inputs)
    gradient.dispose()
    return metrics
  }

  /**
   * Computes the gradient as a running mean: each micro-batch
   * moves it towards its own gradient, by its weight.
   */
  async #differentiate(tokens: Int32Array): Promise<{ loss: number; gradient: Tensor }> {
    const { model, microBatch, runtime } = this.programs
    const [theta] = this.#state
    let gradient: Tensor | null = null
    let mean = 0
    for (const part of microBatches(tokens, model, microBatch)) {
      const ids = this.programs.idsFor('gradient', part.tokens, tokens)
      const program = await this.programs.gradient(ids.dims[0])
      const own = await program.run({ theta, tokens: ids }, { loss: null, gradient: null })
      mean = runningMean(mean, numberOf(own.loss), part.weight)
      if (gradient === null) {
        gradient = own.gradient
        continue
      }
      const feeds: Tensors = { theta: gradient, anchor: own.gradient, strength: scalar(runtime, part.weight) }
      const { nextTheta } = await (await this.programs.pull()).run(feeds, { nextTheta: null })
      for (const tensor of [gradient, own.gradient]) tensor.dispose()
      gradient = nextTheta
    }
    return { loss: mean, gradient: gradient! }
  }

  async #norm(gradient: Tensor): Promise<number> {
    const { squares } = await (await this.programs.squares()).run({ gradient }, { squares: null })
    return Math.sqrt(numberOf(squares))
  }

  async #update(metrics: StepMetrics, gradient: Tensor, inputs: Tensors): Promise<StepMetrics> {
    if (!isFiniteStep(metrics)) return metrics
    const norm = scalar(this.programs.runtime, metrics.norm)
    await this.#advance(await this.programs.update(), { ...inputs, gradient, norm }, [])
    this.#updates += 1
    return metrics
  }

  #stateAnd(learningRate: number, adamw?: BatchSettings): Tensors {
    const { runtime } = this.programs
    const options = { ...this.programs.options, ...adamw }
    const [correction1, correction2] = biasCorrections(options, this.#updates + 1)
    const { split, beta1, beta2, weightDecay } = options
    const numbers = { learningRate, correction1, correction2, ...(split && { beta1, beta2, weightDecay }) }
    const scalars = Object.entries(numbers).map(([name, value]) => [name, scalar(runtime, value)])
    return { ...named(STATE, this.#state), ...Object.fromEntries(scalars) }
  }

  /** Runs a program that computes the next state, and returns its other outputs. */
  async #advance(program: Program, feeds: Tensors, others: readonly string[]): Promise<Tensors> {
    const { isResident } = this.programs
    // On the host, the next state overwrites the current one, whose values were already copied to the device.
    const next = isResident ? fresh(NEXT_STATE) : named(NEXT_STATE, this.#state)
    const outputs = await program.run(feeds, { ...next, ...fresh(others) })
    if (isResident) this.#replace(NEXT_STATE.map((name) => outputs[name]))
    return outputs
  }

  async gradient(tokens: Int32Array): Promise<Gradient> {
    const { loss, gradient } = await this.#differentiate(tokens)
    const norm = await this.#norm(gradient)
    const program = await this.programs.readBack(['gradient'])
    const outputs = await program.run({ gradient }, fresh([copyOf('gradient')]))
    gradient.dispose()
    return { loss, norm, gradient: outputs[copyOf('gradient')].data as Float32Array }
  }

  async update(values: Float32Array, learningRate: number, adamw?: BatchSettings): Promise<number> {
    const gradient = floats(this.programs.runtime, new Float32Array(values))
    const norm = Math.sqrt(sumOfSquares(values))
    await this.#update({ loss: 0, norm }, gradient, this.#stateAnd(learningRate, adamw))
    return norm
  }

  async pull(anchor: Float32Array, share: number): Promise<void> {
    const { runtime, isResident } = this.programs
    const [theta, ...moments] = this.#state
    const feeds = {
      theta,
      anchor: floats(runtime, Float32Array.from(anchor)),
      strength: scalar(runtime, share),
    }
    const program = await this.programs.pull()
    const { nextTheta } = await program.run(feeds, { nextTheta: isResident ? null : theta })
    if (isResident) theta.dispose()
    this.#state = [nextTheta, ...moments]
  }

  async read(): Promise<{ theta: Float32Array; inner: InnerState }> {
    const program = await this.programs.readBack(STATE)
    const outputs = await program.run(named(STATE, this.#state), fresh(STATE.map(copyOf)))
    const [theta, m, v] = STATE.map((name) => outputs[copyOf(name)].data as Float32Array)
    return { theta, inner: { m, v, updates: this.#updates } }
  }

  dispose(): void {
    this.#replace([])
  }

  #replace(state: readonly Tensor[]): void {
    for (const tensor of this.#state) tensor.dispose()
    this.#state = state
  }
}
