// The leader decides for each cluster or private site whether its machines share their steps, and plans such rounds.
//
// A cluster tries it as soon as the measurements suggest that it pays, and goes on until reviewing.ts finds otherwise.
// The formulas are in recipe/shared-steps.ts.

import { assignmentId, type PeerId } from '../../../../base/ids.js'
import { median, sum } from '../../../../base/statistics.js'
import type { BatchShare } from '../../../inner/round-plan.js'
import { hasWindows, pacingOf } from '../../../outer/pacing.js'
import { costsOf } from '../../../outer/round-costs.js'
import { leastSteps } from '../../../outer/site-shares.js'
import {
  type Division,
  divideBatch,
  leastExchangeMs,
  type StepChoice,
  type TeamChoice,
} from '../../../recipe/shared-steps.js'
import { allows } from '../../../swarmfile/combinations.js'
import { isPrivate } from '../../../swarmfile/private.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import type { Sharing } from '../../../wire/shared-steps.js'
import { heartbeatMs } from '../../deadlines.js'
import type { LeaderState } from '../../leader-state.js'
import { medianOverheadMs, speedOf, typicalOf } from '../../leading/scheduling/round-times.js'
import { currentStopRule } from '../../leading/stop.js'
import { isCrowd, maxTeam, ungrouped } from '../../ledger/crowd.js'
import {
  type LedgerState,
  type Member,
  memberOf,
  presentMembers,
  presentWorkers,
  siteOf,
} from '../../ledger/ledger.js'
import { findSite } from '../../sites/progress.js'
import type { PeerSetup, PeerState } from '../../state.js'
import type { StepContext } from '../../step-context.js'
import { sharesSteps, spansClusters } from './grouping.js'

/** A trial that fails costs time, so it has to promise this much. */
const minSpeedupForTrial = 1.05
/** Committing and storing a round may take this long on any network, so only the rest of an overhead is the link's. */
const commitMs = 200

/** A member that slows down holds up the whole team, so shares follow fewer rounds than other estimates do. */
const roundsForShares = 3

/** A team that shares its steps. */
export interface SharedTeam {
  /** The share of a batch of each member that takes part. */
  readonly batches: ReadonlyMap<PeerId, BatchShare>
  /** The expected duration of a step, including its exchange. */
  readonly stepMs: number
}

const parametersOf = ({ parameters, realParameters }: PeerSetup): number => realParameters ?? parameters

const mayGroup = (members: readonly Member[]): boolean =>
  members.every(({ owner }) => owner !== undefined && owner === members[0].owner)

/** The name under which a machine's sharing is decided: that of its cluster, or in a federated run that of its site. */
export const placeOf = (member: Member, ledger: LedgerState): string =>
  (member.home && findSite(ledger, siteOf(member))?.name) ?? member.cluster

/**
 * The machines of each place that could share their steps. One whose latest update was refused trains alone, and so do a
 * site's machines in other clusters than its first.
 */
function clustersOf({ proposed }: LeaderState): Map<string, Member[]> {
  const clusters = new Map<string, Member[]>()
  for (const member of presentWorkers(proposed)) {
    if (member.cluster === ungrouped || speedOf(member) === null || member.refusals > 0) continue
    const place = placeOf(member, proposed)
    const mates = clusters.get(place) ?? []
    if ((mates[0] ?? member).cluster === member.cluster) clusters.set(place, [...mates, member])
  }
  return clusters
}

/** Whether rounds cross slower links than those within a team, as they do between clusters or sites. */
const crossesLinks = (ledger: LedgerState, run: RunConfig): boolean =>
  isPrivate(run) || spansClusters(presentMembers(ledger))

export const divisionOf = (members: readonly Member[], { run }: PeerSetup): Division | null =>
  divideBatch(
    members.map((member) => ({
      stepMs: 1000 / (speedOf({ ...member, speeds: member.speeds.slice(-roundsForShares) }) ?? 0),
      batch: member.batch,
    })),
    run,
  )

