// Lists the names that users' programs can rely on, one per line, such as `flag skein up --web` or `event applied.steps`.

import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { PassThrough } from 'node:stream'
import { fileURLToPath } from 'node:url'
import type { Command } from 'commander'
import { globSync } from 'tinyglobby'
import ts from 'typescript'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { exitCodes } from '../../../src/base/user-error.js'
import { Io } from '../../../src/cli/io.js'
import { buildProgram } from '../../../src/cli/program.js'
import { allPaths, dotted } from '../../../src/protocol/swarmfile/schema-keys.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { metricsOf } from '../../../src/views/web/metrics.js'
import { routes } from '../../../src/views/web/server.js'
import { textOf } from '../docs/pages.js'

export const storedList = new URL('test/e2e/compat/interfaces.txt', packageRoot)

export const storedInterfaces = (): string[] =>
  readFileSync(storedList, 'utf8').split(/\r?\n/).filter(Boolean)

export async function currentInterfaces(): Promise<Set<string>> {
  const metrics = await metricsOf(unseenSwarm).text()
  return new Set([
    ...(await commandLineNames()),
    ...typedNames(),
    ...pythonNames(),
    ...allPaths().map((path) => `key ${dotted(path)}`),
    ...routes.map((path) => `route ${path}`),
    ...captures(metrics, /^# TYPE (skein_\w+)/gm).map((name) => `metric ${name}`),
    ...Object.entries(exitCodes).map(([kind, code]) => `exit ${code} ${kind}`),
    ...Object.keys(JSON.parse(textOf('package.json')).scripts).map((name) => `script ${name}`),
  ])
}

const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, name]) => name)

const files = (pattern: string): string[] =>
  globSync(pattern, { cwd: fileURLToPath(packageRoot), absolute: true })

async function commandLineNames(): Promise<string[]> {
  const silent = new PassThrough() as unknown as NodeJS.WriteStream
  const unused = () => Promise.reject(new Error('no command is run'))
  const context = { io: new Io(silent, silent, {}), script: '', loadPeer: unused, loadTrial: unused }
  const list = (command: Command, words: string): string[] => [
    `command ${words}`,
    ...command.options.flatMap(({ short, long }) =>
      [short, long].flatMap((flag) => (flag ? `flag ${words} ${flag}` : [])),
    ),
    ...command.commands.flatMap((sub) => list(sub, `${words} ${sub.name()}`)),
  ]
  return list(await buildProgram([], context, () => {}), 'skein')
}

/** Read from the source, which ruff keeps in a regular form, so that the test needs no Python. `NAME =` can be assigned. */
function pythonNames(): string[] {
  const folder = 'src/training/external/python/skein'
  const imports = textOf(`${folder}/__init__.py`).matchAll(/from skein\.(\w+) import (\w+(?:, \w+)*)/g)
  const functions = (source: string, pattern: RegExp) =>
    [...source.matchAll(pattern)].flatMap(([, name, parameters]) => [
      name,
      ...captures(parameters, /(?<![*\w])(\w+):/g).map((parameter) => `${name}(${parameter})`),
    ])
  return [...imports]
    .flatMap(([, module, names]) => {
      const definitions = textOf(`${folder}/${module}.py`).split(/^(?=class |def )/m)
      return names.split(', ').flatMap((name) => {
        const source = definitions.find((text) => new RegExp(`^\\w+ ${name}\\b`).test(text))
        if (source === undefined) throw new Error(`${module}.py does not define ${name}`)
        const members = [
          ...functions(source, /(?<!\.setter\s+)^ {4}def ([a-z]\w*)\(([^)]*)/gm),
          ...captures(source, /^ {4}@?([a-z]\w*)(?: =|: |\.setter)/gm).flatMap((one) => [one, `${one} =`]),
        ]
        return source.startsWith('def ')
          ? functions(source, /^def (\w+)\(([^)]*)/g)
          : [name, ...members.map((member) => `${name}.${member}`)]
      })
    })
    .map((name) => `python ${name}`)
}

