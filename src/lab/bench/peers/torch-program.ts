// The contestants in PyTorch: how contestants.py is started, and what it prints.
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../base/node/package-root.js'
import { pythonCommand } from '../engine/commands.js'
import type { Command } from '../engine/contestant.js'
import type { Program } from './machines.js'
import { MACHINES } from './names.js'

const script = fileURLToPath(new URL('src/lab/bench/peers/contestants.py', packageRoot))

/** torchft has no wheel for a Python after 3.13, so pip compiles it, which needs Rust and protoc. It fails to load with a later OpenTelemetry. */
export const INSTALL_RIVALS =
  'python3.15 -m venv torch && PYO3_USE_ABI3_FORWARD_COMPATIBILITY=1 torch/bin/pip install torch==2.16.0 torchft==0.2.0 opentelemetry-sdk==1.45.3 numpy'

/** The command that runs contestants.py. */
export const torchCommand = (python: string, args: readonly string[]): Command => ({
  ...pythonCommand(python, [script, ...args]),
  environment: {
    OMP_NUM_THREADS: '1',
    MKL_NUM_THREADS: '1',
    PYTHONDONTWRITEBYTECODE: '1',
    // With any other value, torchft exports its logs.
    TORCHFT_USE_OTEL: 'false',
    // As for skein's own engine `torch`: otherwise glibc returns buffers to the system at every step.
    MALLOC_MMAP_MAX_: '0',
    MALLOC_TRIM_THRESHOLD_: String(2 ** 34),
  },
  remedy: `install Rust and protoc, run ${INSTALL_RIVALS}, and add --python torch/bin/python; or measure only skein with --only skein`,
})

/**
 * @param settings the method and options for contestants.py
 * @param python command that runs Python
 * @param job folder written by `writeJob`
 */
export function torchProgram(settings: readonly string[], python: string, job: string): Program {
  let starting = MACHINES
  return {
    machines: MACHINES,
    coordinator: 0,
    rejoining: ['--rejoin'],
    command: (machine, { address, device }, folder, first) => {
      const options = { job, out: folder, worker: machine, host: address, device, join: first }
      const given = Object.entries(options).filter(([, value]) => value !== null)
      return torchCommand(python, [...settings, ...given.flatMap(([key, value]) => [`--${key}`, `${value}`])])
    },
    read: ({ type, time, address, loss }) => {
      const atMs = Number(time)
      if (type === 'address') return { type, address: String(address) }
      if (type === 'began') return --starting === 0 ? { type, atMs } : null
      if (type === 'loss') return { type, atMs, loss: Number(loss) }
      if (type === 'step') return { type, atMs }
      return type === 'settled' ? { type } : null
    },
  }
}
