// The names of the engines, and which of them can select one of several GPUs.
import { UserError } from '../../base/user-error.js'

/**
 * `auto` chooses the fastest that works. The `onnx-...` engines compile the training step, for the CPU or a
 * GPU. `tensorflow` is the native TensorFlow library, `torch` is PyTorch, `wasm` works everywhere, and `cpu`
 * is plain JavaScript, for comparison.
 */
export const engineNames = [
  'auto',
  'onnx-cpu',
  'onnx-webgpu',
  'onnx-cuda',
  'tensorflow',
  'torch',
  'wasm',
  'cpu',
] as const
export type EngineName = (typeof engineNames)[number]

/** Engines that can select one of several GPUs. WebGPU uses the one that the system prefers. */
const choosing: readonly string[] = ['onnx-cuda', 'tensorflow', 'torch']

/** @throws UserError that lists the available engines */
export function parseEngineName(name: string): EngineName {
  const known = engineNames.find((candidate) => candidate === name)
  if (known === undefined) {
    throw new UserError('usage', `there is no engine ${name}`, `use one of: ${engineNames.join(', ')}`)
  }
  return known
}

/**
 * @param device index of a GPU, or null if none was requested
 * @throws UserError if the engine cannot select a GPU
 */
export function checkDevice(engine: string, device: number | null): void {
  if (device === null || engine === 'auto' || choosing.includes(engine)) return
  const why =
    engine === 'onnx-webgpu'
      ? 'WebGPU always uses the GPU that the system prefers'
      : `the engine ${engine} runs on the CPU`
  const remedy = `omit --device, or use an engine that can select a GPU: ${choosing.join(', ')}`
  throw new UserError('usage', `--device ${device} has no effect on ${engine}: ${why}`, remedy)
}

/** Whether `auto` may try this engine. If a GPU was requested, the engine must be able to select it. */
export const takesDevice = (engine: string, device: number | null): boolean =>
  device === null || choosing.includes(engine)

/**
 * Whether a trainer also validates, between its rounds. A second engine would put a second base on the GPU, and WebGPU
 * would crash the process from a second thread.
 */
export const validatesBetweenRounds = (engine: string): boolean =>
  ['torch', 'external', 'onnx-webgpu', 'onnx-cuda'].includes(engine)

/** It has several lines, which keeps it above the live view. */
export const onCpuWarning = (why: string, remedy: string): string =>
  `THE GPU IS NOT USED. This peer computes on the CPU, which may be many times slower.\nWhy: ${why}.\nWhat to do: ${remedy}`
