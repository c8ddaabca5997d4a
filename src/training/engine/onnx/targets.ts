// What the programs of each provider are made for. Engines and memory plans both take their graphs from here.
import { widenHalf } from '../../../protocol/vectors/half.js'
import type { Model } from '../../model/model.js'
import { cast } from '../trace/elementwise.js'
import { type Graph, GraphBuilder } from '../trace/graph.js'
import { Recording } from '../trace/recording.js'
import { lowerForCuda, lowerForWebgpu, lowerPlainly } from './lower-gpu.js'
import { compile, type Program, type Provider } from './runtime.js'
import { everyHalf } from './widening.js'

/** What the WebGPU device supports. Until it has been probed, graphs avoid 16-bit floats. */
export const webgpuFeatures: { hasHalves?: boolean } = {}

export const lowerFor: Readonly<Record<Provider, (graph: Graph) => Graph>> = {
  webgpu: (graph) => lowerForWebgpu(graph, webgpuFeatures.hasHalves),
  cuda: lowerForCuda,
  cpu: lowerPlainly,
}

/** Whether a base is on a GPU. A step then has separate gradient and update programs, so only one reads the base. */
export const hasBaseOnGpu = (provider: Provider, { base }: Model): boolean =>
  provider !== 'cpu' && base !== undefined

export const modelFor = (provider: Provider, model: Model): Model =>
  provider === 'cpu' ? model : { ...model, ...model.base?.onGpu() }

/** Whether WebGPU widens every finite 16-bit float exactly. A device may lack them, or flush the smallest to 0. */
export async function widensHalves(): Promise<boolean> {
  const [halves, builder] = [everyHalf(), new GraphBuilder()]
  const x = builder.constant(halves, { type: 'float16', shape: [halves.length] })
  const value = cast(new Recording(builder), x, 'float32')
  const graph = builder.finish([], [{ name: 'wide', value }])
  let program: Program | undefined
  try {
    program = await compile(graph, { provider: 'webgpu', device: 0, threads: 1, onDevice: false })
    const { data } = (await program.run({}, { wide: null })).wide
    return widenHalf(halves).every((exact, i) => data[i] === exact || !Number.isFinite(exact))
  } catch {
    return false
  } finally {
    await program?.dispose()
  }
}
