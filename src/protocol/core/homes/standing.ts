// Where the sites of a private run stand by the ledger: who owes steps, who is waited for, and how far the run is.

import type { PeerId } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import type { Pass } from '../../recipe/epochs.js'
import { pacingOf } from '../../recipe/pacing.js'
import {
  divideSteps,
  levelOf,
  owes,
  type Quota,
  quotasOf,
  sharesOfLargest,
  stepsOfHome,
} from '../../recipe/site-shares.js'
import { isPrivate } from '../../swarmfile/private.js'
import { failuresInARow } from '../deadlines.js'
import { speedOf } from '../leading/round-times.js'
import {
  type HomeMember,
  keepsFailing,
  type LedgerState,
  type Member,
  memberList,
  siteOf,
} from '../ledger/ledger.js'
import type { PeerSetup, PeerState } from '../state.js'

export interface Site
  extends Pick<HomeMember, 'id' | 'name' | 'home' | 'present' | 'left' | 'failures' | 'steps'> {
  /** Those that are present, are not paused and have its dataset. */
  readonly machines: readonly HomeMember[]
  /** Those that are present, but still have an earlier dataset. They get no rounds. */
  readonly outdated: readonly HomeMember[]
}

/** Those that are away too, but not those that were revoked. */
export function homesIn({ members, revoked }: LedgerState): readonly Site[] {
  const bySite = new Map<PeerId, HomeMember[]>()
  const counts = (member: Member): member is HomeMember =>
    member.home !== undefined && !(member.id in revoked)
  for (const member of memberList(members).filter(counts))
    bySite.set(siteOf(member), [...(bySite.get(siteOf(member)) ?? []), member])
  return [...bySite].map(([id, all]) => {
    const { home } = all.reduce((a, b) => ((b.home.changedAt ?? 0) > (a.home.changedAt ?? 0) ? b : a))
    const current = all.filter((one) => one.home.text.revision === home.text.revision)
    const machines = current.filter(({ present, paused }) => present && !paused)
    return {
      id,
      name: (members.get(id) ?? all[0]).name,
      home,
      present: machines.length > 0,
      left: current.every(({ left }) => left),
      failures: Math.min(...machines.map(({ failures }) => failures)),
      steps: sum(all.map(({ steps }) => steps)),
      machines,
      outdated: all.filter((one) => one.present && !current.includes(one)),
    }
  })
}

export const findSite = (ledger: LedgerState, id: PeerId): Site | undefined =>
  homesIn(ledger).find((site) => site.id === id)

export interface Standing {
  readonly homes: readonly (Site & Quota)[]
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

/** Sites that fell silent or paused before they were through. A run that counts epochs does not end without them. */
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

/** In every so many rounds, a site divides its steps by speed alone. */
const retryEvery = 4

/**
 * The steps of each machine in the next round; none for one that rests.
 *
 * @param localSteps those of the largest dataset
 * @param idle the machines that can begin a round
 */
export function stepsOfHomes(
  ledger: LedgerState,
  setup: PeerSetup,
  localSteps: number,
  idle: readonly PeerId[],
): ReadonlyMap<PeerId, number> {
  const { present, passes, level } = standingOf(ledger, setup)
  if (level === null) return new Map()
  const largest = present[sharesOfLargest(present).indexOf(1)]
  const stride = Math.max(localSteps, largest.leastSteps) / largest.size
  const round = { level, stride, passes, round: ledger.window }
  // A machine that keeps failing must not take all the steps of a small site, but it needs a chance to recover.
  const comesLast = (machine: Member) => keepsFailing(machine) && ledger.window % retryEvery > 0
  return new Map(
    present.flatMap((home) => {
      const free = home.machines.filter(({ id }) => idle.includes(id))
      const machines = free.toSorted(
        (a, b) => Number(comesLast(a)) - Number(comesLast(b)) || (speedOf(b) ?? 0) - (speedOf(a) ?? 0),
      )
      const steps = divideSteps(
        stepsOfHome(home, round),
        machines.map((one) => speedOf(one) || 1),
        home.leastSteps,
      )
      return steps.map((own, i) => [machines[i].id, own] as const)
    }),
  )
}

/** Tokens in a step, on average over the steps so far; undefined without sites. */
function tokensPerHomeStep(ledger: LedgerState): number | undefined {
  const homes = homesIn(ledger)
  if (homes.length === 0) return undefined
  const weights = homes.map(({ steps }) => Math.max(1, steps))
  return sum(homes.map(({ home: { text } }, i) => (weights[i] * text.tokens) / text.passSteps)) / sum(weights)
}

/** Each site has steps of its own size. */
export function tokensPerStepIn({ setup, lead }: PeerState): number {
  return (
    (lead !== null && isPrivate(setup.run) ? tokensPerHomeStep(lead.head) : undefined) ?? setup.tokensPerStep
  )
}
