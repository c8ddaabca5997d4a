// Checks a payload against its manifest. The mesh has verified its hash.

import type { CodecName } from '../../base/codec-names.js'
import type { Manifest } from '../../protocol/core/messages.js'
import type { Codec } from '../../protocol/vectors/codec.js'
import { fp32 } from '../../protocol/vectors/fp32.js'
import { fragmentAt, lengthOf } from '../../protocol/vectors/fragments.js'
import type { CheckedPayload } from '../../protocol/vectors/jobs/checking.js'
import { type JobWorld, runJob } from './jobs.js'

/** The format of a run's payloads. */
export interface PayloadFormat {
  readonly parameters: number
  /** The number of fragments in which contributions are sent; 1 if everything is sent at once. */
  readonly fragments: number
  /** The codecs that the run allows. */
  readonly codecs: ReadonlyMap<CodecName, Codec>
  /** The share of the values that top-k sends. */
  readonly density: number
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

/** Checks a payload's format, values and norm. The caller must not modify it until the promise resolves. */
export async function checkPayload(
  manifest: Manifest,
  payload: Uint8Array,
  format: PayloadFormat,
  world: JobWorld,
): Promise<CheckedPayload> {
  const problem = formatProblem({ ...manifest, bytes: payload.length }, format)
  if (problem !== null) return { problem }
  const { parameters, fragments, density, isWatched } = format
  const { codec, norm, fragment } = manifest
  const length = valuesIn(fragment, parameters, fragments)
  // Handing an uncompressed payload to another thread would take longer than checking it.
  const where = codec === 'fp32' ? { ...world, vectorThread: undefined } : world
  return runJob(where, 'checkPayload', {
    payload,
    length,
    codec,
    density,
    norm,
    ...(isWatched && { sketched: parameters }),
  })
}
