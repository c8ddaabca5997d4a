// What the entries of a private run change about its homes.
import type { PeerId } from '../../../base/ids.js'
import type { HomeText } from '../../recipe/site-shares.js'
import type { ApplyEntry, HomeLoss } from './entries.js'
import type { HomeState, LedgerState } from './ledger.js'
import { stepsBeyond } from './stints.js'

/** A changed text begins its passes anew. Its positions go on, as a round may still be open. */
export function admittedHome(text: HomeText, known: HomeState | undefined): HomeState {
  if (known?.text.revision === text.revision) return { ...known, text }
  return { text, steps: 0, shard: { reserved: 0, returned: [], ...known?.shard, size: text.tokens } }
}

export function withHome(
  state: LedgerState,
  peer: PeerId,
  change: (home: HomeState) => Partial<HomeState>,
): LedgerState {
  const member = state.members[peer]
  if (member?.home === undefined) return state
  const home = { ...member.home, ...change(member.home) }
  return { ...state, members: { ...state.members, [peer]: { ...member, home } } }
}

/** A merge brings steps of every home in its branch. */
export function withHomeSteps(state: LedgerState, { worker, steps, apart }: ApplyEntry): LedgerState {
  const merged = (apart?.stints ?? []).map((stint) => ({
    ...stint,
    steps: stepsBeyond([stint], state.merged),
  }))
  return [{ peer: worker, steps }, ...merged].reduce(
    (before, added) => withHome(before, added.peer, (home) => ({ steps: home.steps + added.steps })),
    state,
  )
}

export const withHomeLosses = (state: LedgerState, losses: readonly HomeLoss[] = []): LedgerState =>
  losses.reduce(
    (before, { peer, loss, first }) =>
      withHome(before, peer, ({ firstLoss = first }) => ({ firstLoss, loss })),
    state,
  )

/** Whether two means are over the same texts, and so can be compared. */
export function areComparable(one: readonly HomeLoss[] = [], other: readonly HomeLoss[] = []): boolean {
  const textsOf = (losses: readonly HomeLoss[]) => losses.map(({ peer, revision }) => [peer, revision]).sort()
  return String(textsOf(one)) === String(textsOf(other))
}
