// The leader watches for workers that harm the run. A suspect's contribution waits for a probe, and is refused if it
// fails. Refusals in a row end in revocation, as for any other reason.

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
} from '../../outer/harm.js'
import { cosine } from '../../vectors/sketch.js'
import type { NewEvent } from '../events.js'
import type { Finding, LeaderState, Sketched, Watch } from '../leader-state.js'
import { memberOf } from '../ledger/ledger.js'
import { partsOf } from '../ledger/manifest.js'
import type { Manifest } from '../messages.js'
import type { Arrival, PeerSetup } from '../state.js'
import { changeWatch, emit, type StepContext, warn } from '../step-context.js'
import type { JudgedPart } from '../teams/judging.js'
import { validationSetOf } from '../validation/measuring.js'
import { nameOf } from './proposals.js'

export const noWatch: Watch = {
  recent: [],
  comparisons: tableOf(),
  suspects: [],
  repeating: [],
  warned: [],
  probe: null,
  spentMs: 0,
}

export const isProbing = ({ watch }: LeaderState): boolean => watch.probe?.finding === 'undecided'

export function findingOn(ctx: StepContext, { from, manifest, sketch }: Arrival): Finding {
  const { lead, setup } = ctx.state
  if (lead === null || sketch === undefined) return 'sound'
  const { recent, comparisons, suspects, repeating } = lead.watch
  const cosines = new Map(recent.map((one) => [one, cosine(one.sketch, sketch)]))
  const concurrent = recent.filter((one) => one.worker !== from && one.version > manifest.base)
  const fresh = concurrent.map((one) => ({
    other: one.worker,
    cosine: cosines.get(one) ?? 0,
    steps: stepsOfAll(one.manifest) * stepsOfAll(manifest),
  }))
  const own = [...(comparisons.get(from) ?? []), ...fresh].slice(-comparisonsKept)
  const agreement = agreementOf(own, othersThan(lead.watch, from), setup.parameters)
  const original = agreement && recent.find((one) => isCopy(cosines.get(one) ?? 0, agreement))
  const finding = !canProbe(setup)
    ? warnOnly(ctx, from, own, agreement)
    : original && repeating.includes(from)
      ? copyOf(ctx, original)
      : examine(ctx, from, manifest, agreement, concurrent)
  if (finding !== 'sound' && !suspects.includes(from)) changeWatch(ctx, { suspects: [...suspects, from] })
  if (finding === 'undecided') return finding
  // Once may be an accident: two workers had the same data and the same version.
  changeWatch(ctx, { repeating: [...repeating.filter((id) => id !== from), ...(original ? [from] : [])] })
  remember(ctx, { from, manifest }, sketch, fresh, finding === 'sound')
  return finding
}

const stepsOfAll = (manifest: Manifest): number => sum(partsOf(manifest).map(({ steps }) => steps))

/** The leader sees only a team's average, so the head compares its parts. */
export function compareTeammates(ctx: StepContext, team: readonly JudgedPart[]): void {
  // Two parts make one pair.
  for (const [i, { part, round }] of (team.length > 2 ? team : team.slice(1)).entries()) {
    const next = team[team.length > 2 ? (i + 1) % team.length : 0]
    const { lead } = ctx.state
    if (lead === null || part.cosine === undefined) continue
    const one = { other: next.round.worker, cosine: part.cosine, steps: part.steps * next.part.steps }
    const comparisons = withComparison(lead.watch.comparisons, round.worker, one)
    changeWatch(ctx, { comparisons: withComparison(comparisons, one.other, { ...one, other: round.worker }) })
  }
}

const withComparison = (all: Watch['comparisons'], worker: PeerId, one: Comparison) =>
  all.update(worker, (known = []) => [...known, one].slice(-comparisonsKept))

const copyOf = (ctx: StepContext, { worker, version }: Sketched): Finding => ({
  reason: `it is a copy of ${nameOf(ctx, worker)}'s contribution to version ${version}`,
  isCopy: true,
})

/** A probe needs an engine, and a validation set that is fair to all workers. */
const canProbe = ({ run, self }: PeerSetup): boolean =>
  validationSetOf(self, run) === 'common' && self.role !== 'holder'

