// Computes a gradient with int8 products for as long as it stays close to that of float32. Activations may grow outliers
// as a model trains, and those of published models have them from the start.

import { cosineSimilarity, mean } from '../../../base/statistics.js'
import type { compileInPlace, InPlaceProgram } from '../onnx/runtime.js'

type Compile = () => ReturnType<typeof compileInPlace>

/** A check costs about three steps. The first comes after those of a calibration. */
export const CHECKS = { first: 8, every: 256 }
/** The lowest mean cosine similarity of the matrices' gradients. Small models that train from scratch have over 0.99. */
const MIN_SIMILARITY = 0.98
/** The values of each matrix that are compared. */
const SAMPLED = 1024

export async function checkedGradient(
  compile: Readonly<Record<'int8' | 'float32', Compile>>,
  warn: (message: string) => void,
): Promise<InPlaceProgram> {
  let program = await compile.int8()
  let [runs, isAccurate] = [0, true]
  return async (feeds, outputs) => {
    // Each program keeps its activations' memory, and the plan has room for one.
    const sampleIn = async (precision: keyof typeof compile) => {
      await program.dispose()
      program = await compile[precision]()
      await program(feeds, outputs)
      return samplesOf(outputs)
    }
    if (!isAccurate || runs++ % CHECKS.every !== CHECKS.first) return program(feeds, outputs)
    const [exact, rounded] = [await sampleIn('float32'), await sampleIn('int8')]
    const similarity = mean(exact.map((one, at) => cosineSimilarity(one, rounded[at])))
    if (similarity >= MIN_SIMILARITY) return
    isAccurate = false
    warn(
      `int8 products change this model's gradient too much (cosine similarity ${similarity.toFixed(3)}), so this machine goes on in float32, which is slower`,
    )
    await sampleIn('float32')
  }
}

function samplesOf(outputs: Parameters<InPlaceProgram>[1]): number[][] {
  const matrices = Object.values(outputs).filter(({ dims, type }) => dims.length === 2 && type === 'float32')
  // Multiples of the golden ratio reach all rows and columns, whatever the shape.
  const places = Array.from({ length: SAMPLED }, (_, at) => (at * 0.6180339887498949) % 1)
  return matrices.map(({ data }) => places.map((place) => data[Math.floor(place * data.length)] as number))
}
