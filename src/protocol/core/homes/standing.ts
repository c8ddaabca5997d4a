// Where the sites of a private run stand by the ledger: who owes steps, who is waited for, and how far the run is.

import type { PeerId } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import type { Pass } from '../../recipe/epochs.js'
import { pacingOf } from '../../recipe/pacing.js'
import {
  levelOf,
  owes,
  type Quota,
  quotasOf,
  sharesOfLargest,
  stepsOfHome,
} from '../../recipe/site-shares.js'
import { failuresInARow } from '../deadlines.js'
import { type HomeState, type LedgerState, type Member, memberList } from '../ledger/ledger.js'
import type { PeerSetup } from '../state.js'

export type HomeMember = Member & { readonly home: HomeState }

/** Those that are away too, but not those that were revoked. */
export const homesIn = ({ members, revoked }: LedgerState): readonly HomeMember[] =>
  memberList(members).filter(
    (member): member is HomeMember => member.home !== undefined && !(member.id in revoked),
  )

export interface Standing {
  readonly homes: readonly (HomeMember & Quota)[]
  readonly present: Standing['homes']
  readonly auto: number
  readonly passes: number
  /** The epochs of the present site that is furthest behind; null if all are through. */
  readonly level: number | null
}

export function standingOf(ledger: LedgerState, { run, stop }: PeerSetup): Standing {
  const members = homesIn(ledger)
  const own = members.map(({ home }) => home)
  const { quotas, auto, passes } = quotasOf(own, run, ledger.stop ?? stop)
  const homes = members.map((member, i) => ({ ...member, ...quotas[i] }))
  const present = homes.filter((home) => home.present)
  // One whose rounds keep failing would hold up the others for ever.
  const working = present.filter(({ failures }) => failures < failuresInARow)
  return { homes, present, auto, passes, level: levelOf(working.length > 0 ? working : present, passes) }
}

/** Sites that fell silent before they were through. A run that counts epochs does not end without them. */
export const unreachableSites = ({ homes, passes }: Standing): Standing['homes'] =>
  Number.isFinite(passes) ? homes.filter((home) => !home.present && !home.left && owes(home, passes)) : []

/** An epoch of such a length that the run's steps reach its end when the last present site is through. */
export function passOfHomes(ledger: LedgerState, setup: PeerSetup): Pass | undefined {
  const { present, auto, passes, level } = standingOf(ledger, setup)
  if (present.length === 0) return undefined
  const steps = sum(present.map(({ size }) => size))
  if (!Number.isFinite(passes) || pacingOf(setup.run) !== 'quotas') return { steps, auto }
  const left = level === null ? 0 : Math.ceil((passes - level) * steps)
  return { steps: (ledger.steps + left - 0.5) / passes, auto }
}

/**
 * The steps of each present site in the next round; 0 for one that rests.
 *
 * @param localSteps those of the largest dataset
 */
export function stepsOfHomes(
  ledger: LedgerState,
  setup: PeerSetup,
  localSteps: number,
): ReadonlyMap<PeerId, number> {
  const { present, passes, level } = standingOf(ledger, setup)
  if (level === null) return new Map()
  const largest = present[sharesOfLargest(present).indexOf(1)]
  const stride = Math.max(localSteps, largest.leastSteps) / largest.size
  const round = { level, stride, passes, round: ledger.window }
  return new Map(present.map((home) => [home.id, stepsOfHome(home, round)]))
}

/** Tokens in a step, on average over the steps so far; undefined without sites. */
export function tokensPerHomeStep(ledger: LedgerState): number | undefined {
  const homes = homesIn(ledger)
  if (homes.length === 0) return undefined
  const weights = homes.map(({ steps }) => Math.max(1, steps))
  return sum(homes.map(({ home: { text } }, i) => (weights[i] * text.tokens) / text.passSteps)) / sum(weights)
}
