// Derives the progress of a federated run's sites from the ledger, and divides each site's steps among its machines.
//
// Each site has a quota of steps per epoch, and all sites work through their quotas at the same pace. A site that was
// absent catches up when it returns. The formulas are in outer/site-shares.ts.

import { indexOf, type PeerId } from '../../../base/ids.js'
import { memoized } from '../../../base/memoized.js'
import { sum } from '../../../base/statistics.js'
import { pacingOf } from '../../outer/pacing.js'
import {
  divideSteps,
  hasQuotaLeft,
  type Quota,
  quotasOf,
  sharesOfLargest,
  slowestProgress,
  stepsOfSite,
} from '../../outer/site-shares.js'
import type { EpochPlan } from '../../recipe/epochs.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { TokenCount } from '../../swarmfile/schedule.js'
import { maxConsecutiveFailures } from '../deadlines.js'
import { speedOf } from '../leading/scheduling/round-times.js'
import {
  keepsFailing,
  type LedgerState,
  type Member,
  memberList,
  type SiteMember,
  siteOf,
} from '../ledger/ledger.js'
import type { PeerSetup, PeerState } from '../state.js'

/** The machines that share a private dataset. The site counts as present while `machines` is not empty. */
export interface Site
  extends Pick<SiteMember, 'id' | 'name' | 'home' | 'present' | 'left' | 'failures' | 'steps'> {
  /** The machines that can train: they are present, are not paused and have the site's current dataset. */
  readonly machines: readonly SiteMember[]
  /** The machines that are present, but still have an earlier dataset. They get no rounds. */
  readonly outdated: readonly SiteMember[]
}

/** A site trains on the newest dataset of its machines, unless only a revoked machine has it. */
const datasetRank = ({ home, revokedAlone }: SiteMember): number =>
  revokedAlone === undefined ? (home.changedAt ?? 0) : -1

