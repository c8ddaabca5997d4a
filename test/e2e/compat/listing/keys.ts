// Lists the keys of a swarm file with their types, choices and defaults.

import * as z from 'zod'
import { swarmFileSchema } from '../../../../src/protocol/swarmfile/schema.js'
import { allPaths, dotted, type Path } from '../../../../src/protocol/swarmfile/schema-keys.js'

type Schema = z.core.JSONSchema.JSONSchema

export const keyInterfaces = (): string[] => [
  ...allPaths().map((path) => `key ${dotted(path)}`),
  ...valuesBelow(z.toJSONSchema(swarmFileSchema, { io: 'input', unrepresentable: 'any' }), []),
]

/** @param usual the default, which a group may set for its keys */
function valuesOf(schema: Schema, path: Path, usual = schema.default): string[] {
  const name = `key ${dotted(path)}`
  const choices = schema.enum ?? (schema.const === undefined ? undefined : [schema.const])
  // A key that takes any number still takes the integers.
  const types = [schema.type ?? []].flat().flatMap((type) => (type === 'number' ? [type, 'integer'] : type))
  return [
    ...(choices?.map((choice) => JSON.stringify(choice)) ?? types).map((value) => `${name} takes ${value}`),
    ...(usual === undefined || schema.properties ? [] : [`${name} defaults to ${JSON.stringify(usual)}`]),
    ...(schema.anyOf ?? schema.oneOf ?? []).flatMap((form) => valuesOf(form, path)),
    ...valuesBelow(schema, path),
  ]
}

function valuesBelow(schema: Schema, path: Path): string[] {
  const { properties, required = [], items, prefixItems, additionalProperties } = schema
  const defaults = (properties && schema.default) as Record<string, unknown> | undefined
  const children = { 0: items, '*': additionalProperties, ...Object(prefixItems), ...properties }
  return [
    ...Object.entries<Schema | boolean | undefined>(children).flatMap(([key, child]) =>
      typeof child === 'object' ? valuesOf(child, [...path, key], defaults?.[key]) : [],
    ),
    ...Object.keys(properties ?? {})
      .filter((key) => !required.includes(key))
      .map((key) => `key ${dotted([...path, key])} takes nothing`),
  ]
}
