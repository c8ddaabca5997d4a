// Checks that every test belongs to every CI run, or to one of the shares that CI runs in turns.
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { globSync } from 'tinyglobby'
import { packageRoot } from '../../src/base/node/package-root.js'
import { textOf } from '../e2e/docs/pages.js'

interface Suites {
  readonly suiteNames: readonly string[]
  suiteNamed(name: string, only?: string): { files: string[]; options: { fgrep?: string } }
}
const { suiteNames, suiteNamed }: Suites = createRequire(packageRoot)('./test/support/suites.cjs')

const sources = new Map(
  globSync('**/*.ts', { cwd: fileURLToPath(new URL('test', packageRoot)) }).map((file) => [
    file,
    textOf(`test/${file}`),
  ]),
)
const testFiles = [...sources.keys()].filter((file) => /\.(test|long|bed)\.ts$/.test(file))

/** These files, and all in test/ that they import, also indirectly. */
function withImports(files: readonly string[]): string[] {
  const found = new Set(files)
  for (const file of found)
    for (const [, path] of sources.get(file)?.matchAll(/(?:from |import[ (])'(\.[^']+)\.js'/g) ?? [])
      found.add(posix.join(file, '..', `${path}.ts`))
  return [...found]
}

const always = [
  ...textOf('.ci/run').matchAll(/^ *(?:start_lane \w+ )?run_(suite|logged|unextended) (\S+)/gm),
].map(([, how, suite]) => ({ suite, tests: how === 'unextended' ? how : 'all', ...suiteNamed(suite) }))
const inTurns = [...textOf('.ci/shares').matchAll(/^([a-z]\S*) +\d+ +(\S+) +(\S+) +(\S+)/gm)].map(
  ([, share, suite, tests, only]) => ({ share, suite, tests, ...suiteNamed(suite, only) }),
)
const runs = [...always, ...inTurns]

/** A suite that selects by title runs a whole file only if all its outermost titles match. */
const selectsAll = (file: string, words = ''): boolean =>
  (sources.get(file)?.match(/^(describe|it)\(.*/gm) ?? []).every((line) => line.includes(words))

const isRun = (file: string, kind: string): boolean =>
  runs.some(
    ({ tests, files, options }) =>
      [kind, 'all'].includes(tests) && files.includes(file) && selectsAll(file, options.fgrep),
  )

describe('CI', () => {
  it('runs every suite', () => {
    assert.deepEqual(new Set(runs.map(({ suite }) => suite)), new Set(suiteNames))
  })

  it('runs every test file', () => {
    assert.deepEqual(
      testFiles.filter((file) => !isRun(file, 'unextended')),
      [],
    )
  })

  it('runs every extended test', () => {
    const omitted = testFiles
      .filter((file) => !isRun(file, 'extended'))
      .filter((file) => withImports([file]).some((one) => sources.get(one)?.includes('(extended)')))
    assert.deepEqual(omitted, [], `add these to .ci/shares: ${omitted.join(', ')}`)
  })

  it('runs the quick, slow and long files every time', () => {
    const covered = new Set(always.flatMap(({ files }) => files))
    assert.deepEqual(
      testFiles.filter((file) => !file.endsWith('.bed.ts') && !covered.has(file)),
      [],
    )
  })

  it('misses no test because of the name of its file', () => {
    const loaded = new Set(withImports(testFiles))
    const missed = [...sources].filter(([file, text]) => !loaded.has(file) && /^ *it\(/m.test(text))
    assert.deepEqual(
      missed.map(([file]) => file),
      [],
    )
  })

  it('has a log of its own for each part of a share', () => {
    assert.equal(new Set(inTurns.map(({ share, suite }) => `${share} ${suite}`)).size, inTurns.length)
  })
})
