// Navigates the schema of a swarm file: which keys are valid where, and which key a typo was meant to be.
import * as z from 'zod'
import { nearest } from './nearest.js'
import { swarmFileSchema } from './schema.js'

/** The keys and list indexes that lead to a value from the top of the file. */
export type Path = readonly (string | number)[]

/** The schema without the wrappers that make it optional or give it a default. */
function unwrap(schema: z.core.$ZodType): z.core.$ZodType {
  let inner = schema
  while (inner instanceof z.ZodDefault || inner instanceof z.ZodPrefault || inner instanceof z.ZodOptional)
    inner = inner.unwrap()
  return inner
}

function child(schema: z.core.$ZodType, key: string | number): z.core.$ZodType | null {
  const parent = unwrap(schema)
  if (parent instanceof z.ZodObject) return Object.hasOwn(parent.shape, key) ? parent.shape[key] : null
  if (parent instanceof z.ZodArray) return /^\d+$/.test(String(key)) ? parent.element : null
  if (parent instanceof z.ZodRecord) return parent.valueType
  if (parent instanceof z.ZodTuple) return parent.def.items[Number(key)] ?? null
  if (parent instanceof z.ZodUnion) return firstOf(parent.options, (option) => child(option, key))
  return null
}

function firstOf<Item, Found>(items: readonly Item[], find: (item: Item) => Found | null): Found | null {
  for (const item of items) {
    const found = find(item)
    if (found !== null) return found
  }
  return null
}

/** The unwrapped schema at a path; null if there is no such key. */
export function schemaAt(path: Path): z.core.$ZodType | null {
  let schema: z.core.$ZodType | null = swarmFileSchema
  for (const key of path) {
    schema = child(schema, key)
    if (schema === null) return null
  }
  return unwrap(schema)
}

/** The keys that are valid under a path; empty for plain values and lists. */
function keysAt(path: Path): readonly string[] {
  return keysOf(schemaAt(path))
}

function keysOf(schema: z.core.$ZodType | null): readonly string[] {
  if (schema instanceof z.ZodUnion) return schema.options.flatMap(keysOf)
  return schema instanceof z.ZodObject ? Object.keys(schema.shape) : []
}

/** Whether the value at a path is a list. */
export function isList(path: Path): boolean {
  const schema = schemaAt(path)
  return schema instanceof z.ZodArray || schema instanceof z.ZodTuple
}

/** All valid paths, with 0 for every list index. */
export function allPaths(from: Path = []): readonly Path[] {
  if (isList(from)) return allPaths([...from, 0])
  return keysAt(from).flatMap((key) => [[...from, key], ...allPaths([...from, key])])
}

/** `run.outer.bufferSize`, `peers.1.slowdown`. */
export const dotted = (path: Path): string => path.join('.')

/** A suggestion for the unknown key at `path`, to follow a semicolon. */
export function suggestKey(path: Path): string {
  if (dotted(path) === 'run.hierarchy')
    return 'all peers are one swarm: remove it and set run.outer.aggregate: true, so that each cluster sends one average'
  const word = String(path.at(-1))
  const siblings = keysAt(path.slice(0, -1))
  const near = nearest(word, siblings)
  if (near !== null) return `did you mean ${dotted([...path.slice(0, -1), near])}?`
  const elsewhere = allPaths().find((other) => String(other.at(-1)).toLowerCase() === word.toLowerCase())
  if (elsewhere !== undefined) return `that key belongs at ${dotted(elsewhere)}`
  return `valid here: ${siblings.join(', ')}`
}
