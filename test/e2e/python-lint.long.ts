// ruff and mypy on every Python file of the repository.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../src/base/node/package-root.js'
import { packageFolder } from '../../src/training/external/python.js'
import { python, whyNoPython } from './reference/python.js'

const project = join(packageFolder, 'pyproject.toml')

const overrides = (scripts: readonly string[]): string => `
[[tool.mypy.overrides]]
module = ${JSON.stringify(scripts)}
check_untyped_defs = false
disallow_any_generics = false
disallow_incomplete_defs = false
disallow_subclassing_any = false
disallow_untyped_defs = false
warn_return_any = false

# These do not declare all of their public names.
[[tool.mypy.overrides]]
module = ["torch.distributed", "trl"]
implicit_reexport = true

# These have no types, or are installed only for the suite or benchmark that needs them.
[[tool.mypy.overrides]]
module = ["accelerate.*", "datasets", "lm_eval.*", "math_verify", "pyarrow.*", "scipy.*", "sklearn.*", "torchft.*", "xllamacpp"]
ignore_missing_imports = true
`

const root = fileURLToPath(packageRoot)

function assertPasses(program: string, ...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync(python, ['-m', program, ...args], {
    encoding: 'utf8',
    cwd: root,
  })
  assert.equal(status, 0, stdout + stderr)
}

describe('Every Python file', () => {
  let [folder, files] = ['', ['']]
  before(() => {
    assert.equal(whyNoPython(), null)
    folder = mkdtempSync(join(tmpdir(), 'skein-mypy-'))
    files = execFileSync('git', ['ls-files', '*.py'], { cwd: root, encoding: 'utf8' }).trim().split('\n')
    assert.ok(files.includes('peers/pytorch/train.py'))
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  it('passes ruff', () => {
    const options = ['--no-cache', `--config=${project}`]
    assertPasses('ruff', 'check', ...options, ...files)
    assertPasses('ruff', 'format', '--diff', ...options, ...files)
  })

  it('passes mypy, which is strict in src', () => {
    const scripts = files.filter((path) => !path.startsWith('src/')).map((path) => basename(path, '.py'))
    // One configuration for all, as mypy would otherwise analyse PyTorch twice.
    const config = join(folder, 'pyproject.toml')
    writeFileSync(config, readFileSync(project, 'utf8') + overrides(scripts))
    // No later run would read a cache, so none is written.
    assertPasses('mypy', `--config-file=${config}`, '--cache-dir=/dev/null', ...files)
  })
})