/** All sites of the run, including absent ones. Machines whose certificates were revoked are left out. */
export const sitesIn = memoized(({ members, revoked }: LedgerState): readonly Site[] => {
  const counts = (member: Member): member is SiteMember =>
    member.home !== undefined && !(member.id in revoked)
  const bySite = Map.groupBy(memberList(members).filter(counts), siteOf)
  return [...bySite].map(([id, all]) => {
    const { home } = all.reduce((a, b) => (datasetRank(b) > datasetRank(a) ? b : a))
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
})

export const findSite = (ledger: LedgerState, id: PeerId): Site | undefined =>
  sitesIn(ledger).find((site) => site.id === id)

/** The sites with their quotas and their progress. */
export interface SitesProgress {
  readonly sites: readonly (Site & Quota)[]
  readonly present: SitesProgress['sites']
  /** The number of epochs that `epochs: auto` stands for. */
  readonly auto: number
  /** The number of epochs after which the run ends; infinite if the stop rule does not count epochs. */
  readonly epochs: number
  /** The epochs completed by the present site that is furthest behind; null if no such site has steps left. */
  readonly level: number | null
}

export function sitesProgress(ledger: LedgerState, { run, stop }: PeerSetup): SitesProgress {
  const members = sitesIn(ledger)
  const own = members.map(({ home }) => home)
  const { quotas, auto, epochs } = quotasOf(own, run, ledger.stop ?? stop)
  const sites = members.map((member, i) => ({ ...member, ...quotas[i] }))
  const present = sites.filter((site) => site.present)
  // A site whose rounds keep failing does not set the pace, because it would hold up the others forever.
  const working = present.filter(({ failures }) => failures < maxConsecutiveFailures)
  return {
    sites,
    present,
    auto,
    epochs,
    level: slowestProgress(working.length > 0 ? working : present, epochs),
  }
}

/** The sites that fell silent or paused before completing their quota. A run that counts epochs waits for them. */
export const unreachableSites = ({ sites, epochs }: SitesProgress): SitesProgress['sites'] =>
  Number.isFinite(epochs)
    ? sites.filter((site) => !site.present && !site.left && hasQuotaLeft(site, epochs))
    : []

/**
 * The length of an epoch in a federated run. With quotas, it is adjusted so that the run's step count reaches the epoch
 * limit exactly when the last present site completes its quota.
 */
export function epochPlanOfSites(ledger: LedgerState, setup: PeerSetup): EpochPlan | undefined {
  const { present, auto, epochs, level } = sitesProgress(ledger, setup)
  if (present.length === 0) return undefined
  const steps = sum(present.map(({ size }) => size))
  if (!Number.isFinite(epochs) || pacingOf(setup.run) !== 'quotas') return { steps, auto }
  const left = level === null ? 0 : Math.ceil((epochs - level) * steps)
  return { steps: (ledger.steps + left - 0.5) / epochs, auto }
}

/** A machine that its site leaves out gets a trial round at most once in this many rounds. */
export const minRoundsBetweenTrials = 4
/** The share of a site's time that trial rounds of its slow machines may add. */
export const trialShare = 0.04

/**
 * The steps of each machine in the next round. A machine that skips the round has 0 or no entry.
 *
 * @param localSteps the steps of the site with the largest quota
 * @param idle the machines that can begin a round
 */
export function stepsOfSites(
  ledger: LedgerState,
  setup: PeerSetup,
  localSteps: number,
  idle: readonly PeerId[],
): ReadonlyMap<PeerId, number> {
  const { present, epochs, level } = sitesProgress(ledger, setup)
  if (level === null) return new Map()
  const largest = present[sharesOfLargest(present).indexOf(1)]
  const stride = Math.max(localSteps, largest.leastSteps) / largest.size
  const stepsIn = (round: number) =>
    present.flatMap((site) => {
      const available = site.machines.filter(({ id }) => idle.includes(id))
      const due = stepsOfSite(site, { level, stride, epochs, round })
      const parts = partsWithTrial(ledger, available, due, site.leastSteps)
      return parts.map(({ machine, steps }) => [machine.id, steps] as const)
    })
  const planned = stepsIn(ledger.window)
  // If the slowest site is unavailable and all others skip this round, the next would never come. Nobody skips round 0.
  return new Map(planned.some(([, steps]) => steps > 0) ? planned : stepsIn(0))
}

interface MachineSteps {
  readonly machine: Member
  readonly steps: number
}

/** Divides a site's steps by speed. If there are too few for all, machines that keep failing or are slow get none. */
function partsBySpeed(
  available: readonly Member[],
  total: number,
  minSteps: number,
): readonly MachineSteps[] {
  const machines = available.toSorted(
    (a, b) => Number(keepsFailing(a)) - Number(keepsFailing(b)) || (speedOf(b) ?? 0) - (speedOf(a) ?? 0),
  )
  const speeds = machines.map((one) => speedOf(one) || 1)
  return divideSteps(total, speeds, minSteps).map((steps, i) => ({ machine: machines[i], steps }))
}

/**
 * Divides a site's steps by speed, but occasionally gives a minimal trial round to a machine that would be left out.
 * The trial shows whether the machine has become faster, has recovered or is faulty.
 */
function partsWithTrial(
  ledger: LedgerState,
  available: readonly Member[],
  total: number,
  minSteps: number,
): readonly MachineSteps[] {
  const usual = partsBySpeed(available, total, minSteps)
  const chosen = usual.map(({ machine }) => machine)
  const leftOut = available.filter((one) => !chosen.includes(one))
  const steps = total < 2 * minSteps ? total : minSteps
  const usualSeconds = total / sum(chosen.map((one) => speedOf(one) || 1))
  const isDue = (one: Member): boolean => {
    // The best recent speed counts, because the machine may have been slow only for a while.
    const addedRounds = steps / Math.max(speedOf(one) || 1, ...one.speeds) / usualSeconds - 1
    // After a refusal, the backoff between failed rounds already limits the cost.
    const interval = one.refusals > 0 ? 0 : (leftOut.length * addedRounds) / trialShare
    return idleRounds(ledger, one) >= Math.max(minRoundsBetweenTrials, interval)
  }
  const [machine] = leftOut.filter(isDue).sort((a, b) => idleRounds(ledger, b) - idleRounds(ledger, a))
  if (machine === undefined) return usual
  return [{ machine, steps }, ...partsBySpeed(chosen, total - steps, minSteps)]
}

/** The rounds since a machine's last one, estimated from the share of the ledger that was written since. */
function idleRounds({ window, index }: LedgerState, { settled }: Member): number {
  const last = settled.at(-1)
  return last === undefined ? window : window * (1 - indexOf(last.assignment) / index)
}

/** Tokens in a step, on average over the steps so far; undefined without sites. */
function tokensPerSiteStep(ledger: LedgerState): number | undefined {
  const sites = sitesIn(ledger)
  if (sites.length === 0) return undefined
  const weights = sites.map(({ steps }) => Math.max(1, steps))
  return sum(sites.map(({ home: { text } }, i) => (weights[i] * text.tokens) / text.passSteps)) / sum(weights)
}

/**
 * The average number of tokens in a local step. In a federated run, it differs by site, so the leader averages over
 * them.
 */
export function tokenCountIn({ setup, lead }: PeerState): TokenCount {
  const ofSites = lead !== null && isPrivate(setup.run) ? tokensPerSiteStep(lead.proposed) : undefined
  return { tokensPerStep: ofSites ?? setup.tokensPerStep, tokensFrom: setup.tokensFrom }
}
