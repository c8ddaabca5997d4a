// After each round with shared steps, the leader checks what the exchanges took and whether the members agreed. If they
// were too slow, or a machine seems faulty, the cluster's machines take their own steps for a while, and then try again.

import type { PeerId } from '../../../../base/ids.js'
import { mean } from '../../../../base/statistics.js'
import {
  disagrees,
  hasCaughtUp,
  hasEqualNorms,
  hasOtherNorm,
  hasStrayed,
  isWatched,
} from '../../../outer/harm.js'
import { sharingBytes } from '../../../outer/memory.js'
import type { Division, StepChoice } from '../../../recipe/shared-steps.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import type { SharingRecord } from '../../leader-state.js'
import { nameOf } from '../../leading/raft/proposals.js'
import { typicalOf } from '../../leading/scheduling/round-times.js'
import { type Member, memberOf } from '../../ledger/ledger.js'
import { changeTimes, type StepContext, warn } from '../../step-context.js'
import type { JudgedPart } from './judging.js'
import { divisionOf, placeOf, reasonForPause } from './sharing.js'

/** The rounds that decide. One slow round does not, as a machine may have been busy or lost. */
const roundsJudged = 3
/** The first break lasts this many grace windows, and each further one four times as many, up to the limit. */
const pauseWindows = { first: 32, factor: 4, most: 2048 }

/** Learns from the reports of a shared round whether the cluster should go on sharing its steps. */
export function reviewSharedRound(ctx: StepContext, team: readonly JudgedPart[]): void {
  const { lead, setup } = ctx.state
  const parts = team.filter(({ part, round }) => part.shared !== undefined && round.sharing !== undefined)
  if (lead === null || parts.length === 0) return
  const members = parts.map(({ round }) => memberOf(lead.proposed, round.worker))
  const cluster = placeOf(members[0], lead.proposed)
  const known = lead.times.sharing.get(cluster) ?? { exchangesMs: [], dissenters: [] }
  if (reasonForPause(lead, setup, cluster) !== null) return
  const isIncomplete = parts.length < parts[0].round.sharing!.members.length
  const isBroken = isIncomplete || parts.some(({ part }) => part.shared!.isBroken)
  const mostSteps = Math.max(...members.map(({ steps }) => steps))
  const brokeAt = isBroken ? mostSteps : (known.brokeAt ?? 0)
  // A member that has missed steps because they were refused gets no time to catch up.
  const isComparable = ({ steps, settled }: Member) =>
    hasCaughtUp(Math.min(steps, mostSteps - brokeAt), mostSteps) ||
    settled.some(({ outcome }) => outcome === 'refuse')
  const remember = (record: SharingRecord) =>
    changeTimes(ctx, { sharing: lead.times.sharing.set(cluster, { ...record, brokeAt }) })
  const pauseFor = (
    reason: StepChoice,
    faulty: readonly PeerId[] = [],
    exchangesMs: readonly number[] = [],
  ) => {
    const { first, factor, most } = pauseWindows
    const windows = Math.min(most, factor * (known.pause?.windows ?? first / factor))
    remember({
      exchangesMs,
      dissenters: [],
      pause: { reason, faulty, windows, until: lead.proposed.window + windows },
    })
  }
  if (judgeMemory(ctx, cluster, parts, known).isLacking) return pauseFor('memory')
  const alike = parts.filter((_, i) => isComparable(members[i]))
  const latest = isWatched(setup.run, setup.parameters)
    ? [...dissentersIn(parts), ...outliersIn(alike, setup.run)]
    : []
  const dissenters = [...known.dissenters, latest].slice(-roundsJudged)
  const faulty = judgeFaults(ctx, cluster, corruptIn(team, parts), dissenters)
  if (faulty.length > 0) return pauseFor('corrupt', faulty)
  const division = divisionOf(members, setup)
  // Waiting in vain for a lost member, or for a group behind a firewall, says nothing about the next exchange.
  if (division === null || isIncomplete || parts.some(({ part }) => part.shared!.isBlocked))
    return remember({ ...known, dissenters })
  const { isTooSlow, exchangesMs } = judgeSpeed(parts, known, division)
  if (isTooSlow && !setup.run.inner.shareSteps) return pauseFor('slow-network', [], [typicalOf(exchangesMs)])
  const by = stepsIn(parts) > 0 ? (parts[0].part.shared!.backend ?? 'skein') : known.by
  remember({ ...known, dissenters, exchangesMs, by })
}

