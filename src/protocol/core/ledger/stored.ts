// The ledger's state as snapshots store it: JSON, with each private shard inside its owner's record.

import type { PeerId } from '../../../base/ids.js'
import type { LedgerState, Member, Shard } from './ledger.js'

type StoredMember = Member & { readonly home?: { readonly shard?: Shard } }

export function ledgerToJson(ledger: LedgerState): string {
  const members: Record<PeerId, StoredMember> = { ...ledger.members }
  for (const { owner, ...shard } of ledger.shards) {
    const member = owner && members[owner]
    if (member?.home) members[member.id] = { ...member, home: { ...member.home, shard } }
  }
  return JSON.stringify({ ...ledger, members, shards: ledger.shards.filter(({ owner }) => !owner) })
}

export function ledgerFromJson(json: string): LedgerState {
  const { members, shards, ...rest } = JSON.parse(json)
  for (const { id, home } of Object.values<StoredMember>(members)) {
    if (home === undefined) continue
    shards.push({ owner: id, ...home.shard })
    delete members[id].home.shard
  }
  return { ...rest, members, shards }
}
