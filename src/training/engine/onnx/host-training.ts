// Compiled training steps on the CPU. Parameters, moments and gradient are flat buffers in this process.
// Programs read and write them through views and kernels update them in place, so a step copies none of them.

import { sum } from '../../../base/statistics.js'
import type { WritableHandle } from '../../../base/vectors.js'
import type { BatchSettings } from '../../../protocol/inner/round-plan.js'
import type { InnerState } from '../../../protocol/ports/trainer.js'
import { biasCorrections } from '../../model/adamw.js'
import type { InnerOptions, MuonPart } from '../../model/muon.js'
import {
  type Gradient,
  isFiniteStep,
  type SessionState,
  type StepMetrics,
  type TrainingSession,
} from '../engine.js'
import { microBatches, runningMean } from '../memory/micro-batches.js'
import type { Graph } from '../trace/graph.js'
import type { HostAddition } from '../trace/scatter.js'
import type { FlatBuffers } from './flat-buffers.js'
import type { HostPrograms, Tensors } from './host-programs.js'
import { gradientName, muonPrefixes } from './programs.js'
import { tensorFor } from './runtime.js'

/**
 * Indexes of the buffers. The last one, for the gradient of
 * a single micro-batch, exists only if there are several.
 */
const THETA = 0
const M = 1
const V = 2
const GRADIENT = 3
const PARTIAL = 4

/** Number of buffers needed for training. */
export const buffersFor = (microBatch: number): number => (Number.isFinite(microBatch) ? 5 : 4)

export class HostTraining implements TrainingSession {
  readonly #fetches = new Map<Graph, Tensors[]>()
  #muonTensors: readonly [feeds: Tensors, outputs: Tensors] | null = null
  readonly state: SessionState
  /**
   * Whether the buffers were returned. This must happen only
   * once, as another session may be using them afterwards.
   */
  #isOver = false

  /** @param giveBack receives the buffers when the session ends */
  constructor(
    private readonly programs: HostPrograms,
    private readonly options: InnerOptions,
    private readonly buffers: FlatBuffers,
    private readonly giveBack: (buffers: FlatBuffers) => void,
    theta: Float32Array,
    inner: InnerState,
  ) {
    buffers.write(THETA, theta)
    buffers.write(M, inner.m)
    buffers.write(V, inner.v)
    const handle = (buffer: number): WritableHandle => ({
      length: programs.model.layout.size,
      read: async (from, to) => buffers.read(buffer, from, to),
      set: (values, at) => buffers.write(buffer, values, at),
    })
    this.state = { theta: handle(THETA), m: handle(M), v: handle(V), updates: inner.updates }
  }

  async step(
    tokens: Int32Array,
    learningRate: number,
    adamw?: BatchSettings,
    _onIdle?: () => void,
    onPart?: () => void,
  ): Promise<StepMetrics> {
    const loss = await this.#differentiate(tokens, onPart)
    const norm = this.#norm()
    const metrics = { loss, norm }
    if (isFiniteStep(metrics)) await this.#update(norm, learningRate, { ...this.options, ...adamw })
    return metrics
  }

