// Checks that errors and help texts point to files that the user has, and that the manual quotes real messages.
import assert from 'node:assert/strict'
import { join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { globSync } from 'tinyglobby'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { shippedFiles } from '../../../src/base/shipped-files.js'
import { checksOf } from '../../../src/cli/output/doctor-checks.js'
import { commandNames } from '../../../src/cli/program.js'
import { answer } from '../../cli/answers.js'
import { packaged } from './packaged.js'
import { quotedIn, rowsIn, textOf } from './pages.js'

const root = fileURLToPath(packageRoot)
const keysPath = join(root, 'docs', 'reference', 'keys.md')

/** The paths at the end of a help text, from the package's root. */
async function pagesInHelp(command: readonly string[]): Promise<readonly string[]> {
  const { stdout } = await answer([...command, '--help'])
  const [, paths = ''] = stdout.split('\nManual:\n')
  return paths.match(/\S.*/g)?.map((path) => relative(root, path).replaceAll(sep, '/')) ?? []
}

describe('The manual', () => {
  it('has every file that a message may name, in the package', () => {
    assert.deepEqual(
      shippedFiles.filter((file) => !packaged.has(file)),
      [],
    )
  })

  it('is named by skein --help', async () => assert.deepEqual(await pagesInHelp([]), ['docs']))

  const commands = [...commandNames.filter((name) => name !== 'trial'), 'tokenizer train', 'bench engine']
  for (const command of commands)
    it(`has a page about ${command}, which its help names`, async () => {
      const named = await pagesInHelp(command.split(' '))
      assert.notDeepEqual(named, [])
      for (const page of named) {
        assert.ok(packaged.has(page), page)
        assert.ok(textOf(page).includes(`skein ${command}`), `${page} does not mention it`)
      }
    })

  it('is named by its real path in an error', async () => {
    const { stderr } = await answer(['plan', 'trio', '--set', 'run.localStep=5'])
    assert.ok(stderr.includes(`; ${keysPath} describes every key`), stderr)
  })

  it('is named by its real path in a failed check of skein doctor', () => {
    const problem = { what: 'it has a problem', remedy: "see skein's docs/reference/keys.md" }
    const [{ remedy }] = checksOf({ about: 'unreadable', name: 'file', problem })
    assert.equal(remedy, `see ${keysPath}`)
  })

  it('quotes only messages that are in the source code as symptoms', () => {
    const source = globSync('src/**/*.ts', { cwd: root }).map(textOf).join('\n')
    const quoted = rowsIn('docs/troubleshooting.md')
      .flatMap(([symptom]) => quotedIn(symptom))
      .flatMap((message) => message.split('...'))
    assert.notDeepEqual(quoted, [])
    assert.deepEqual(
      quoted.filter((part) => !source.includes(part)),
      [],
    )
  })

  it('has every page that source code, swarm files and service files mention', () => {
    const files = globSync(['src/**/*.{ts,tsx,mjs}', 'peers/*.yaml', 'peers/service/*'], { cwd: root })
    const missing = files.flatMap((file) =>
      (textOf(file).match(/\b(?:docs|peers|src)\/[\w/-]+\.md\b/g) ?? [])
        .filter((page) => !packaged.has(page))
        .map((page) => `${file}: ${page}`),
    )
    assert.deepEqual(missing, [])
  })
})