/** Exports, events and the output of `--json`, according to the compiler. */
function typedNames(): string[] {
  const [index] = files('src/index.ts')
  const commands = files('src/cli/{commands,bench}/*.ts').filter((path) =>
    /\.option\(\s*'--json'|jsonOption\(/.test(readFileSync(path, 'utf8')),
  )
  const program = programOf([index, ...commands])
  const checker = program.getTypeChecker()
  const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(index)!)!)
  const declared = (symbol: ts.Symbol) => checker.getDeclaredTypeOfSymbol(checker.getAliasedSymbol(symbol))
  // A variable that is assigned in a callback would be narrowed to its initial value.
  const typeOf = (value: ts.Expression) =>
    ts.isIdentifier(value)
      ? checker.getTypeOfSymbol(checker.getSymbolAtLocation(value)!)
      : checker.getTypeAtLocation(value)
  const records = declared(exported.find(({ name }) => name === 'RunRecord')!) as ts.UnionType
  // These are listed once, as fields of `EventRecord`.
  const commonField = /^[^.]+\.(type|time|peer|swarm|isPrivate|fromHistory)$/
  return [
    ...exported.flatMap((symbol) => {
      const type = declared(symbol)
      const path = `export ${symbol.name}`
      // The fields of each type of record follow below.
      return ['RunRecord', 'EventRecord', 'Report'].includes(symbol.name)
        ? [path, ...type.getProperties().map(({ name }) => `${path}.${name}`)]
        : fieldPaths(checker, type, path, 1)
    }),
    ...records.types.flatMap((record) => {
      const { value } = checker.getTypeOfSymbol(record.getProperty('type')!) as ts.StringLiteralType
      return fieldPaths(checker, record, `event ${value}`).filter((path) => !commonField.test(path))
    }),
    ...commands.flatMap((path) =>
      printedValues(program.getSourceFile(path)!).flatMap((value) =>
        fieldPaths(checker, typeOf(value), `json ${basename(path, '.ts')}`),
      ),
    ),
  ]
}

/** For speed, imports resolve to the declarations in `dist`, and zod is the only library that is loaded. */
function programOf(roots: readonly string[]): ts.Program {
  const rootDirs = ['src', 'dist/src'].map((folder) => fileURLToPath(new URL(folder, packageRoot)))
  const options = {
    strict: true,
    types: [],
    lib: ['lib.es2023.d.ts'],
    module: ts.ModuleKind.NodeNext,
    rootDirs,
  }
  const host = ts.createCompilerHost(options)
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone
  host.fileExists = (path) => !/node_modules\/(?!zod\/)|(?<!\.d)\.ts$/.test(path) && ts.sys.fileExists(path)
  return ts.createProgram(roots, options, host)
}

/** The values that a command turns into JSON. */
function printedValues(node: ts.Node, found: ts.Expression[] = []): ts.Expression[] {
  if (
    ts.isCallExpression(node) &&
    ['JSON.stringify', 'safeJson', 'print', 'printResult'].includes(node.expression.getText())
  )
    found.push(node.arguments[0])
  node.forEachChild((child) => void printedValues(child, found))
  return found
}

/** `path` and the paths of all fields below it. A list stands for its elements, and `*` for any key. */
function fieldPaths(checker: ts.TypeChecker, type: ts.Type, path: string, depth = 6): string[] {
  if (type.isUnion()) return type.types.flatMap((one) => fieldPaths(checker, one, path, depth))
  // A branded string is an intersection with an object.
  const isObject = (type.isIntersection() ? type.types : [type]).every(
    ({ flags }) => flags & ts.TypeFlags.Object,
  )
  if (depth === 0 || !isObject) return [path]
  const [element, entry] = [type.getNumberIndexType(), type.getStringIndexType()]
  if (element !== undefined) return fieldPaths(checker, element, path, depth - 1)
  const fields = type.getProperties().filter(({ name }) => !/^(#|__@)/.test(name))
  return [
    path,
    ...(entry === undefined ? [] : fieldPaths(checker, entry, `${path}.*`, depth - 1)),
    ...fields.flatMap((field) =>
      fieldPaths(checker, checker.getTypeOfSymbol(field), `${path}.${field.name}`, depth - 1),
    ),
  ]
}