  /** Returns the loss, and stores its gradient in GRADIENT. */
  async #differentiate(tokens: Int32Array, onPart?: () => void): Promise<number> {
    const { model, microBatch } = this.programs
    let mean = 0
    for (const part of microBatches(tokens, model, microBatch)) {
      onPart?.()
      const into = part.first === 0 ? GRADIENT : PARTIAL
      const loss = await this.#differentiatePart(part.tokens, part.rows, into)
      mean = runningMean(mean, loss, part.weight)
      // GRADIENT is a running mean too: each micro-batch moves it towards its own gradient, by its weight.
      if (into === PARTIAL) this.#lerp(GRADIENT, PARTIAL, part.weight)
    }
    return mean
  }

  /** Returns the loss of one micro-batch, and stores its gradient in the given buffer. */
  async #differentiatePart(tokens: Int32Array, rows: number, into: number): Promise<number> {
    const { model } = this.programs
    const program = await this.programs.gradient(rows)
    const leaves = this.programs.leaves(program.graph, (index) => {
      return this.buffers.view(THETA, model.layout.tensors[index])
    })
    const outputs = this.#outputs(program.graph, into)
    await program.run({ ...leaves, ...program.feedsFor(tokens) }, outputs)
    for (const addition of program.additions) addRows(addition, outputs)
    return outputs.loss.data[0] as number
  }

  /** Output tensors of the gradient program. Those for the gradient are views of a buffer. */
  #outputs(graph: Graph, buffer: number): Tensors {
    const known = this.#fetches.get(graph) ?? []
    this.#fetches.set(graph, known)
    known[buffer] ??= this.#makeOutputs(graph, buffer)
    return known[buffer]
  }

  #makeOutputs(graph: Graph, buffer: number): Tensors {
    const { runtime, model } = this.programs
    const views = new Map(
      model.layout.tensors.map((tensor) => [gradientName(tensor.name), this.buffers.view(buffer, tensor)]),
    )
    const named = graph.outputs.map(
      ({ name }) => [name, tensorFor(runtime, graph, name, views.get(name))] as const,
    )
    return Object.fromEntries(named)
  }

  #norm(): number {
    const { parts } = this.buffers
    return Math.sqrt(
      sum(parts.map(({ kernels, pointers, length }) => kernels.squares(pointers[GRADIENT], length))),
    )
  }

  /** Moves one buffer towards another, by this fraction of the distance. */
  #lerp(moved: number, towards: number, share: number): void {
    for (const { kernels, pointers, length } of this.buffers.parts)
      kernels.lerp(pointers[moved], pointers[towards], length, share)
  }

  async #update(norm: number, learningRate: number, options: InnerOptions): Promise<void> {
    const { beta1, beta2, epsilon, clip, weightDecay } = options
    this.state.updates += 1
    const [correction1, correction2] = biasCorrections(options, this.state.updates)
    const clipped = norm > clip ? clip / norm : 1
    const scale2 = 1 / correction2
    const rate = learningRate / correction1
    const { sections } = this.buffers
    const { model, muon } = this.programs
    const shrinkAt = (offset: number) => (offset < model.layout.decayed ? 1 - learningRate * weightDecay : 1)
    const ofMuon = sections.filter(({ offset }) => muon !== null && offset >= muon.first && offset < muon.end)
    for (const { kernels, pointers, offset, length } of sections.filter((one) => !ofMuon.includes(one))) {
      const [theta, m, v, gradient] = pointers
      const shrink = shrinkAt(offset)
      kernels.adamw(theta, m, v, gradient, length, clipped, beta1, beta2, scale2, epsilon, rate, shrink)
    }
    if (muon === null) return
    // As muon in src/training/model/muon.ts. The gradient's buffer takes Nesterov's momentum, and then its direction.
    for (const { kernels, pointers, length } of ofMuon) {
      kernels.mix(pointers[M], pointers[GRADIENT], length, beta1, (1 - beta1) * clipped)
      kernels.mix(pointers[GRADIENT], pointers[M], length, (1 - beta1) * clipped, beta1)
    }
    await this.#orthogonalize(muon)
    for (const { kernels, pointers, offset, length } of ofMuon)
      kernels.mix(pointers[THETA], pointers[GRADIENT], length, shrinkAt(offset), -learningRate)
  }

  /** Overwrites momenta and sketches in place. That is safe, as each output is computed after its input has been read. */
  async #orthogonalize(part: MuonPart): Promise<void> {
    const { run, graph } = await this.programs.directions(part)
    const views = (ofGradient: string, ofSketch: string): Tensors => {
      const named = part.tensors.flatMap((tensor) => {
        const view = (prefix: string, buffer: number) => {
          const name = prefix + tensor.name
          return [name, tensorFor(this.programs.runtime, graph, name, this.buffers.view(buffer, tensor))]
        }
        return [
          view(ofGradient, GRADIENT),
          ...(part.whitened.includes(tensor.name) ? [view(ofSketch, V)] : []),
        ]
      })
      return Object.fromEntries(named)
    }
    const { momentum, sketch, direction, nextSketch } = muonPrefixes
    this.#muonTensors ??= [views(momentum, sketch), views(direction, nextSketch)]
    await run(...this.#muonTensors)
  }

  async gradient(tokens: Int32Array): Promise<Gradient> {
    const loss = await this.#differentiate(tokens)
    return { loss, norm: this.#norm(), gradient: this.buffers.read(GRADIENT) }
  }

  async update(gradient: Float32Array, learningRate: number, adamw?: BatchSettings): Promise<number> {
    this.buffers.write(GRADIENT, gradient)
    const norm = this.#norm()
    if (Number.isFinite(norm)) await this.#update(norm, learningRate, { ...this.options, ...adamw })
    return norm
  }

  async pull(anchor: Float32Array, share: number): Promise<void> {
    // The gradient is not needed between steps, so its buffer can hold the anchor.
    this.buffers.write(GRADIENT, anchor)
    this.#lerp(THETA, GRADIENT, share)
  }

  async read(): Promise<{ theta: Float32Array; inner: InnerState }> {
    const inner = { m: this.buffers.read(M), v: this.buffers.read(V), updates: this.state.updates }
    return { theta: this.buffers.read(THETA), inner }
  }

  dispose(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.giveBack(this.buffers)
  }
}

/** Adds row n to the row with the index ids[n]. */
function addRows({ to, ids, rows }: HostAddition, outputs: Tensors): void {
  const target = outputs[to].data as Float32Array
  const indices = outputs[ids].data as Int32Array
  const values = outputs[rows].data as Float32Array
  const width = values.length / indices.length
  for (let n = 0; n < indices.length; n++) {
    const into = indices[n] * width
    const from = n * width
    for (let i = 0; i < width; i++) target[into + i] += values[from + i]
  }
}
