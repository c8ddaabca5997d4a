// Encodes pseudo-gradients as bytes, with the codec named in their manifest. Always little-endian.

import type { CodecName, GivenCodecName } from '../../base/codec-names.js'
import { bf16 } from './bf16.js'
import type { Codec } from './blocks.js'
import { fp32 } from './fp32.js'
import { int2 } from './int2.js'
import { int4 } from './int4.js'
import { int8 } from './int8.js'
import { sparse } from './sparse.js'
import { topk } from './topk.js'

export type { CodecName, GivenCodecName } from '../../base/codec-names.js'
export type { Codec } from './blocks.js'

/** The compression settings of a run that affect its payloads. */
export interface CodecChoice {
  readonly codec: GivenCodecName | 'auto'
  /** Share of the values that top-k sends. */
  readonly density: number
}

/** Codecs without settings. */
export const codecs = { fp32, bf16, int8, int4, int2, sparse } as const

/** The codecs that a run allows for contributions. */
export function codecsOf({ codec, density }: CodecChoice): ReadonlyMap<CodecName, Codec> {
  const all: Codec[] = [...Object.values(codecs), topk(density)]
  return new Map(
    all.filter(({ name }) => codec === 'auto' || name === codec).map((one) => [one.name, one] as const),
  )
}

export const codecOf = (name: CodecName, density: number): Codec =>
  name === 'topk' ? topk(density) : codecs[name]

/** @throws Error if the run does not allow this codec */
export function codecNamed(allowed: ReadonlyMap<CodecName, Codec>, name: CodecName): Codec {
  const codec = allowed.get(name)
  if (codec === undefined) throw new Error(`this run does not allow the codec ${name}`)
  return codec
}
