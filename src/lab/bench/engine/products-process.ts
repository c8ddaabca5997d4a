// Measures matrix products in ONNX Runtime, in a separate
// process. They show the maximum speed of the machine.
import '../../../base/node/no-debugger.js'
import {
  type CompileOptions,
  compile,
  loadRuntime,
  type Provider,
  tensorFor,
} from '../../../training/engine/onnx/runtime.js'
import { type Graph, GraphBuilder } from '../../../training/engine/trace/graph.js'
import { serve } from '../serve.js'

/** On a GPU, starting a run takes longer than a product, so each run computes many. */
const PRODUCTS_PER_RUN: Readonly<Record<Provider, number>> = { cpu: 1, webgpu: 16, cuda: 16 }
const MIN_RUNS = 2
const MIN_MS = 200

await serve(async () => {
  const options: CompileOptions = { ...JSON.parse(process.argv[2]), onDevice: false }
  await loadRuntime()
  const known = new Map<number, Promise<() => Promise<void>>>()
  return {
    ready: {},
    handlers: {
      sgemm: async ({ size }) => {
        const multiply = await known.getOrInsertComputed(size, () => compiledProducts(size, options))
        const flops = PRODUCTS_PER_RUN[options.provider] * 2 * size ** 3
        return { gflops: flops / (await fastestMs(multiply)) / 1e6 }
      },
    },
  }
})

async function compiledProducts(size: number, options: CompileOptions): Promise<() => Promise<void>> {
  const runtime = await loadRuntime()
  const graph = productsGraph(size, options.provider)
  const program = await compile(graph, options)
  const fed = graph.inputs.map(({ name }) => [name, tensorFor(runtime, graph, name, randomMatrix(size))])
  const feeds = Object.fromEntries(fed)
  const corner = tensorFor(runtime, graph, 'corner')
  return async () => {
    await program.run(feeds, { corner })
  }
}

/**
 * Computes a b, (a b) b and so on, each [size, size]. Only a corner of the last product leaves the device. On
 * a GPU, a and b are constants, so their transfer does not count. On a CPU they are inputs: constants would
 * be rearranged for speed, which is not possible for the intermediate results of a training step.
 */
function productsGraph(size: number, provider: Provider): Graph {
  const graph = new GraphBuilder()
  const square = { type: 'float32', shape: [size, size] } as const
  const matrix = (name: string) =>
    provider === 'cpu' ? graph.input(name, square) : graph.constant(randomMatrix(size), square)
  const [a, b] = [matrix('a'), matrix('b')]
  let product = a
  for (let i = 0; i < PRODUCTS_PER_RUN[provider]; i++)
    [product] = graph.node('MatMul', [product, b], {}, [square])
  const [starts, ends] = [0n, 1n].map((at) =>
    graph.constant(BigInt64Array.of(at, at), { type: 'int64', shape: [2] }),
  )
  const [corner] = graph.node('Slice', [product, starts, ends], {}, [{ type: 'float32', shape: [1, 1] }])
  const inputs = provider === 'cpu' ? [a, b].map((value, i) => ({ name: 'ab'[i], value })) : []
  return graph.finish(inputs, [{ name: 'corner', value: corner }])
}

/** Elements have mean 0 and variance 1 / size, so repeated products neither grow nor vanish. */
function randomMatrix(size: number): Float32Array {
  const bound = Math.sqrt(3 / size)
  return new Float32Array(size * size).map(() => (2 * Math.random() - 1) * bound)
}

async function fastestMs(work: () => Promise<void>): Promise<number> {
  await work()
  let [best, spent, runs] = [Number.POSITIVE_INFINITY, 0, 0]
  while (spent < MIN_MS || runs < MIN_RUNS) {
    const start = performance.now()
    await work()
    const ms = performance.now() - start
    best = Math.min(best, ms)
    spent += ms
    runs += 1
  }
  return best
}