/** Once for each worker. */
function warnOnly(
  ctx: StepContext,
  worker: PeerId,
  own: readonly Comparison[],
  agreement: Agreement | null,
): Finding {
  const { lead } = ctx.state
  if (lead === null || agreement === null) return 'sound'
  const { warned, comparisons } = lead.watch
  if (warned.includes(worker) || !isOpposed(own, agreement, lead.head.version / comparisons.size))
    return 'sound'
  const name = nameOf(ctx, worker)
  const message = `The contributions of ${name} point against those of the others, who agree among themselves and train on the same dataset. Its machine may be faulty. This leader cannot test them on a validation set, so they still count. To remove it: skein revoke RUN-FOLDER ${name}`
  warn(ctx, message)
  changeWatch(ctx, { warned: [...warned, worker] })
  return 'sound'
}

function examine(
  ctx: StepContext,
  worker: PeerId,
  manifest: Manifest,
  agreement: Agreement | null,
  concurrent: readonly Sketched[],
): Finding {
  const { lead, setup } = ctx.state
  if (lead === null) return 'sound'
  const { probe, spentMs, suspects } = lead.watch
  const { assignment, base } = manifest
  if (probe?.assignment === assignment) return probe.finding
  const { refusals } = memberOf(lead.head, worker)
  const spent = refusals > 0 ? 0 : spentMs / Math.max(1, ctx.at - lead.since)
  if (agreement === null || !isWorthProbe(agreement, spent)) return 'sound'
  const control = closestInSteps(concurrent, manifest)
  if (control === undefined) return mayGetControl(lead, worker) ? 'undecided' : 'sound'
  if (isProbing(lead))
    return refusals > 0 || isWorthWaiting(agreement, suspects.length) ? 'undecided' : 'sound'
  changeWatch(ctx, {
    probe: { assignment, worker, other: control.worker, since: ctx.at, finding: 'undecided' },
  })
  const { payload, codec, norm } = control.manifest
  emit(ctx, {
    ...{ type: 'probe', assignment, base },
    own: { payload: manifest.payload, codec: manifest.codec, share: probeShare },
    other: { payload, codec, share: (probeShare * manifest.norm) / norm },
    batches: probeBatches(refusals, setup.run),
  })
  return 'undecided'
}

function closestInSteps(candidates: readonly Sketched[], { steps }: Manifest): Sketched | undefined {
  const distance = ({ manifest }: Sketched) => Math.abs(Math.log(manifest.steps / steps))
  return [...candidates].sort((a, b) => distance(a) - distance(b))[0]
}

const mayGetControl = ({ head, watch }: LeaderState, suspect: PeerId): boolean =>
  head.open.some(({ worker }) => worker !== suspect && !watch.suspects.includes(worker))

/** A probe that could not be made does not count against the worker. */
export function onProbed(
  ctx: StepContext,
  { assignment, gains }: Extract<NewEvent, { type: 'probed' }>,
): void {
  const { probe, spentMs = 0 } = ctx.state.lead?.watch ?? {}
  if (probe?.assignment !== assignment) return
  const refusals = ctx.state.lead?.head.members.get(probe.worker)?.refusals ?? 0
  if (gains !== null && failsProbe(gains, refusals))
    return changeWatch(ctx, { probe: { ...probe, finding: { reason: reasonOf(ctx, gains, probe.other) } } })
  changeWatch(ctx, { probe: { ...probe, finding: 'sound' }, spentMs: spentMs + ctx.at - probe.since })
}

function reasonOf(ctx: StepContext, { own, other }: Gains, control: PeerId): string {
  const change = (gain: number) => `${gain > 0 ? '' : '+'}${Number((-gain).toPrecision(2))}`
  return `it disagrees with the others and does not help the validation loss (a short step along it: ${change(own)}; along ${nameOf(ctx, control)}'s: ${change(other)})`
}

/** Only what is applied is compared with later, so that a suspect does not make the others look worse. */
function remember(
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
    recent: [...recent, { worker, manifest, sketch, version: lead.head.version + 1 }].slice(-comparisonsKept),
    suspects: suspects.filter((id) => id !== worker),
  })
}

/** A probe starts from the version of its round, which the outer state may have dropped by then. */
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
  const agreement = agreementOf(own, othersThan(lead.watch, worker), setup.parameters)
  return (
    lead.watch.suspects.includes(worker) ||
    (agreement !== null && disagrees(own, agreement, setup.parameters))
  )
}

/** How the workers who contributed last compared with each other, but for one. */
const othersThan = ({ recent, comparisons }: Watch, one: PeerId): Comparison[] =>
  [...new Set(recent.map(({ worker }) => worker))]
    .flatMap((worker) => (worker === one ? [] : (comparisons.get(worker) ?? [])))
    .filter(({ other }) => other !== one)
