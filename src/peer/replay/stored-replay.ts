// A peer stores its conversations for replay, as generating them again would delay every resume by minutes.

import { readFile } from 'node:fs/promises'
import { sha256 } from '../../base/node/sha256.js'
import type { ReplaySample } from '../../protocol/inner/packed-row.js'
import type { TrainerSetup } from '../../protocol/ports/trainer.js'
import { writeFileAtomically } from '../store/atomic.js'
import { encodeReplay, replayDecoder } from './shared-replay.js'

type Setup = NonNullable<TrainerSetup['replay']>

/** The file begins with this, so that it is not used with other data, for a longer run, or if it is damaged. */
const sealOf = ({ scripts }: Setup, body: Uint8Array): Buffer =>
  Buffer.from(sha256(Buffer.from(JSON.stringify(scripts) + sha256(body))), 'hex')

const SEAL_BYTES = 32

export function saveReplay(path: string, setup: Setup, replayed: readonly ReplaySample[]): Promise<void> {
  const body = encodeReplay(replayed)
  return writeFileAtomically(path, [sealOf(setup, body), body])
}

/** Reads the stored samples for replay; undefined if they have to be fetched or generated. */
export async function loadReplay(
  path: string,
  setup: Setup,
  vocabulary: number,
): Promise<ReplaySample[] | undefined> {
  try {
    const bytes = await readFile(path)
    const body = bytes.subarray(SEAL_BYTES)
    return sealOf(setup, body).equals(bytes.subarray(0, SEAL_BYTES))
      ? replayDecoder(setup, vocabulary).decoded(body)
      : undefined
  } catch {
    return undefined
  }
}
