// Peers pass their conversations for replay on to each other, as they take far longer to write than to download.

import * as z from 'zod'
import type { PeerId } from '../../base/ids.js'
import { idOf } from '../../base/tokens.js'
import { int8Ranges, type ReplaySample, targetsIn } from '../../protocol/inner/packed-row.js'
import { MAX_REPLAYED } from '../../protocol/inner/replay.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type { TrainerSetup } from '../../protocol/ports/trainer.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { decode, encode } from '../../protocol/wire/codec.js'
import { reasonOf } from '../runtime/reason.js'

type Run = Pick<Genesis, 'run' | 'founder'>

/**
 * Whether peers pass on their samples for replay. They do not if those may quote a private dataset, or if
 * they start together and each write a part, which is no slower.
 */
const isShared = ({ run }: Run): boolean => !isPrivate(run) && run.startPeers === 1

/** What this peer serves; null if nothing. An empty list tells joiners that it has finished without any. */
export const offeredReplay = ({ run }: Run, replayed?: readonly ReplaySample[]): Uint8Array | null =>
  isPrivate(run) || replayed === undefined ? null : encodeReplay(replayed)

export function encodeReplay(replayed: readonly ReplaySample[]): Uint8Array {
  return encode(
    replayed.map(({ tokens, means, int8 }) => ({
      tokens: [...tokens],
      means: new Uint8Array(means.buffer, means.byteOffset, means.byteLength),
      ...(int8 && { int8 }),
    })),
  )
}

export function replayDecoder(replay: NonNullable<TrainerSetup['replay']>, vocabulary: number) {
  const { width } = replay.row.replay
  const length = Math.max(...replay.scripts.map(({ start, length }) => start.length + length))
  const conversation = z
    .strictObject({
      tokens: z.array(z.int().refine((token) => idOf(token) < vocabulary)).max(length),
      means: z.instanceof(Uint8Array),
      int8: z.enum(int8Ranges).optional(),
    })
    .transform(({ tokens, means, int8 }) => ({
      tokens: Int32Array.from(tokens),
      means: new Float32Array(new Uint8Array(means).buffer),
      ...(int8 && { int8 }),
    }))
    .refine(
      ({ tokens, means }) => means.length === width * targetsIn([tokens]) && means.every(Number.isFinite),
    )
  const atMost = MAX_REPLAYED * length * (width + 2) * Float32Array.BYTES_PER_ELEMENT
  return {
    atMost,
    decoded: (bytes: Uint8Array) => decode(bytes, z.array(conversation).max(MAX_REPLAYED), atMost),
  }
}

/**
 * A joiner asks the founder first, because the others may have generated only a share.
 *
 * @returns undefined if this peer has to write its own, as when the founder is away, is still writing or has none
 */
export async function fetchReplay(
  genesis: Run,
  mesh: Pick<Mesh, 'peers' | 'fetch'>,
  replay: TrainerSetup['replay'],
  vocabulary: number,
  note: (message: string) => void = () => {},
): Promise<ReplaySample[] | undefined> {
  const founder = mesh.peers().filter((peer) => peer === genesis.founder)
  if (replay === undefined || !isShared(genesis) || founder.length === 0) return undefined
  const { atMost, decoded } = replayDecoder(replay, vocabulary)
  return mesh
    .fetch({ kind: 'replay' }, founder, null, { atMost })
    .then(decoded)
    .then((replayed) => (replayed.length > 0 ? replayed : undefined))
    .catch(
      (error) =>
        void note(
          `The founder's samples for replay are not available (${reasonOf(error)}), so this peer writes its own.`,
        ),
    )
}

/** How many peers are asked for the samples. In a crowd, asking every peer would take too long. */
const maxDonors = 16

/**
 * The conversations of the first donor that has finished generating; undefined if none has.
 *
 * @param donors peers that may hold the run's state, as no hash vouches for the conversations
 */
export async function fetchFinishedReplay(
  mesh: Pick<Mesh, 'fetch'>,
  donors: readonly PeerId[],
  replay: NonNullable<TrainerSetup['replay']>,
  vocabulary: number,
): Promise<ReplaySample[] | undefined> {
  const { atMost, decoded } = replayDecoder(replay, vocabulary)
  for (const donor of donors.slice(0, maxDonors)) {
    const found = await mesh
      .fetch({ kind: 'replay' }, [donor], null, { atMost })
      .then(decoded)
      .catch(() => [])
    if (found.length > 0) return found
  }
  return undefined
}
