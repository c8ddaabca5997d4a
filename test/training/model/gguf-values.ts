// Puts the slices of a tensor for llama.cpp together.
import type { GgufTensor } from '../../../src/training/model/pretrained/gguf.js'

export async function valuesOf(tensor: GgufTensor): Promise<Float32Array> {
  const slices: number[][] = []
  for await (const slice of tensor.slices()) slices.push([...slice])
  return Float32Array.from(slices.flat())
}
