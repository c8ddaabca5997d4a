// Checks that every test has a job, and that the table of jobs says what it means.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { packageRoot } from '../../src/base/node/package-root.js'
import { rowsIn, textOf } from '../e2e/docs/pages.js'

interface Job {
  readonly checks: string
  readonly minutes: number
  readonly installs: readonly string[]
  readonly guards: readonly string[]
}

interface Suite {
  readonly mode: string
  readonly files: readonly string[]
}

interface Suites {
  readonly jobs: Readonly<Record<string, Job>>
  readonly paths: readonly string[]
  readonly suites: readonly (Suite & { readonly beginnings: readonly string[] })[]
  readonly quick: Suite
  readonly benchmarks: Suite
  withHelpers(files: readonly string[]): string[]
  jobsGuarding(changed: readonly string[]): Map<string, string[]>
}

const require = createRequire(packageRoot)
const {
  jobs,
  paths,
  suites,
  quick,
  benchmarks,
  withHelpers,
  jobsGuarding,
}: Suites = require('./test/support/suites.cjs')
const { modes }: { modes: object } = require('./test/support/modes.cjs')

describe('The table of jobs', () => {
  it('gives every file with tests a job', () => {
    const loaded = withHelpers([quick, ...suites, benchmarks].flatMap(({ files }) => files))
    const hasTests = (path: string) =>
      /\.long\.ts$/.test(path) || /^ *(describe|it)\(/m.test(textOf(`test/${path}`))
    const orphans = paths.filter((path) => path.endsWith('.ts') && !loaded.includes(path) && hasTests(path))
    assert.deepEqual(
      orphans,
      [],
      `name these *.test.ts, or *.long.ts with a place in test/jobs.cjs: ${orphans}`,
    )
  })

  it('lists each path once, and only if it decides the suite of a file', () => {
    const all = suites.flatMap(({ beginnings }) => beginnings)
    assert.deepEqual(all, [...new Set(all)])
    for (const { mode, beginnings, files } of suites) {
      assert.ok(mode in modes, mode)
      for (const beginning of beginnings)
        assert.ok(
          files.some((file) => file.startsWith(beginning)),
          `no test begins with ${beginning}`,
        )
    }
  })

  it('names only folders and installations that exist', () => {
    for (const { guards, installs } of Object.values(jobs)) {
      for (const guard of guards) assert.ok(existsSync(new URL(guard, packageRoot)), guard)
      for (const name of installs) assert.ok(textOf('.ci/programs.sh').includes(`\ninstall_${name}() `), name)
    }
  })

  it('is the one in test/README.md', () => {
    assert.deepEqual(
      rowsIn('test/README.md').filter(([, minutes]) => /^\d+$/.test(minutes)),
      Object.entries(jobs).map(([name, { minutes, checks }]) => [`\`${name}\``, `${minutes}`, checks]),
    )
  })
})

describe('A change is guarded', () => {
  const jobsFor = (...changed: string[]) => [...jobsGuarding(changed).keys()]

  it('by the core, whatever it is', () => {
    assert.deepEqual(jobsFor('LICENSE'), ['core'])
    assert.deepEqual(jobsFor(), [])
  })

  it('by the jobs that name its folder', () => {
    assert.deepEqual(jobsFor('src/network/internet/transport.ts'), ['core', 'homes', 'clusters'])
  })

  it('by the job of a test, of a helper that the test loads, and of a program beside it', () => {
    assert.deepEqual(jobsFor('test/e2e/slurm/batch-file.long.ts'), ['core', 'clusters'])
    assert.deepEqual(jobsFor('test/e2e/slurm/slurm.ts'), ['core', 'clusters'])
    assert.deepEqual(jobsFor('test/e2e/pytorch/letters.py'), ['core', 'python'])
  })

  it('by all jobs if it changes a dependency', () => {
    assert.deepEqual(jobsFor('package-lock.json'), Object.keys(jobs))
  })
})

describe('A name that is unknown', () => {
  for (const command of ['.ci/jobs.cjs installs', 'test/support/run-tests.cjs'])
    it(`makes ${command} list the jobs`, () => {
      const args = [...command.split(' '), 'geese']
      const { status, stderr } = spawnSync(process.execPath, args, { cwd: packageRoot, encoding: 'utf8' })
      assert.equal(status, 2)
      assert.match(stderr, /"geese".*core.*endurance/s)
    })
})
