// Counts what a storm has covered: committed entries, faults and role changes.

import { allVoters } from '../../../protocol/core/ledger/configuration.js'
import { type Entry, verdictsOf } from '../../../protocol/core/ledger/entries.js'
import type { PeerState } from '../../../protocol/core/state.js'
import type { TraceLine } from '../options.js'
import { RoleChanges } from './role-changes.js'

/** Number of occurrences by `group: what`. */
export type Coverage = Readonly<Record<string, number>>

export class Counter {
  readonly #counts = new Map<string, number>()
  readonly #roles = new RoleChanges()

  count(group: string, what: string, by = 1): void {
    const name = `${group}: ${what}`
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + by)
  }

  /** Counts one event of a peer. */
  see(line: TraceLine, state: PeerState, leads: () => boolean): void {
    const { event, effects } = line
    if (event.type === 'snapshot-installed') this.count('role', 'snapshot installed')
    if (event.type === 'trained' && !leads()) this.count('role', 'trained while nobody led')
    if (event.type === 'trained-apart') this.count('role', 'trained apart')
    for (const effect of effects)
      if (effect.type === 'train-apart' && effect.mix !== null) this.count('role', 'averaged within a branch')
    for (const role of this.#roles.after(line, state)) this.count('role', role)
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
}

const appliedOf = (fragment: number | undefined): string =>
  fragment === undefined ? 'all at once' : `fragment ${fragment}`

/** Adds up two coverages. */
export function added(a: Coverage, b: Coverage): Coverage {
  const sum: Record<string, number> = { ...a }
  for (const [name, count] of Object.entries(b)) sum[name] = (sum[name] ?? 0) + count
  return sum
}