/** Warns if members lacked the memory for averaging, unless that was already the reason for the last break. */
function judgeMemory(ctx: StepContext, cluster: string, parts: readonly JudgedPart[], known: SharingRecord) {
  const lacking = parts.filter(({ part }) => part.shared?.lacksMemory).map(({ round }) => round.worker)
  if (lacking.length > 0 && known.pause?.reason !== 'memory')
    warn(
      ctx,
      `The machines of ${cluster} take their own steps, because ${namesOf(ctx, lacking)} lacked ${Math.ceil(sharingBytes(ctx.state.setup.parameters) / 1e6)} MB of memory for averaging gradients. They try again later, so free that much there, or restart it with a smaller --micro-batch.`,
    )
  return { isLacking: lacking.length > 0 }
}

/** The members whose gradients were corrupt now, or who stood out in each of the latest rounds. It warns of them. */
function judgeFaults(
  ctx: StepContext,
  cluster: string,
  corrupt: PeerId[],
  dissenters: SharingRecord['dissenters'],
) {
  // An unusual shard also makes a machine disagree, but not in every round.
  const persistent = dissenters[0].filter(
    (id) => dissenters.filter((ids) => ids.includes(id)).length === roundsJudged,
  )
  const faulty = [...new Set([...corrupt, ...persistent])]
  if (faulty.length > 0)
    warn(
      ctx,
      `The gradients of ${namesOf(ctx, faulty)} look corrupt. The machines of ${cluster} take their own steps for a while, so that the update of each can be checked.`,
    )
  return faulty
}

/**
 * What an exchange took in each of the latest rounds, and whether that is more than sharing gains. The others also wait
 * for the slowest member, which new shares will mend, so only the shortest wait is the network's.
 */
function judgeSpeed(parts: readonly JudgedPart[], known: SharingRecord, division: Division) {
  const waitsMs = parts.map(({ part: { shared } }) => shared!.ms / shared!.steps)
  // A team that does not get together loses as much as one whose exchange takes a whole step.
  const latestMs = stepsIn(parts) > 0 ? Math.min(...waitsMs) : division.stepMs
  const exchangesMs = [...known.exchangesMs, latestMs].slice(-roundsJudged)
  return { exchangesMs, isTooSlow: exchangesMs.length > 1 && division.speedup(typicalOf(exchangesMs)) < 1 }
}

const namesOf = (ctx: StepContext, ids: readonly PeerId[]): string =>
  new Intl.ListFormat('en-GB').format(ids.map((id) => nameOf(ctx, id)))

/** The members whose gradients disagreed with those of the others. */
function dissentersIn(parts: readonly JudgedPart[]): PeerId[] {
  const { members } = parts[0].round.sharing!
  const measured = parts.flatMap(({ part: { shared } }) =>
    shared?.agreement?.length === members.length ? [shared.agreement] : [],
  )
  const agreement = members.map((_, i) => mean(measured.map((cosines) => cosines[i])))
  return members.filter((_, i) => disagrees(agreement, i, stepsIn(parts))).map(({ id }) => id)
}

/** The members whose updates have another norm than those of the others, although they took the same steps. */
function outliersIn(parts: readonly JudgedPart[], run: RunConfig): PeerId[] {
  if (!hasEqualNorms(run) || parts.some(({ part }) => part.shared?.isBroken)) return []
  const norms = parts.map(({ part }) => part.norm)
  return parts.filter((_, i) => hasOtherNorm(norms, i, stepsIn(parts))).map(({ round }) => round.worker)
}

/** The members whose gradients were left out of the average, or whose updates differ although the gradients were the same. */
function corruptIn(team: readonly JudgedPart[], parts: readonly JudgedPart[]): PeerId[] {
  const { members } = parts[0].round.sharing!
  const leftOut = members.filter((_, i) => parts.some(({ part }) => part.shared?.corrupt?.includes(i)))
  const wereInStep = parts.length === team.length && !parts.some(({ part }) => part.shared?.isBroken)
  // The head has compared each part with the next, in a ring.
  const strayed = parts.filter(
    ({ part }, i) =>
      wereInStep && [part, parts.at(i - 1)!.part].every(({ cosine }) => hasStrayed(cosine, stepsIn(parts))),
  )
  return [...leftOut.map(({ id }) => id), ...strayed.map(({ round }) => round.worker)]
}

/** The steps that all members have shared. A report does not count the steps ahead, which the round before has shared. */
const stepsIn = (parts: readonly JudgedPart[]): number =>
  Math.min(
    ...parts.map(({ part: { steps, shared } }) =>
      shared?.steps && !shared.isBroken ? steps : (shared?.steps ?? 0),
    ),
  )
