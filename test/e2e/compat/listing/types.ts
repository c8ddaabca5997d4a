// Lists the exports, the events and the output of `--json` with their types, according to the compiler.

import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { fileURLToPath } from 'node:url'
import ts from 'typescript'
import { packageRoot } from '../../../../src/base/node/package-root.js'
import { files } from './sources.js'

interface Field {
  readonly path: string
  readonly type: ts.Type
}

/** What users' programs pass to skein. They receive everything else. */
const input = /^export (\w+Request|\w+Options|SwarmDescription|TensorSpec)\b/

export function typedInterfaces(): string[] {
  const [index] = files('src/index.ts')
  const commands = files('src/cli/commands/*.ts').filter((path) =>
    /\.option\(\s*'--json'|jsonOption\(/.test(readFileSync(path, 'utf8')),
  )
  const program = programOf([index, ...commands])
  const checker = program.getTypeChecker()
  const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(index)!)!)
  const declared = (alias: ts.Symbol) => {
    const symbol = checker.getAliasedSymbol(alias)
    return symbol.flags & ts.SymbolFlags.Type
      ? checker.getDeclaredTypeOfSymbol(symbol)
      : checker.getTypeOfSymbol(symbol)
  }
  // A variable that is assigned in a callback would be narrowed to its initial value.
  const typeOf = (value: ts.Expression) =>
    ts.isIdentifier(value)
      ? checker.getTypeOfSymbol(checker.getSymbolAtLocation(value)!)
      : checker.getTypeAtLocation(value)
  const records = declared(exported.find(({ name }) => name === 'RunRecord')!) as ts.UnionType
  // These are listed once, as fields of `EventRecord`.
  const commonField = /^[^.]+\.(type|time|peer|swarm|isPrivate|fromHistory)$/
  return linesOf(checker, [
    ...exported.flatMap((symbol) => {
      const type = declared(symbol)
      const path = `export ${symbol.name}`
      // The fields of each type of record follow below.
      return ['RunRecord', 'EventRecord', 'Report'].includes(symbol.name)
        ? [{ path, type }, ...propertiesOf(checker, type, path, 0)]
        : fieldsOf(checker, type, path, 1)
    }),
    ...records.types.flatMap((record) => {
      const { value } = checker.getTypeOfSymbol(record.getProperty('type')!) as ts.StringLiteralType
      return fieldsOf(checker, record, `event ${value}`).filter(({ path }) => !commonField.test(path))
    }),
    ...commands.flatMap((path) =>
      printedValues(program.getSourceFile(path)!).flatMap((value) =>
        fieldsOf(checker, typeOf(value), `json ${basename(path, '.ts')}`),
      ),
    ),
  ])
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
    ['JSON.stringify', 'safeJson', 'print'].includes(node.expression.getText())
  )
    found.push(node.arguments[0])
  node.forEachChild((child) => void printedValues(child, found))
  return found
}

/** A value and all fields below it. In their paths, a list stands for its elements, and `*` for any key. */
function fieldsOf(checker: ts.TypeChecker, type: ts.Type, path: string, depth = 6): Field[] {
  const below = (one: ts.Type, depth: number): Field[] => {
    if (one.isUnion()) return one.types.flatMap((form) => below(form, depth))
    if (depth === 0 || primitiveOf(one) !== undefined) return []
    const [element, entry] = [one.getNumberIndexType(), one.getStringIndexType()]
    if (element !== undefined) return below(element, depth - 1)
    return [
      ...(entry === undefined ? [] : fieldsOf(checker, entry, `${path}.*`, depth - 1)),
      ...propertiesOf(checker, one, path, depth - 1),
    ]
  }
  return [{ path, type }, ...below(type, depth)]
}

const propertiesOf = (checker: ts.TypeChecker, type: ts.Type, path: string, depth: number): Field[] =>
  type
    .getProperties()
    .filter(({ name }) => !/^(#|__@)/.test(name))
    .flatMap((field) => fieldsOf(checker, checker.getTypeOfSymbol(field), `${path}.${field.name}`, depth))

/** A branded string is an intersection with an object. */
const primitiveOf = (type: ts.Type): ts.Type | undefined =>
  (type.isIntersection() ? type.types : [type]).find(({ flags }) => !(flags & ts.TypeFlags.Object))

const formsOf = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type])

/** Such as `number`, `null` and `object[]`. The names of types are left out, because they may change. */
const kindsOf = (checker: ts.TypeChecker, type: ts.Type): string[] =>
  formsOf(type).flatMap((form) => {
    if (form.flags & ts.TypeFlags.Undefined) return 'nothing'
    if (form.flags & (ts.TypeFlags.Any | ts.TypeFlags.TypeParameter)) return 'unknown'
    const [primitive, element] = [primitiveOf(form), form.getNumberIndexType()]
    if (primitive !== undefined) return checker.typeToString(checker.getBaseTypeOfLiteralType(primitive))
    if (element !== undefined) return kindsOf(checker, element).map((kind) => `${kind}[]`)
    return form.getCallSignatures().length > 0 ? 'function' : 'object'
  })

function linesOf(checker: ts.TypeChecker, fields: readonly Field[]): string[] {
  // Several members of a union can have the same field.
  const byPath = new Map<string, ts.Type[]>()
  for (const { path, type } of fields) byPath.set(path, [...(byPath.get(path) ?? []), ...formsOf(type)])
  return [...byPath].flatMap(([path, forms]) => {
    const kinds = [...new Set(forms.flatMap((form) => kindsOf(checker, form)))].sort()
    const choices = forms.flatMap((form) => (form.isStringLiteral() ? JSON.stringify(form.value) : []))
    return input.test(path)
      ? [path, ...[...kinds, ...choices].map((value) => `${path} takes ${value}`)]
      : [path, `${path} gives ${kinds.join(' | ')}`, ...choices.map((choice) => `${path} can be ${choice}`)]
  })
}
