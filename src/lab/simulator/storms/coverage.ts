// Counts what a storm has covered: committed entries, faults and role changes.

import { allVoters } from '../../../protocol/core/ledger/configuration.js'
import type { Entry } from '../../../protocol/core/ledger/entries.js'
import { verdictsOf } from '../../../protocol/core/ledger/entries.js'
import type { TraceLine } from '../options.js'

/** Number of occurrences by `group: what`. */
export type Coverage = Readonly<Record<string, number>>

/** All kinds of entries, each of which must occur in some storm. */
export const entryKinds: readonly Entry['kind'][] = [
  'no-op',
  'configure',
  'redeem',
  'admit',
  'evict',
  'revoke',
  'assign',
  'apply',
  'refuse',
  'expire',
  'validate',
  'limit',
  'tune',
  'split',
  'finish',
]

const roles = {
  founded: /^it founded the run/,
  'elected after silence': /had been silent for/,
  'elected after a lost connection': /was unreachable/,
  'elected where nobody led': /^there was no leader/,
  'elected by transfer': /handed over to it/,
  'deposed by a newer term': /^term \d+ has begun/,
  'deposed without its voters': /^no answer from a majority of the voters/,
  'deposed by its user': /stopped by its user/,
  'deposed to be revoked': /^it is being revoked/,
  'deposed as it votes no more': /^it is no longer a voter/,
  'deposed by the majority’s state': /differs from that of the majority/,
  'voters grew': /replicas have proved reliable/,
  'voter replaced that was gone': /replaces a voter that disappeared/,
  'voter replaced that left': /replaces a voter that left/,
  'voters shrank': /there is no replica to replace/,
  'both sets agreed': /both sets of voters have agreed/,
  'healed after another digest': /has digest \w+ here, but \w+ on most voters/,
} as const

const happenings = [
  'snapshot installed',
  'new leader met a round in progress',
  'trained while nobody led',
  'trained apart',
  'averaged within a branch',
  'returned from training apart',
  'lost as it ended the run',
] as const

export const roleChanges: readonly string[] = [...Object.keys(roles), ...happenings]

export class Counter {
  readonly #counts = new Map<string, number>()

  count(group: string, what: string, by = 1): void {
    const name = `${group}: ${what}`
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + by)
  }

  /** Counts one event of a peer. */
  see({ event, effects }: TraceLine, leads: () => boolean): void {
    if (event.type === 'snapshot-installed') this.count('role', 'snapshot installed')
    if (event.type === 'trained' && !leads()) this.count('role', 'trained while nobody led')
    if (event.type === 'trained-apart') this.count('role', 'trained apart')
    for (const effect of effects) {
      if (effect.type === 'train-apart' && effect.mix !== null) this.count('role', 'averaged within a branch')
      if (effect.type !== 'report') continue
      const { report } = effect
      if (report.type === 'leader' || report.type === 'deposed' || report.type === 'voters')
        this.#role(report.reason)
      if (report.type === 'refused' && report.what === 'own outer state') this.#role(report.reason)
    }
  }

  /** Counts the entries of a complete ledger. */
  entries(committed: readonly Entry[]): void {
    const [open, inTeams] = [new Set<string>(), new Set<string>()]
    for (const entry of committed) {
      this.count('entry', entry.kind)
      if (entry.kind === 'assign') open.add(entry.assignment.id)
      if (entry.kind === 'assign' && entry.assignment.head !== undefined) inTeams.add(entry.assignment.id)
      if (entry.kind === 'assign' && entry.assignment.sharing !== undefined)
        this.count('assigned', 'with shared steps')
      if (entry.kind === 'apply') for (const { assignment } of verdictsOf(entry)) open.delete(assignment)
      if (entry.kind === 'apply' && entry.parts !== undefined) this.count('applied', 'as an average')
      if (entry.kind === 'apply' && inTeams.has(entry.assignment)) this.count('applied', 'without its head')
      if (entry.kind === 'apply') this.count('applied', appliedOf(entry.fragment))
      if (entry.kind === 'apply' && entry.apart !== undefined)
        this.count('role', 'returned from training apart')
      if (entry.kind === 'no-op' && open.size > 0) this.count('role', 'new leader met a round in progress')
      if (entry.kind === 'configure') this.count('voters', String(allVoters(entry).length))
    }
  }

  get counts(): Coverage {
    return Object.fromEntries(this.#counts)
  }

  #role(reason: string): void {
    for (const [role, pattern] of Object.entries(roles)) if (pattern.test(reason)) this.count('role', role)
  }
}

const appliedOf = (fragment: number | undefined): string =>
  fragment === undefined ? 'all at once' : `fragment ${fragment}`

/** Adds up two coverages. */
export function added(a: Coverage, b: Coverage): Coverage {
  const sum: Record<string, number> = { ...a }
  for (const [name, count] of Object.entries(b)) sum[name] = (sum[name] ?? 0) + count
  return sum
}
