// Lists what the manual lets programs rely on, one promise per line. `nothing` means that a value is left out.
//
//   flag skein up --int8                      the name exists
//   flag skein up --int8 takes "off"          an input accepts this value or type, and may accept others
//   flag skein up --int8 defaults to auto
//   event applied.staleness gives number      an output has no other types than these
//   export PeerOutcome.kind can be "stopped"  an output has this value, and may have others

import { readFileSync } from 'node:fs'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { exitCodes } from '../../../src/base/user-error.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { metricsOf } from '../../../src/views/web/metrics.js'
import { routes } from '../../../src/views/web/server.js'
import { quotedIn, textOf } from '../docs/pages.js'
import { commandLineInterfaces } from './listing/command-line.js'
import { keyInterfaces } from './listing/keys.js'
import { pythonInterfaces } from './listing/python.js'
import { captures, manual } from './listing/sources.js'
import { typedInterfaces } from './listing/types.js'
import { variableInterfaces } from './listing/variables.js'

export const storedList = new URL('test/e2e/compat/interfaces.txt', packageRoot)

export const storedInterfaces = (): string[] =>
  readFileSync(storedList, 'utf8').split(/\r?\n/).filter(Boolean)

export async function currentInterfaces(): Promise<Set<string>> {
  const metrics = await metricsOf(unseenSwarm).text()
  const { scripts } = JSON.parse(textOf('package.json'))
  return new Set([
    ...(await commandLineInterfaces(storedInterfaces())),
    ...typedInterfaces(),
    ...pythonInterfaces(),
    ...keyInterfaces(),
    ...variableInterfaces(),
    ...routes.map((path) => `route ${path}`),
    ...captures(metrics, /^# TYPE (skein_\w+)/gm).map((name) => `metric ${name}`),
    ...captures(metrics, /^# TYPE (skein_.*)/gm).map((typed) => `metric ${typed.replace(' ', ' gives ')}`),
    ...Object.entries(exitCodes).map(([kind, code]) => `exit ${code} ${kind}`),
    ...captures(manual, /\bnpm (?:run )?([\w:]+)/g)
      .filter((name) => name in scripts)
      .map((name) => `script ${name}`),
  ])
}

/** The stored promises that no longer hold. An output may lose one of its types, but not gain one. */
export function brokenPromises(stored: Iterable<string>, current: ReadonlySet<string>): string[] {
  const outputs = new Map([...current].filter((line) => line.includes(' gives ')).map(nameAndTypes))
  return [...stored].filter((line) => {
    const [name, promised] = nameAndTypes(line)
    return !current.has(line) && !outputs.get(name)?.every((type) => promised.includes(type))
  })
}

/** The newest section of the changelog. */
export const upgradeSteps = (): string => textOf('CHANGELOG.md').split(/^## /m)[1]

/** The broken promises whose name is in no code span of the upgrade steps. A name stands for everything below it too. */
export function unannounced(broken: readonly string[], steps: string): string[] {
  const quoted = new Set(quotedIn(steps).flatMap((span) => span.match(/[\w-]+/g) ?? []))
  const subjectOf = (line: string) => line.replace(/^\w+ | (takes|gives|defaults to|can be) .*/g, '')
  const isNamed = (text: string) => quoted.has(text.match(/[\w-]+/g)!.at(-1)!)
  const announced = broken.map(subjectOf).filter(isNamed)
  const isBelow = (line: string, name: string) =>
    [' ', '.', '('].some((mark) => `${subjectOf(line)} `.startsWith(name + mark))
  return broken.filter(
    (line) => !(line.endsWith('"') && isNamed(line)) && !announced.some((name) => isBelow(line, name)),
  )
}

function nameAndTypes(line: string): [name: string, types: string[]] {
  const [name, types = ''] = line.split(' gives ')
  return [name, types.split(' | ')]
}
