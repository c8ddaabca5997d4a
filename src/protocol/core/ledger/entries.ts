// The core's names for ledger entries, and functions that classify them. `wire/entries.ts` describes each entry.

import type { Hash } from '../../../base/ids.js'
import { memoized } from '../../../base/memoized.js'
import type { Assignment, Entry, Team } from '../../wire/entries.js'

export type { AppliedRound, Assignment, Entry, Team } from '../../wire/entries.js'
export type { InvitationUsed, Limits, Role } from '../../wire/fields.js'
export type { SiteLoss } from '../../wire/sites.js'

export type EntryOf<Kind extends Entry['kind']> = Extract<Entry, { kind: Kind }>
/** An entry as it is proposed, before the leader gives it an index and a term. */
export type EntryBody<Kind = Entry['kind']> = Kind extends Entry['kind']
  ? Omit<EntryOf<Kind>, 'index' | 'term'>
  : never
export type ConfigureEntry = EntryBody<'configure'>
export type AdmitEntry = EntryBody<'admit'>
export type ApplyEntry = EntryBody<'apply'>
export type ValidateEntry = EntryBody<'validate'>
export type TuneEntry = EntryBody<'tune'>

export type TeamRound = Team['rounds'][number]
export type MergeTurn = NonNullable<Assignment['merge']>

/** An entry that settles an assignment. Only the first committed verdict on an assignment counts. */
export type Verdict = EntryOf<'apply' | 'refuse' | 'expire'>

export const isVerdict = (entry: Entry): entry is Verdict =>
  entry.kind === 'apply' || entry.kind === 'refuse' || entry.kind === 'expire'

/** Returns a verdict for each round that an entry settles. All verdicts of a team have the entry's version. */
export function verdictsOf(entry: Entry): readonly Verdict[] {
  if (entry.kind !== 'apply' || entry.parts === undefined) return isVerdict(entry) ? [entry] : []
  return verdictsOfTeam(entry)
}

const verdictsOfTeam = memoized(({ parts = [], ...own }: EntryOf<'apply'>): readonly Verdict[] => [
  own,
  ...parts.map((part) => ({ ...own, ...part })),
])

/** Returns the payloads that an entry names. A replica must store them durably before it acknowledges the entry. */
export const payloadsOf = (entry: EntryBody): readonly Hash[] =>
  entry.kind === 'apply' ? [entry.payload] : noPayloads

const noPayloads: readonly Hash[] = []
