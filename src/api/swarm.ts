// Describes a swarm in a program: by the path of a swarm file, or by an object with the same content.
import type * as z from 'zod'
import { openSwarmFile, swarmIn } from '../peer/options/swarm-source.js'
import { SwarmDocument } from '../protocol/swarmfile/document.js'
import { type Checks, validated } from '../protocol/swarmfile/parse.js'
import type { SwarmFile, swarmFileSchema } from '../protocol/swarmfile/schema.js'

type Keys = z.input<typeof swarmFileSchema>
/** Deeply readonly, including arrays. */
type Constant<Value> = { readonly [Key in keyof Value]: Constant<Value[Key]> }

/**
 * The path of a swarm file, or an object with the content of one. Only `name`, `clusters` and either `peers` or
 * `devices.count` are required; docs/reference/keys.md explains every key and its unit.
 *
 * @example
 * const trio = {
 *   name: 'trio',
 *   run: { model: { preset: 'nano' }, localSteps: 50, stop: { minutes: 5 } },
 *   clusters: [{ name: 'home' }],
 *   devices: { count: 3, secondsPerStep: [0.1, 0.2, 0.4] },
 * } satisfies SwarmDescription
 */
export type SwarmDescription = string | Constant<Omit<Keys, 'peers' | 'sweep'> & Partial<Pick<Keys, 'peers'>>>

/** Every JSON document is valid YAML. @throws UserError */
export const documentOf = (description: SwarmDescription): SwarmDocument =>
  typeof description === 'string'
    ? openSwarmFile(description)
    : new SwarmDocument(JSON.stringify(description), 'the swarm given')

/** @param more extra checks, as for `parseSwarmFile` @throws UserError with a list of all problems */
export function swarmOf(
  description: SwarmDescription,
  more?: Checks,
  set: readonly string[] = [],
): SwarmFile {
  const document = documentOf(description)
  return typeof description === 'string' ? swarmIn(document, set, more) : validated(document.with(set), more)
}