/** Decides for every cluster with several machines, unless it has to be measured first. */
export function chooseSharing(ctx: StepContext, lead: LeaderState): TeamChoice[] {
  const { run } = ctx.state.setup
  const { shareSteps } = run.inner
  if (
    shareSteps === false ||
    !(run.outer.aggregate || isPrivate(run)) ||
    !hasWindows(pacingOf(run)) ||
    !allows(run, 'sharedSteps')
  )
    return []
  // Adapters already split a batch, with settings that suit separate steps.
  if (run.adapter !== undefined && !shareSteps) return []
  // A team makes one version per round instead of one for each machine, so such a run would take longer.
  const { versions, steps, tokens, epochs, minutes } = currentStopRule(ctx)
  const countsVersions =
    versions !== undefined &&
    (steps ?? tokens ?? epochs ?? minutes) === undefined &&
    !crossesLinks(lead.proposed, run)
  return [...clustersOf(lead)].flatMap(([cluster, members]) => {
    const choice =
      members.length < 2
        ? null
        : countsVersions && !shareSteps
          ? 'counts-versions'
          : choiceFor(cluster, members, lead, ctx.state)
    const by = mayGroup(members) ? lead.times.sharing.get(cluster)?.by : 'skein'
    return choice === null ? [] : { cluster, choice, ...(choice === 'shared' && by && { by }) }
  })
}

/**
 * Why a cluster takes a break from sharing, if it does. The others go on once a faulty machine is refused or gone, and a
 * slow exchange counts only while its machines and their speeds gain nothing by it.
 */
export function reasonForPause(lead: LeaderState, setup: PeerSetup, cluster: string): StepChoice | null {
  const { proposed, times } = lead
  const { pause, exchangesMs = [] } = times.sharing.get(cluster) ?? {}
  if (pause === undefined || proposed.window >= pause.until) return null
  if (pause.reason === 'slow-network') {
    const division = divisionOf(clustersOf(lead).get(cluster) ?? [], setup)
    if (division === null || division.speedup(0) < minSpeedupForTrial) return 'unequal'
    if (division.speedup(typicalOf(exchangesMs)) >= minSpeedupForTrial) return null
  }
  if (pause.reason !== 'corrupt') return pause.reason
  const isUndecided = (member?: Member) => member?.present && member.refusals === 0
  return pause.faulty.some((id) => isUndecided(proposed.members.get(id))) ? 'corrupt' : null
}

function choiceFor(
  cluster: string,
  members: readonly Member[],
  lead: LeaderState,
  state: PeerState,
): StepChoice | null {
  const [{ proposed, times }, { setup }] = [lead, state]
  const reason = reasonForPause(lead, setup, cluster)
  if (reason !== null) return reason
  const division = divisionOf(members, setup)
  if (division === null) return 'unequal'
  if (setup.run.inner.shareSteps || sharesSteps(cluster, proposed.tuned?.tuning.teams)) return 'shared'
  if (division.speedup(0) < minSpeedupForTrial) return 'unequal'
  if (division.speedup(leastExchangeMs(parametersOf(setup), mayGroup(members))) < minSpeedupForTrial)
    return 'short-steps'
  // Overheads are then those of other links, or of a slower way through them, so only a trial tells.
  if (crossesLinks(proposed, setup.run) || mayGroup(members)) return 'shared'
  const measured = members.filter(({ id }) => id !== setup.self.id && times.overheadsByWorker.has(id))
  if (measured.length === 0) return null
  // An exchange has more bytes than the transfers of a round.
  const overheadMs = median(measured.map(({ id }) => medianOverheadMs(lead, id)))
  const { contributingMs, outerStepMs } = costsOf(state)
  const linkMs = overheadMs - commitMs - contributingMs - members.length * outerStepMs
  return division.speedup(Math.max(0, linkMs)) < minSpeedupForTrial ? 'slow-network' : 'shared'
}

