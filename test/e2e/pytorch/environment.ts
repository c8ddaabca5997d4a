// A Python with PyTorch, transformers and TRL, and skein's package installed from its folder as a user does it.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import type { RunRecord } from '../../../src/protocol/records.js'
import { packageFolder } from '../../../src/training/external/python.js'
import { python as withTransformers } from '../reference/python.js'
import { missingTorch } from '../reference/torch-python.js'

// SKEIN_PYTHON may have PyTorch alone, as it does for the tests of the engine `torch`.
if (process.env.SKEIN_REFERENCE_VENV !== undefined) process.env.SKEIN_PYTHON = withTransformers

export const python = process.env.SKEIN_PYTHON ?? 'python3'
export const inProject = (path: string): string => fileURLToPath(new URL(path, packageRoot))
export const example = (name: string): string => inProject(`peers/pytorch/${name}`)
export const helper = (name: string): string => inProject(`test/e2e/pytorch/${name}`)

export const torchrun = (ranks: number): string[] => [
  ...[python, '-m', 'torch.distributed.run', '--standalone', '--local-addr=127.0.0.1'],
  `--nproc-per-node=${ranks}`,
]

/** @returns its output */
export function runPython(args: readonly string[], cwd?: string): string {
  const { status, stdout, stderr } = spawnSync(python, args, { encoding: 'utf8', cwd })
  assert.equal(status, 0, stdout + stderr)
  return stdout
}

export const recordsIn = (stdout: string): RunRecord[] =>
  stdout.split('\n').flatMap((line) => (line.endsWith('}') ? [JSON.parse(line)] : []))

let folder = ''

export const mochaHooks = {
  beforeAll() {
    assert.equal(missingTorch, null, `set SKEIN_PYTHON to a Python with PyTorch: ${missingTorch}`)
    folder = mkdtempSync(join(tmpdir(), 'skein-python-'))
    runPython(['-m', 'pip', 'install', '--quiet', '--target', folder, packageFolder])
    Object.assign(process.env, {
      ...{ PYTHONPATH: folder, PYTHONDONTWRITEBYTECODE: '1', OMP_NUM_THREADS: '1' },
      ...{ HF_HOME: join(folder, 'hub'), HF_HUB_OFFLINE: '1', HF_HUB_DISABLE_TELEMETRY: '1' },
      ...(process.platform === 'linux' && { GLOO_SOCKET_IFNAME: 'lo' }),
    })
  },
  afterAll: () => rmSync(folder, { recursive: true, force: true }),
}
