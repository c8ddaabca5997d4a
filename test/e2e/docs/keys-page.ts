// Generates the page that lists every key of a swarm file, from the schema.
import { z } from 'zod'
import { swarmFileSchema } from '../../../src/protocol/swarmfile/schema.js'

/** The parts of JSON Schema that are used here. */
interface Schema {
  readonly description?: string
  readonly default?: unknown
  readonly enum?: readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
}

interface Group {
  readonly path: string
  readonly schema: Schema
}

const intro = `# Keys of a swarm file

\`--set\` takes any key of a [swarm file](../swarms.md) by its whole path, as in \`--set run.inner.batch=16\`. \`N\` is a
position in a list, from 0. Only \`clusters\` and the names are required. A mistyped key is an error that suggests the
nearest one. This page is generated from the schema.
`

export function keysPage(): string {
  const top = z.toJSONSchema(swarmFileSchema, { io: 'input', unrepresentable: 'any' }) as Schema
  const groups = groupsIn({ path: '', schema: top })
  const sections = groups.map((group) => sectionOf(group, twinOf(group, groups)))
  return [intro, ...sections.filter((section) => section !== '')].join('\n')
}

/** The group and all groups below it, in the order of the file. */
function groupsIn(group: Group): readonly Group[] {
  const below = Object.entries(keysOf(group.schema)).flatMap(([key, schema]) => {
    const path = group.path === '' ? key : `${group.path}.${key}`
    const { items, description } = schema
    return groupsIn(
      items?.properties ? { path: `${path}.N`, schema: { description, ...items } } : { path, schema },
    )
  })
  return Object.keys(keysOf(group.schema)).length === 0 ? [] : [group, ...below]
}

/** The keys of a group. If a value may have several forms, those of the form that has keys. */
const keysOf = ({ properties, anyOf = [] }: Schema): Readonly<Record<string, Schema>> =>
  properties ?? anyOf.find((one) => one.properties !== undefined)?.properties ?? {}

/** An earlier group with the same keys. */
function twinOf(group: Group, groups: readonly Group[]): Group | null {
  const keys = JSON.stringify(keysOf(group.schema))
  const first = groups.find(({ schema }) => JSON.stringify(keysOf(schema)) === keys)
  return first === undefined || first === group ? null : first
}

function sectionOf({ path, schema }: Group, twin: Group | null): string {
  const given = (schema.default ?? {}) as Readonly<Record<string, unknown>>
  // A value that may also be a group is described in the row of the value.
  const told = schema.anyOf === undefined ? schema.description : undefined
  const changes = changesOf(given)
  const about = [
    ...(told === undefined ? [] : [told]),
    ...(twin === null ? [] : [`It has the keys of \`${twin.path}\`${changes && `; ${changes}`}.`]),
  ].join(' ')
  const rows = Object.entries(keysOf(schema))
    .filter(([, one]) => one.properties === undefined && one.items?.properties === undefined)
    .map(([key, one]) => `| \`${key}\` | ${literal(given[key] ?? one.default)} | ${wordsOf(one)} |`)
  if (rows.length === 0) return ''
  const table = `| key | default | |\n|---|---|---|\n${rows.join('\n')}`
  const parts = [`## ${path === '' ? 'The file' : path}`, about, twin === null ? table : '']
  return `${parts.filter((part) => part !== '').join('\n\n')}\n`
}

const changesOf = (given: Readonly<Record<string, unknown>>): string =>
  Object.entries(given)
    .map(([key, value]) => `the default of \`${key}\` is ${literal(value)}`)
    .join(', ')

const literal = (value: unknown): string =>
  value === undefined ? '' : `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``

function wordsOf({ description = '', enum: values = [] }: Schema): string {
  const isTold = values.every((value) => description.includes(`\`${value}\``))
  const choices = isTold ? '' : ` One of ${values.map((value) => `\`${value}\``).join(', ')}.`
  return `${description}${choices}`.replaceAll('|', '\\|')
}
