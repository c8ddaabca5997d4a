// Checks that the tables of commands, keys, options, events and metrics are complete and correct.

import assert from 'node:assert/strict'
import { fileURLToPath } from 'node:url'
import ts from 'typescript'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { commandNames } from '../../../src/cli/program.js'
import { optionTable } from '../../../src/peer/options/table.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { metricsOf } from '../../../src/views/web/metrics.js'
import { combinationsPage } from './combinations-page.js'
import { keysPage } from './keys-page.js'
import { operationsPage } from './operations-page.js'
import { quotedIn, rowsIn, textOf } from './pages.js'

/** Fields of every record, which are described above the tables. */
const common = ['type', 'time', 'peer', 'swarm', 'isPrivate', 'fromHistory']

/** The fields of every type of record, according to the compiler. Optional ones are in brackets. */
function recordFields(): Readonly<Record<string, readonly string[]>> {
  const path = fileURLToPath(new URL('src/protocol/records.ts', packageRoot))
  // Loads only the library types that records use.
  const options: ts.CompilerOptions = { strict: true, types: [], lib: ['lib.es5.d.ts'] }
  const program = ts.createProgram([path], { ...options, module: ts.ModuleKind.NodeNext })
  const checker = program.getTypeChecker()
  const module = checker.getSymbolAtLocation(program.getSourceFile(path)!)!
  const union = checker.getExportsOfModule(module).find(({ name }) => name === 'RunRecord')!
  const records = (checker.getDeclaredTypeOfSymbol(union) as ts.UnionType).types
  const typeOf = (record: ts.Type) =>
    checker.getTypeOfSymbol(record.getProperty('type')!) as ts.StringLiteralType
  const fieldsOf = (record: ts.Type) =>
    record
      .getProperties()
      .filter(({ name }) => !common.includes(name))
      .map(({ name, flags }) => (flags & ts.SymbolFlags.Optional ? `[${name}]` : name))
  return Object.fromEntries(records.map((record) => [typeOf(record).value, fieldsOf(record).sort()]))
}

describe('Tables in the docs', () => {
  it('have every key of a swarm file', () => {
    assert.equal(
      textOf('docs/reference/keys.md'),
      keysPage(),
      'the page differs from the schema: run `npm run keys`',
    )
  })

  it('have every combination of features', () => {
    const told = textOf('docs/reference/combinations.md')
    assert.equal(told, combinationsPage(), 'the page differs from the table: run `npm run keys`')
  })

  it('have every compiled operation', () => {
    const told = textOf('docs/reference/operations.md')
    assert.equal(told, operationsPage(), 'the page differs from the tests: run `npm run keys`')
  })

  it('have every event with each of its fields', () => {
    const rows = rowsIn('docs/reference/events.md').filter(
      (row) => row.length === 3 && /^`[a-z-]+`$/.test(row[0]),
    )
    const told = rows.map(([type, fields]) => {
      const names = quotedIn(fields).map((name) => (fields.includes(`[\`${name}\`]`) ? `[${name}]` : name))
      return [quotedIn(type)[0], names.sort()] as const
    })
    assert.deepEqual(Object.fromEntries(told), recordFields())
  })

  it('have every command', () => {
    const told = rowsIn('docs/reference/commands.md').flatMap(
      ([cell]) => /^`skein (\w+)/.exec(cell)?.[1] ?? [],
    )
    assert.deepEqual(told.sort(), commandNames.filter((name) => name !== 'trial').sort())
  })

  it('have every option that createPeer shares with the commands', () => {
    const [, list = ''] = /in camel case:(.*?)\. /s.exec(textOf('docs/reference/api.md')) ?? []
    assert.deepEqual([...quotedIn(list)].sort(), Object.keys(optionTable).sort())
  })

  it('have every metric', async () => {
    const text = await metricsOf(unseenSwarm).text()
    const metrics = [...text.matchAll(/^# TYPE (skein_\w+)/gm)].map(([, name]) => name)
    const told = rowsIn('docs/reference/events.md').flatMap(([name]) =>
      quotedIn(name).filter((one) => /^skein_/.test(one)),
    )
    assert.deepEqual(told, metrics)
  })
})
