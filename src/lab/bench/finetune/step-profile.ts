// Shows where the time of a gradient goes on the CPU, with the profiler of ONNX Runtime.

import { mkdtempDisposable, readdir, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { sum } from '../../../base/statistics.js'
import { viewOf } from '../../../protocol/vectors/layout.js'
import { registerGradients } from '../../../training/engine/gradients.js'
import { int8Layout } from '../../../training/engine/int8/layout.js'
import { INT8_PRODUCT } from '../../../training/engine/int8/operators.js'
import { HostPrograms } from '../../../training/engine/onnx/host-programs.js'
import { modelFile } from '../../../training/engine/onnx/model-file.js'
import { loadRuntime, onCpu, sessionOptions } from '../../../training/engine/onnx/runtime.js'
import type { Model } from '../../../training/model/model.js'

export interface ProfileRow {
  readonly part: string
  readonly share: number
}

/** An entry of the profiler's file. Each input maps its element type to its shape. */
interface ProfileEvent {
  readonly cat: string
  readonly dur: number
  readonly args: { op_name: string; input_type_shape: Record<string, number[]>[] }
}

/** The first run allocates memory, and does not count. */
const RUNS = 3

/** The share of each kind of work in the gradient of one row, the largest first. */
export async function profileGradient(
  model: Model,
  theta: Float32Array,
  row: Int32Array,
): Promise<ProfileRow[]> {
  registerGradients()
  const programs = new HostPrograms(await loadRuntime(), model, 1, 1, null)
  const { graph, feedsFor } = await programs.gradient(1)
  const leaves = programs.leaves(graph, (index) => viewOf(theta, model.layout.tensors[index]).slice())
  await using folder = await mkdtempDisposable(join(tmpdir(), 'skein-profile-'))
  const session = await programs.runtime.InferenceSession.create(modelFile(graph), {
    ...sessionOptions(graph, onCpu(1)),
    enableProfiling: true,
    profileFilePrefix: join(folder.path, 'gradient'),
  })
  for (let run = 0; run < RUNS; run++) await session.run({ ...leaves, ...feedsFor(row) })
  session.endProfiling()
  await session.release()
  const [name] = await readdir(folder.path)
  const events: ProfileEvent[] = JSON.parse(await readFile(join(folder.path, name), 'utf8'))
  const operators = events.filter(({ cat }) => cat === 'Node')
  return sharesOf(operators.slice(operators.length / RUNS), model)
}

function sharesOf(events: readonly ProfileEvent[], model: Model): ProfileRow[] {
  const total = sum(events.map(({ dur }) => dur))
  const head = [...int8Layout(model.base!).groups.values()].at(-1)!
  const ofHead = head.layers.map(({ source }) => source.shape.join())
  const shares = new Map<string, number>()
  for (const event of events) {
    const part = partOf(event, ofHead)
    shares.set(part, (shares.get(part) ?? 0) + event.dur / total)
  }
  return Array.from(shares, ([part, share]) => ({ part, share })).sort((a, b) => b.share - a.share)
}

const operatorsOf = {
  'int8 products': [INT8_PRODUCT],
  'maxima and rounding': ['ReduceMax', 'ReduceMin', 'QuantizeLinear'],
  softmax: ['Softmax'],
  'copies and reshapes': [
    'Concat',
    'Expand',
    'Gather',
    'Reshape',
    'ScatterND',
    'Slice',
    'Split',
    'Transpose',
  ],
}

/** @param ofHead the shapes of the output layer's parts */
function partOf(
  { args: { op_name: operator, input_type_shape: inputs } }: ProfileEvent,
  ofHead: readonly string[],
): string {
  if (operator === 'MatMul' || operator === 'FusedMatMul') {
    // Only attention has a batch of matrices, and a Hadamard matrix is square.
    const [right] = Object.values(inputs[1])
    if (right.length > 2) return 'products of attention'
    if (ofHead.includes(right.join())) return 'float32 products of the head'
    return right[0] === right[1] ? 'Hadamard rotations' : 'products of adapters'
  }
  const listed = Object.entries(operatorsOf).find(([, operators]) => operators.includes(operator))
  return listed?.[0] ?? 'norms and elementwise operators'
}
