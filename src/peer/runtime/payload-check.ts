// Checks a payload against its manifest, in slices, so that the thread can do other work in between.

import type { CodecName } from '../../base/codec-names.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { inSlices } from '../../base/slices.js'
import type { Manifest } from '../../protocol/core/messages.js'
import type { Codec } from '../../protocol/vectors/codec.js'
import { ContributionCheck } from '../../protocol/vectors/contribution.js'
import { fp32 } from '../../protocol/vectors/fp32.js'
import { fragmentAt, lengthOf } from '../../protocol/vectors/fragments.js'
import type { Sketcher } from '../../protocol/vectors/sketch.js'
import type { World } from './world.js'

/** The format of a run's payloads. */
export interface PayloadFormat {
  readonly parameters: number
  /** The number of fragments in which contributions are sent; 1 if everything is sent at once. */
  readonly fragments: number
  /** The codecs that the run allows. */
  readonly codecs: ReadonlyMap<CodecName, Codec>
  /** Whether the run merges models that were trained without a leader. Merges use fp32, whatever the run's codecs. */
  readonly merges?: boolean
  /** Whether the leader compares contributions by their sketches. */
  readonly isWatched?: boolean
}

const codecOf = ({ codec, apart }: Pick<Manifest, 'codec' | 'apart'>, { codecs, merges }: PayloadFormat) =>
  merges && apart !== undefined && codec === fp32.name ? fp32 : codecs.get(codec)

/** Explains why a manifest's codec, fragment or size is invalid in this run, or returns null if all are valid. */
export function formatProblem(
  manifest: Pick<Manifest, 'codec' | 'fragment' | 'bytes' | 'apart'>,
  format: PayloadFormat,
): string | null {
  const { codec: name, fragment, bytes } = manifest
  const { parameters, fragments, codecs } = format
  const codec = codecOf(manifest, format)
  if ((fragment === undefined) !== (fragments === 1) || (fragment ?? 0) >= fragments)
    return `its fragment is ${fragment ?? 'missing'}, but this run ${fragments === 1 ? 'does not use fragments' : `has ${fragments}`}`
  if (codec === undefined) return `its codec is ${name}, but this run uses ${[...codecs.keys()].join(' or ')}`
  const expected = codec.encodedBytes(valuesIn(fragment, parameters, fragments))
  return bytes === expected ? null : `its payload is ${bytes} bytes long, not ${expected}`
}

/** The size of all parameters, uncompressed. */
export const vectorBytes = ({ parameters }: Pick<PayloadFormat, 'parameters'>): number =>
  parameters * Float32Array.BYTES_PER_ELEMENT

/**
 * Returns the size limit for a run's payloads. It allows for a whole vector in fp32, which is the payload when a worker
 * merges what it trained without a leader.
 */
export const maxPayloadBytes = ({ parameters, codecs }: PayloadFormat): number =>
  Math.max(
    vectorBytes({ parameters }),
    ...[...codecs.values()].map((codec) => codec.encodedBytes(parameters)),
  )

const valuesIn = (fragment: number | undefined, parameters: number, fragments: number): number =>
  lengthOf(fragmentAt(parameters, fragments, fragment ?? 0))

/**
 * Checks a payload's format, hash, values and norm. Returns the reason for rejecting it, or null if it is valid. The
 * caller must not modify the payload until the promise resolves.
 *
 * @param sketcher receives the decoded values
 */
export async function payloadProblem(
  manifest: Manifest,
  payload: Uint8Array,
  format: PayloadFormat,
  world: Pick<World, 'yieldToEventLoop'>,
  sketcher?: Sketcher,
): Promise<string | null> {
  const { parameters, fragments } = format
  const { fragment } = manifest
  const codec = codecOf(manifest, format)
  const problem = formatProblem({ ...manifest, bytes: payload.length }, format)
  if (problem !== null || codec === undefined) return problem
  const values = valuesIn(fragment, parameters, fragments)
  const hasher = new ContentHasher(payload.length)
  const check = new ContributionCheck()
  let malformed: string | null = null
  await inSlices(world, values, (from, to) => {
    const slice = payload.subarray(codec.encodedBytes(from), codec.encodedBytes(to))
    hasher.update(slice)
    try {
      if (malformed !== null) return
      const decoded = codec.decode(slice, to - from)
      check.add(decoded)
      sketcher?.add(decoded)
    } catch (error) {
      malformed = `its payload is not valid ${codec.name}: ${(error as Error).message}`
    }
  })
  if (hasher.name() !== manifest.payload) return 'its payload does not match the hash in its manifest'
  return malformed ?? check.problem(manifest, values)
}
