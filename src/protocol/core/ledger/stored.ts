// Converts the ledger state to and from the JSON that snapshots store.
//
// In that format, a site's shard is nested in the record of the site's first machine, if that machine has a dataset.

import type { PeerId } from '../../../base/ids.js'
import { entriesOf } from '../../../base/records.js'
import { tableOf } from '../../../base/table.js'
import type { Assignment } from './entries.js'
import { type LedgerState, type Member, type Shard, withOpen } from './ledger.js'

type StoredMember = Member & { readonly home?: { readonly shard?: Shard } }

export function ledgerToJson({ openByWorker: _, ...ledger }: LedgerState): string {
  const members: Record<PeerId, StoredMember> = ledger.members.toObject()
  for (const { owner, ...shard } of ledger.shards) {
    const member = owner && members[owner]
    if (member?.home) members[member.id] = { ...member, home: { ...member.home, shard } }
  }
  return JSON.stringify({
    ...ledger,
    members,
    shards: ledger.shards.filter(({ owner }) => !(owner && members[owner]?.home)),
  })
}

export function ledgerFromJson(json: string): LedgerState {
  const { members, open, shards, ...rest } = JSON.parse(json)
  for (const { id, home } of Object.values<StoredMember>(members)) {
    if (home?.shard === undefined) continue
    shards.push({ owner: id, ...home.shard })
    delete members[id].home.shard
  }
  const tables = { members: tableOf(entriesOf(members)), open: tableOf(), openByWorker: tableOf() }
  return Object.values<Assignment>(open).reduce(withOpen, { ...rest, ...tables, shards })
}
