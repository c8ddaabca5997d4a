// Detects workers whose contributions have a normal size but harm the run. The thresholds are in outer/harm.ts.
//
// The leader compares each contribution with concurrent ones by cosine similarity. A worker that agrees much less than
// the others, or moves much farther, is a suspect, and its contribution waits for a probe. The probe measures the
// validation loss after a short step along it, and after an equally long step along another worker's contribution, the
// control. A contribution that fails is refused, and repeated refusals lead to revocation. A leader that cannot probe
// only warns.

import type { PeerId, Version } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { tableOf } from '../../../base/table.js'
import {
  type Agreement,
  agreementOf,
  type Comparison,
  comparisonsKept,
  failsProbe,
  type Gains,
  isCopy,
  isOpposed,
  isWorthProbe,
  isWorthWaiting,
  probeBatches,
  probeShare,
  standsOut,
  suspectShare,
  usualNorm,
} from '../../outer/harm.js'
import { cosine } from '../../vectors/sketch.js'
import { lateBeatMs } from '../deadlines.js'
import type { EventOf } from '../events.js'
import type { Finding, LeaderState, SketchedContribution, WatchState } from '../leader-state.js'
import { memberOf } from '../ledger/ledger.js'
import { partsOf } from '../ledger/manifest.js'
import type { Manifest } from '../messages.js'
import type { Arrival, PeerSetup } from '../state.js'
import { changeWatch, emit, type StepContext, warn } from '../step-context.js'
import type { JudgedPart } from '../teams/leader/judging.js'
import { validationSetOf } from '../validation/measuring.js'
import { nameOf } from './raft/proposals.js'
import { isInOvertime } from './scheduling/waiting.js'

export const noWatch: WatchState = {
  recent: [],
  comparisons: tableOf(),
  suspects: [],
  duplicateSenders: [],
  warned: [],
  probe: null,
  spentMs: 0,
}

export const isProbing = ({ watch }: LeaderState): boolean => watch.probe?.finding === 'undecided'

/** The number of suspects that are present. Absent ones stay on record, so that reconnecting clears no suspicion. */
export const suspectsPresent = (lead: LeaderState): number =>
  lead.watch.suspects.filter((id) => memberOf(lead.proposed, id).present).length

/**
 * Checks a contribution for harm, and starts a probe if necessary. After `undecided`, the caller asks again later.
 * After `sound`, it has to apply the contribution, which is recorded here as producing the next version.
 */
export function checkForHarm(ctx: StepContext, { from, manifest, sketch }: Arrival): Finding {
  const { lead, setup } = ctx.state
  if (lead === null || sketch === undefined) return 'sound'
  const { recent, comparisons, suspects, duplicateSenders } = lead.watch
  const cosines = new Map(recent.map((one) => [one, cosine(one.sketch, sketch)]))
  const concurrent = recent.filter((one) => one.worker !== from && one.version > manifest.base)
  const fresh = concurrent.map((one) => ({
    other: one.worker,
    cosine: cosines.get(one) ?? 0,
    steps: totalSteps(one.manifest) * totalSteps(manifest),
  }))
  const own = [...(comparisons.get(from) ?? []), ...fresh].slice(-comparisonsKept)
  // Machines that have shared their steps have checked each other's gradients.
  const isChecked = partsOf(manifest).filter(({ shared }) => shared?.agreement).length > 1
  const agreement = isChecked
    ? null
    : agreementOf(own, comparisonsAmongOthers(lead.watch, from), setup.parameters)
  const original = agreement && recent.find((one) => isCopy(cosines.get(one) ?? 0, agreement))
  const finding = !canProbe(setup)
    ? warnIfOpposed(ctx, from, own, agreement)
    : original && duplicateSenders.includes(from)
      ? duplicateFinding(ctx, original)
      : probeIfSuspect(ctx, from, manifest, agreement, concurrent)
  if (finding !== 'sound' && !suspects.includes(from)) changeWatch(ctx, { suspects: [...suspects, from] })
  if (finding === 'undecided') return finding
  // A first duplicate is only noted, because two workers may have trained on the same data from the same version.
  changeWatch(ctx, {
    duplicateSenders: [...duplicateSenders.filter((id) => id !== from), ...(original ? [from] : [])],
  })
  recordComparisons(ctx, { from, manifest }, sketch, fresh, finding === 'sound')
  return finding
}

const totalSteps = (manifest: Manifest): number => sum(partsOf(manifest).map(({ steps }) => steps))

