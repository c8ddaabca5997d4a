// Lists what the Python package exports, with the types and defaults of parameters.

import { textOf } from '../../docs/pages.js'
import { captures } from './sources.js'

/** Read from the source, which ruff keeps in a regular form, so that the test needs no Python. `NAME =` can be assigned. */
export function pythonInterfaces(): string[] {
  const folder = 'src/training/external/python/skein'
  const imports = textOf(`${folder}/__init__.py`).matchAll(/from skein\.(\w+) import (\w+(?:, \w+)*)/g)
  const functions = (source: string, pattern: RegExp) =>
    [...source.matchAll(pattern)].flatMap(([, name, parameters]) => [name, ...parametersOf(name, parameters)])
  return [...imports]
    .flatMap(([, module, names]) => {
      const definitions = textOf(`${folder}/${module}.py`).split(/^(?=class |def )/m)
      return names.split(', ').flatMap((name) => {
        const source = definitions.find((text) => new RegExp(`^\\w+ ${name}\\b`).test(text))
        if (source === undefined) throw new Error(`${module}.py does not define ${name}`)
        const members = [
          ...functions(source, /(?<!\.setter\s+)^ {4}def ([a-z]\w*)\(([^)]*)/gm),
          ...captures(source, /^ {4}@?([a-z]\w*)(?: =|: |\.setter)/gm).flatMap((one) => [one, `${one} =`]),
          ...[...source.matchAll(/^ {4}(?:def )?([a-z]\w*)(?::|\([^)]*\) ->) (?!None)([^:=\n]+)/gm)].map(
            ([, member, type]) => `${member} gives ${type.trim()}`,
          ),
        ]
        return source.startsWith('def ')
          ? functions(source, /^def (\w+)\(([^)]*)/g)
          : [name, ...members.map((member) => `${name}.${member}`)]
      })
    })
    .map((name) => `python ${name}`)
}

const parametersOf = (owner: string, list: string): string[] =>
  [...list.matchAll(/(?<![*\w])(\w+): ((?:\[.*?\]|[^,=\n])+)(?:= ([^,\n]+))?/g)].flatMap(
    ([, parameter, types, usual]) => {
      const name = `${owner}(${parameter})`
      return [
        name,
        ...types.split('|').map((type) => `${name} takes ${type.trim()}`),
        ...(usual === undefined ? [] : [`${name} defaults to ${usual}`]),
      ]
    },
  )
