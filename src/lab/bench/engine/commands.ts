// The commands that start the processes of `skein bench engine`.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../base/node/package-root.js'
import { showOnlyGpu } from '../../../training/engine/gpus.js'
import type { Provider } from '../../../training/engine/onnx/runtime.js'
import { keepingMemory } from '../../../training/external/launches.js'
import type { Command } from './contestant.js'
import type { Size } from './sizes.js'

/** The provider that corresponds to an engine. */
export function providerOf(engine: string): Provider {
  if (engine === 'onnx-webgpu') return 'webgpu'
  return engine === 'onnx-cuda' ? 'cuda' : 'cpu'
}

export function engineCommand(engine: string, size: Size, threads: number, device: number | null): Command {
  return {
    label: `the engine ${engine}`,
    file: process.execPath,
    // Lets the process collect garbage, which must not count as memory of the engine.
    arguments: [
      '--expose-gc',
      script('engine-process.js'),
      JSON.stringify({ size, engine, device, threads }),
    ],
    remedy: 'choose another engine with --engine, or a smaller --size',
  }
}

/** Starts the process that measures matrix products in ONNX Runtime. */
export function productsCommand(provider: Provider, threads: number, device: number | null): Command {
  return {
    label: 'ONNX Runtime',
    file: process.execPath,
    arguments: [script('products-process.js'), JSON.stringify({ provider, device: device ?? 0, threads })],
    remedy: 'use another engine with --engine',
  }
}

/** @param python a command that runs Python, possibly with arguments */
export function torchCommand(
  python: string,
  size: Size,
  threads: number,
  provider: Provider,
  device: number | null,
): Required<Command> {
  const onGpu = provider !== 'cpu'
  const script = fileURLToPath(new URL('src/lab/bench/engine/torch-step.py', packageRoot))
  const given = [`--threads=${threads}`, `--device=${onGpu ? 'cuda' : 'cpu'}`]
  return {
    ...pythonCommand(python, [script, ...modelArguments(size), ...given]),
    environment: { ...keepingMemory(), ...(onGpu && visibleDevice(device)) },
    remedy: 'run `skein install torch`, use --python to name a Python that has PyTorch, or omit --against',
  }
}

/** Runs a script. @param python a command that runs Python, possibly with arguments */
export function pythonCommand(python: string, script: readonly string[]): Command {
  const [file, ...given] = wordsOf(python)
  return {
    label: `PyTorch in ${python}`,
    file,
    arguments: [...given, ...script],
    remedy: 'use --python to name a Python that has PyTorch',
  }
}

function modelArguments({ model, llama, batch }: Size): string[] {
  return [
    `--width=${model.width}`,
    `--layers=${model.layers}`,
    `--heads=${model.heads}`,
    `--head-size=${model.headSize}`,
    `--context=${model.context}`,
    `--batch=${batch}`,
    `--vocabulary=${model.vocabulary}`,
    ...(llama === undefined ? [] : [`--key-heads=${llama.keyHeads}`, `--hidden=${llama.hidden}`]),
  ]
}

const script = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

/** Splits a command into words, unless it is an existing path, which may contain spaces. */
const wordsOf = (command: string): string[] =>
  existsSync(command) ? [command] : command.split(/\s+/).filter((word) => word !== '')

/** Selects a GPU among those visible to this process, with the same index as for engines. */
function visibleDevice(device: number | null): NodeJS.ProcessEnv {
  const { CUDA_VISIBLE_DEVICES } = process.env
  const env: NodeJS.ProcessEnv = { CUDA_VISIBLE_DEVICES }
  if (device !== null) showOnlyGpu(device, env)
  return env
}