function sharedTeam(members: readonly Member[], lead: LeaderState, setup: PeerSetup): SharedTeam | null {
  const division = divisionOf(members, setup)
  if (division === null) return null
  const { exchangesMs = [] } = lead.times.sharing.get(placeOf(members[0], lead.proposed)) ?? {}
  const exchangeMs =
    exchangesMs.length > 0 ? typicalOf(exchangesMs) : leastExchangeMs(parametersOf(setup), mayGroup(members))
  const batches = division.batches.flatMap((batch, i) =>
    batch === null ? [] : [[members[i].id, batch] as const],
  )
  return { batches: new Map(batches), stepMs: division.stepMs + exchangeMs }
}

/** The teams that share their steps if all machines are ready together, by the id of each member. */
export function usualTeams(
  lead: LeaderState,
  setup: PeerSetup,
  choices: readonly TeamChoice[] = [],
): ReadonlyMap<PeerId, SharedTeam & { readonly name: string }> {
  const teams = new Map<PeerId, SharedTeam & { readonly name: string }>()
  for (const [cluster, members] of choices.length > 0 ? clustersOf(lead) : []) {
    const count = sharesSteps(cluster, choices) ? Math.ceil(members.length / maxTeam) : 0
    for (let at = 0; at < count; at++) {
      const team = sharedTeam(
        members.filter((_, i) => i % count === at),
        lead,
        setup,
      )
      for (const id of team?.batches.keys() ?? []) teams.set(id, { ...team!, name: `${cluster} ${at}` })
    }
  }
  return teams
}

/** The shared steps of a team's round. */
export interface SharedRound extends SharedTeam {
  /** Their number, if a site's quota decides it. */
  readonly steps?: number
  /** The part of a member's assignment that describes them. */
  sharingFor(worker: PeerId): Sharing
}

/**
 * Plans the steps that a team shares in the round that is assigned next; undefined if it shares none.
 *
 * @param stepsByMachine the steps that a site's machines would take separately
 */
export function planSharedRound(
  lead: LeaderState,
  setup: PeerSetup,
  workers: readonly PeerId[],
  stepsByMachine?: ReadonlyMap<PeerId, number>,
): SharedRound | undefined {
  const { proposed } = lead
  const head = memberOf(proposed, workers[0])
  if (!sharesSteps(placeOf(head, proposed), proposed.tuned?.tuning.teams)) return undefined
  const measured = workers
    .map((id) => memberOf(proposed, id))
    .filter((member) => speedOf(member) !== null && member.cluster === head.cluster)
  const team = measured.length < 2 ? null : sharedTeam(measured, lead, setup)
  if (team === null) return undefined
  const members = measured.filter(({ id }) => team.batches.has(id))
  const shares = [...team.batches.values()].map(({ share }) => share)
  const steps =
    stepsByMachine && Math.round(sum(members.map(({ id }) => stepsByMachine.get(id)!)) / sum(shares))
  // If the others fail, a machine's update leaves its site without being averaged.
  if (head.home && steps! * Math.min(...shares) < leastSteps(head.home.text, setup.run)) return undefined
  const waitMs = 2 * team.stepMs + heartbeatMs
  // Members get the model at different times, and a new number of rows has to be compiled.
  const startMs = 2 * (waitMs + Math.max(...members.map(({ id }) => medianOverheadMs(lead, id))))
  // The leader's engine may have to validate first. A forward pass takes half a step at most.
  const mayValidate = setup.validatesBetweenRounds && team.batches.has(setup.self.id)
  const validationMs = mayValidate ? (setup.run.validation.batches * team.stepMs) / 2 : 0
  const sharingFor = (worker: PeerId) => ({
    team: assignmentId(proposed.index + 1),
    members: members.map(({ id, addresses }) => ({
      id,
      ...(isCrowd(proposed) && id < worker && { addresses }),
    })),
    startMs: startMs + (worker === setup.self.id ? 0 : validationMs),
    waitMs,
    ...(mayGroup(members) && { mayGroup: true as const }),
  })
  return { ...team, steps, sharingFor }
}
