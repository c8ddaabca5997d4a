// The team head's side of a round.
//
// The head passes the base version on, collects the members' contributions, and publishes their average as its own.
// None of this state is durable. Each member keeps its contribution until the verdict and, outside a site, publishes it
// itself if the head is lost.

import type { AssignmentId, PeerId } from '../../../base/ids.js'
import { isPrivate } from '../../swarmfile/private.js'
import { isUnsettled, publish } from '../following/offering.js'
import type { Assignment, TeamRound } from '../ledger/entries.js'
import type { Manifest } from '../ledger/manifest.js'
import { redactSiteManifest } from '../sites/parts.js'
import type { TeamCollection } from '../state.js'
import { changeWorker, emit, type StepContext, send } from '../step-context.js'

/** Tells the team's members that they can fetch the base version from this peer. */
export function announceBase(ctx: StepContext, { team }: Assignment): void {
  for (const round of team?.rounds.slice(1) ?? []) announceTo(ctx, round)
}

const announceTo = (ctx: StepContext, { worker, assignment }: TeamRound): void =>
  send(ctx, worker, { type: 'base-ready', assignment, through: ctx.state.setup.self.through ?? null })

/** Records a finished part. The team head's own part starts the timeout for the others. */
export function onPartReady(ctx: StepContext, from: PeerId, manifest: Manifest): void {
  const { collecting } = ctx.state.worker
  const { assignment } = manifest
  if (collecting === undefined || findReadyPart(collecting, assignment) !== undefined) return
  if (!collecting.rounds.some((one) => one.assignment === assignment && one.worker === from)) return
  changeWorker(ctx, { collecting: { ...collecting, ready: [...collecting.ready, { manifest, at: ctx.at }] } })
  const afterMs = Math.max(0, collecting.dueAt - ctx.at) + collecting.waitMs
  if (assignment === collecting.assignment) emit(ctx, { type: 'set-timer', name: 'team', afterMs })
  aggregateIfDue(ctx)
}

const findReadyPart = ({ ready }: TeamCollection, id: AssignmentId) =>
  ready.find(({ manifest }) => manifest.assignment === id)

/** Removes a settled round, which must not be in the average. If it is the team head's own round, collecting ends. */
export function dropFromTeam(ctx: StepContext, id: AssignmentId): void {
  const { collecting } = ctx.state.worker
  if (collecting === undefined) return
  const rounds = collecting.rounds.filter(({ assignment }) => assignment !== id)
  changeWorker(ctx, { collecting: id === collecting.assignment ? undefined : { ...collecting, rounds } })
  aggregateIfDue(ctx)
}

/** Averages once every machine that is still connected has finished, or the head has waited long enough. */
export function aggregateIfDue(ctx: StepContext, isOverdue = false): void {
  const { worker, connected, setup } = ctx.state
  const { collecting } = worker
  if (collecting === undefined || collecting.isClosed || !isUnsettled(ctx.state, collecting.assignment))
    return
  const awaited = collecting.rounds.filter(
    (one) => one.worker === setup.self.id || connected.includes(one.worker),
  )
  const parts = awaited.flatMap((round) => {
    const ready = findReadyPart(collecting, round.assignment)
    if (ready === undefined) return []
    const { manifest, at } = ready
    return {
      ...round,
      manifest,
      waitedMs: ctx.at - at,
      allowedNorm: manifest.steps * collecting.allowedStepNorm,
    }
  })
  if (parts.length < awaited.length && !isOverdue) {
    // A machine of a site sends no part without the announcement, which it has lost if it has restarted.
    if (isPrivate(setup.run))
      for (const round of awaited) if (!findReadyPart(collecting, round.assignment)) announceTo(ctx, round)
    return
  }
  const { codec, sharers = [], assignment } = collecting
  // The rows of a machine whose gradients were left out have not been learned, so they must not count for the site's quota.
  const corrupt = findReadyPart(collecting, assignment)?.manifest.shared?.corrupt ?? []
  const sound = parts.filter(
    ({ worker: id }) => id === setup.self.id || !corrupt.includes(sharers.indexOf(id)),
  )
  const late = awaited.map((round) => round.assignment).filter((id) => !findReadyPart(collecting, id))
  changeWorker(ctx, { collecting: { ...collecting, isClosed: true, ...(late.length > 0 && { late }) } })
  emit(
    ctx,
    { type: 'cancel-timer', name: 'team' },
    { type: 'aggregate', parts: sound, ...(codec && { codec }) },
  )
}

/** Replaces the team head's pending contribution with the team's average, and publishes that. */
export function onAggregated(ctx: StepContext, made: Manifest): void {
  const { collecting, pending } = ctx.state.worker
  const late = collecting?.late
  const manifest = made.staysInSite ? redactSiteManifest(made) : { ...made, ...(late && { late }) }
  const { assignment } = manifest
  if (collecting?.assignment !== assignment || !isUnsettled(ctx.state, assignment)) return
  changeWorker(ctx, {
    collecting: undefined,
    reofferCount: 0,
    pending: pending.map((one) =>
      one.manifest.assignment === assignment ? { ...one, manifest, publishedAt: ctx.at } : one,
    ),
  })
  publish(ctx, manifest)
}
