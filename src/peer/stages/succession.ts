// A later stage of a run has a genesis of its own, which the founder signs, and accepts the same certificates.
// A run that the founder offers to its group is a stage too, but accepts only the group's certificates and its own.

import { randomBytes } from 'node:crypto'
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js'
import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { verifySignature } from '../../network/admission/signatures.js'
import type { Member } from '../../protocol/core/ledger/ledger.js'
import { type Roster, usesIn } from '../../protocol/core/ledger/tickets.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { type Genesis, genesisText, originOf } from '../../protocol/swarmfile/genesis.js'
import { stageOf } from '../../protocol/swarmfile/stages.js'
import type { Sign } from '../../protocol/wire/certificates.js'
import { encode } from '../../protocol/wire/codec.js'
import { MAX_REVOKED } from '../../protocol/wire/fields.js'

export interface Succession {
  /** Whether the stage is a new run for the group, rather than a continuation. */
  readonly isOffer?: boolean
  readonly revoked?: readonly PeerId[]
}

/** Turns the genesis of a new run into that of the stage after `previous`. */
export function asNextStage(
  genesis: Genesis,
  previous: Genesis,
  sign: Sign,
  { isOffer, revoked = [] }: Succession = {},
): Genesis {
  const stage = stageOf(previous) + 1
  // Random, because a run that fails to start has printed a ticket, and the next one gets its stage number.
  const offer = isOffer ? { id: bytesToHex(randomBytes(8)), firstStage: stage } : previous.continues?.offer
  const continues = {
    origin: originOf(previous, sha256),
    stage,
    ...(offer && { offer }),
    // The genesis has to fit in one message, so it lists only the latest. The ledger has all.
    ...(revoked.length > 0 && { revoked: revoked.slice(-MAX_REVOKED) }),
    signature: '',
  }
  const { heldOutBy: _, ...withoutRule } = genesis.data
  const data = isOffer || splitRuleOf(genesis) === splitRuleOf(previous) ? genesis.data : withoutRule
  const signature = bytesToHex(sign(statement({ ...genesis, data, continues })))
  return { ...genesis, data, continues: { ...continues, signature } }
}

/** Stages that agree in this put each example on the same side. Other columns would give a row another hash. */
const splitRuleOf = ({ run, data: { heldOutBy } }: Genesis): string =>
  canonicalJson([heldOutBy?.rule ?? null, layoutOf(run.data)])

/** No ticket has the hash of a later stage, so without a signature any member could make one up. */
export const isSignedByFounder = (genesis: Genesis): boolean =>
  verifySignature(genesis.founder, statement(genesis), hexToBytes(genesis.continues?.signature ?? ''))

const statement = ({ continues, ...genesis }: Genesis): Uint8Array => {
  const { origin, stage, offer, revoked } = continues ?? {}
  // Stored stages were signed without these.
  const added = offer || revoked ? [offer?.id ?? null, offer?.firstStage ?? null, revoked ?? null] : []
  return encode(['skein: next stage', origin, stage, genesisText(genesis), ...added])
}

/** Revoked peers stay revoked, and it stays known who came with which ticket. */
export function inheritedFrom(roster: Roster): Roster {
  const { revoked, members } = roster
  const kept = members.filter(
    ({ through, revokedAlone }) => revokedAlone !== undefined || through?.limits?.uses !== undefined,
  )
  const absent = {
    present: false,
    left: true,
    replica: false,
    steps: 0,
    contributions: 0,
    speeds: [],
    settled: [],
  }
  return {
    revoked,
    redeemed: usesIn(roster),
    members: kept.map(
      ({ batch: _, paused: __, evictedAt: ___, ...member }): Member => ({ ...member, ...absent }),
    ),
  }
}