/**
 * Records the similarities between a team's parts. The team head measures them, as the leader sees only the average.
 */
export function compareTeammates(ctx: StepContext, team: readonly JudgedPart[]): void {
  // Each part is compared with the next in a ring. With two parts, that would count the same pair twice.
  for (const [i, { part, round }] of (team.length > 2 ? team : team.slice(1)).entries()) {
    const next = team[team.length > 2 ? (i + 1) % team.length : 0]
    const { lead } = ctx.state
    if (lead === null || part.cosine === undefined) continue
    const one = { other: next.round.worker, cosine: part.cosine, steps: part.steps * next.part.steps }
    const comparisons = withComparison(lead.watch.comparisons, round.worker, one)
    changeWatch(ctx, { comparisons: withComparison(comparisons, one.other, { ...one, other: round.worker }) })
  }
}

const withComparison = (all: WatchState['comparisons'], worker: PeerId, one: Comparison) =>
  all.update(worker, (known = []) => [...known, one].slice(-comparisonsKept))

const duplicateFinding = (ctx: StepContext, { worker, version }: SketchedContribution): Finding => ({
  reason: `it is a copy of ${nameOf(ctx, worker)}'s contribution to version ${version}`,
  isCopy: true,
})

/** Whether this leader can probe, which needs an engine and a validation set that is common to all workers. */
const canProbe = ({ run, self }: PeerSetup): boolean =>
  validationSetOf(self.siteDataset, run) === 'common' && self.role !== 'holder'

/** Accepts a contribution without a probe, but warns once about a worker whose updates oppose those of the others. */
function warnIfOpposed(
  ctx: StepContext,
  worker: PeerId,
  own: readonly Comparison[],
  agreement: Agreement | null,
): Finding {
  const { lead } = ctx.state
  if (lead === null || agreement === null) return 'sound'
  const { warned, comparisons } = lead.watch
  if (warned.includes(worker) || !isOpposed(own, agreement, lead.proposed.version / comparisons.size))
    return 'sound'
  const name = nameOf(ctx, worker)
  const message = `The contributions of ${name} point against those of the others, who agree among themselves and train on the same dataset. Its machine may be faulty. This leader cannot test them on a validation set, so they still count. To remove it: skein revoke RUN-FOLDER ${name}`
  warn(ctx, message)
  changeWatch(ctx, { warned: [...warned, worker] })
  return 'sound'
}

/**
 * Returns the result of a contribution's probe, or starts one if the worker's agreement and the time budget justify it.
 */
function probeIfSuspect(
  ctx: StepContext,
  worker: PeerId,
  manifest: Manifest,
  agreement: Agreement | null,
  concurrent: readonly SketchedContribution[],
): Finding {
  const { lead, setup } = ctx.state
  if (lead === null) return 'sound'
  const { probe, spentMs } = lead.watch
  const { assignment, base } = manifest
  if (probe?.assignment === assignment) return probe.finding
  const { refusals } = memberOf(lead.proposed, worker)
  const spent = refusals > 0 ? 0 : spentMs / Math.max(1, ctx.at - lead.since)
  const limits = concurrent.map((one) => usualNorm(one.manifest, manifest.steps))
  const isOverlong = limits.length > 0 && manifest.norm > Math.max(...limits)
  if (agreement === null || !(isOverlong || isWorthProbe(agreement, spent))) return 'sound'
  const control = closestInSteps(concurrent, manifest)
  if (control === undefined)
    return mayGetControl(lead, worker) && (refusals > 0 || hasTimeToWait(lead, manifest, ctx.at))
      ? 'undecided'
      : 'sound'
  if (isProbing(lead))
    return refusals > 0 || isWorthWaiting(agreement, suspectsPresent(lead)) ? 'undecided' : 'sound'
  changeWatch(ctx, {
    probe: { assignment, worker, other: control.worker, since: ctx.at, finding: 'undecided' },
  })
  const { payload, codec, norm } = control.manifest
  // An overlong step would harm in any direction, and the probe would abstain.
  const length = isOverlong ? usualNorm(control.manifest, manifest.steps) : manifest.norm
  emit(ctx, {
    ...{ type: 'probe', assignment, base },
    own: { payload: manifest.payload, codec: manifest.codec, share: probeShare },
    other: { payload, codec, share: (probeShare * length) / norm },
    batches: probeBatches(refusals, setup.run),
  })
  return 'undecided'
}

