// A finished fine-tune continues on other data as a new stage: a run of its own that accepts the same certificates.

import { fromHex, toHex } from '../../base/hex.js'
import { sha256 } from '../../base/node/sha256.js'
import { verifySignature } from '../../network/admission/signatures.js'
import type { LedgerState, Member } from '../../protocol/core/ledger/ledger.js'
import { type Genesis, genesisText, originOf, stageOf } from '../../protocol/swarmfile/genesis.js'
import type { Sign } from '../../protocol/wire/certificates.js'
import { encode } from '../../protocol/wire/codec.js'

/** Turns the genesis of a new run into that of the stage after `previous`. */
export function asNextStage(genesis: Genesis, previous: Genesis, sign: Sign): Genesis {
  const continues = { origin: originOf(previous, sha256), stage: stageOf(previous) + 1, signature: '' }
  const signature = toHex(sign(statement({ ...genesis, continues })))
  return { ...genesis, continues: { ...continues, signature } }
}

/** No ticket has the hash of a later stage, so without a signature any member could make one up. */
export const isSignedByFounder = (genesis: Genesis): boolean =>
  verifySignature(genesis.founder, statement(genesis), fromHex(genesis.continues?.signature ?? ''))

const statement = ({ continues, ...genesis }: Genesis): Uint8Array =>
  encode(['skein: next stage', continues?.origin, continues?.stage, genesisText(genesis)])

export type Inherited = Pick<LedgerState, 'revoked' | 'members'>

/** Revoked peers stay revoked, and a ticket for a limited number of machines stays used. */
export function inheritedFrom({ revoked, members }: LedgerState): Inherited {
  const counted = members.filter(({ through }) => through?.limits?.uses !== undefined)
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
    members: counted.map(({ batch: _, paused: __, ...member }): Member => ({ ...member, ...absent })),
  }
}
