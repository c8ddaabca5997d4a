// ruff and mypy on every Python file of the repository.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { packageFolder } from '../../../src/training/external/python.js'
import { inProject, runPython } from './environment.js'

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
module = ["accelerate.*", "datasets", "hivemind.*", "scipy.*", "sklearn.*", "xllamacpp"]
ignore_missing_imports = true
`

describe('Every Python file', () => {
  const root = inProject('.')
  let [folder, files] = ['', ['']]
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-mypy-'))
    files = execFileSync('git', ['ls-files', '*.py'], { cwd: root, encoding: 'utf8' }).trim().split('\n')
    assert.ok(files.includes('peers/pytorch/train.py'))
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  it('passes ruff', () => {
    const options = ['--no-cache', `--config=${project}`]
    runPython(['-m', 'ruff', 'check', ...options, ...files], root)
    runPython(['-m', 'ruff', 'format', '--diff', ...options, ...files], root)
  })

  it('passes mypy, which is strict in src', () => {
    const scripts = files.filter((path) => !path.startsWith('src/')).map((path) => basename(path, '.py'))
    // One configuration for all, as mypy would otherwise analyse PyTorch twice.
    const config = join(folder, 'pyproject.toml')
    writeFileSync(config, readFileSync(project, 'utf8') + overrides(scripts))
    // No later run would read a cache, so none is written.
    runPython(['-m', 'mypy', `--config-file=${config}`, '--cache-dir=/dev/null', ...files], root)
  })
})