function closestInSteps(
  candidates: readonly SketchedContribution[],
  { steps }: Manifest,
): SketchedContribution | undefined {
  const distance = ({ manifest }: SketchedContribution) => Math.abs(Math.log(manifest.steps / steps))
  return [...candidates].sort((a, b) => distance(a) - distance(b))[0]
}

/** Whether an unsuspected worker has an open round, whose contribution could serve as the control. */
const mayGetControl = ({ proposed, watch }: LeaderState, suspect: PeerId): boolean =>
  proposed.open.some(({ worker }) => worker !== suspect && !watch.suspects.includes(worker))

/** Whether a contribution can wait any longer for a control, without missing the usual deadline of its round. */
function hasTimeToWait(lead: LeaderState, { assignment }: Manifest, at: number): boolean {
  const round = lead.proposed.open.get(assignment)
  return round !== undefined && !isInOvertime(lead, round, at + lateBeatMs)
}

/** Records the result of a probe. A probe that could not be run does not count against the worker. */
export function onProbed(ctx: StepContext, { assignment, gains }: EventOf<'probed'>): void {
  const { probe, spentMs = 0 } = ctx.state.lead?.watch ?? {}
  if (probe?.assignment !== assignment) return
  const refusals = ctx.state.lead?.proposed.members.get(probe.worker)?.refusals ?? 0
  if (gains !== null && failsProbe(gains, refusals))
    return changeWatch(ctx, {
      probe: { ...probe, finding: { reason: describeFailedProbe(ctx, gains, probe.other) } },
    })
  changeWatch(ctx, { probe: { ...probe, finding: 'sound' }, spentMs: spentMs + ctx.at - probe.since })
}

function describeFailedProbe(ctx: StepContext, { own, other }: Gains, control: PeerId): string {
  const change = (gain: number) => `${gain > 0 ? '' : '+'}${Number((-gain).toPrecision(2))}`
  return `it differs from the others and does not help the validation loss (a short step along it: ${change(own)}; along ${nameOf(ctx, control)}'s: ${change(other)})`
}

/**
 * Records a contribution's comparisons. They count for the other workers only if the contribution is applied, so that a
 * faulty worker does not lower their scores. An applied contribution also clears its worker of suspicion.
 */
function recordComparisons(
  ctx: StepContext,
  { from: worker, manifest }: Pick<Arrival, 'from' | 'manifest'>,
  sketch: Float32Array,
  fresh: readonly Comparison[],
  isApplied: boolean,
): void {
  const { lead } = ctx.state
  if (lead === null) return
  const { recent, suspects } = lead.watch
  let { comparisons } = lead.watch
  for (const one of fresh) {
    comparisons = withComparison(comparisons, worker, one)
    if (isApplied) comparisons = withComparison(comparisons, one.other, { ...one, other: worker })
  }
  if (!isApplied) return changeWatch(ctx, { comparisons })
  changeWatch(ctx, {
    comparisons,
    recent: [...recent, { worker, manifest, sketch, version: lead.proposed.version + 1 }].slice(
      -comparisonsKept,
    ),
    suspects: suspects.filter((id) => id !== worker),
  })
}

/**
 * Keeps the base version of a round that is likely to be probed, as the outer state may otherwise drop it too early.
 */
export function keepBaseIfSuspect(ctx: StepContext, worker: PeerId, version: Version): void {
  if (canProbe(ctx.state.setup) && isDoubted(ctx, worker, (_, { share }) => share < suspectShare))
    emit(ctx, { type: 'keep-for-probe', version })
}

/** Whether a worker is a suspect, or disagrees with the others. */
export function isDoubted(
  { state: { lead, setup } }: StepContext,
  worker: PeerId,
  disagrees = standsOut,
): boolean {
  const own = lead?.watch.comparisons.get(worker)
  if (lead === null || own === undefined) return false
  const agreement = agreementOf(own, comparisonsAmongOthers(lead.watch, worker), setup.parameters)
  return (
    lead.watch.suspects.includes(worker) ||
    (agreement !== null && disagrees(own, agreement, setup.parameters))
  )
}

/** The comparisons of the workers that contributed recently, without any that involve the given worker. */
const comparisonsAmongOthers = ({ recent, comparisons }: WatchState, one: PeerId): Comparison[] =>
  [...new Set(recent.map(({ worker }) => worker))]
    .flatMap((worker) => (worker === one ? [] : (comparisons.get(worker) ?? [])))
    .filter(({ other }) => other !== one)
