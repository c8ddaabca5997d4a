// Says when a run will end, and again if that changes.

import { type EpochPlan, epochCount, stepsOfEpochs } from '../../protocol/recipe/epochs.js'
import type { RecordOf } from '../../protocol/records.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import { dayAndTime, span, when } from '../format/clock.js'
import { several } from '../format/numbers.js'

/** An end that moves by less than this share of the time left, or than this time, is not worth another line. */
const moved = { share: 0.2, ms: 20_000 }

export class EndNotices {
  #told: { readonly rule: string; readonly endMs: number } | null = null

  /** @param options `followsEstimate` gives a new line whenever the estimate moves far, even if the rule is the same */
  constructor(readonly options = { followsEstimate: true }) {}

  /** The line for a record; null if it says nothing new. */
  next({ time, stop, leftMs, isEstimate }: RecordOf<'outlook'>, epochPlan?: EpochPlan): string | null {
    const nowMs = Date.parse(time)
    const [told, rule, endMs] = [
      this.#told,
      canonicalJson([stop, epochCount(stop, epochPlan) ?? null]),
      leftMs === null ? 0 : nowMs + leftMs,
    ]
    const leastMs = Math.max(moved.ms, isEstimate ? moved.share * (leftMs ?? 0) : 0)
    if (told?.rule === rule) {
      const isNewEstimate = isEstimate && leftMs !== null && told.endMs > 0
      if (Math.abs(endMs - told.endMs) < leastMs || (isNewEstimate && !this.options.followsEstimate))
        return null
    }
    this.#told = { rule, endMs }
    if (leftMs === null)
      return `the run ends ${describeStopRule(stop, nowMs, epochPlan)}; the time cannot be estimated`
    const sooner = stop.loss === undefined ? '' : `, or sooner at a validation loss of ${stop.loss}`
    const epochs = stop.epochs === undefined ? '' : `, ${afterEpochs(stop, epochPlan)}`
    return `the run will ${told === null ? '' : 'now '}end ${when(endMs, nowMs, isEstimate)}${epochs}${sooner}`
  }
}

function afterEpochs(stop: StopConfig, epochPlan: EpochPlan | undefined): string {
  const epochs = epochCount(stop, epochPlan)
  const steps = stepsOfEpochs(stop, epochPlan)
  const many = epochs === undefined ? 'a few epochs' : `${epochs} ${epochs === 1 ? 'epoch' : 'epochs'}`
  return `after ${many}${steps === undefined ? '' : ` (${several(steps, 'step')})`}`
}

/** Describes when a run ends. */
export function describeStopRule(
  { versions, steps, tokens, epochs, loss, minutes, until }: StopConfig,
  nowMs: number,
  epochPlan?: EpochPlan,
): string {
  const limits = [
    ...(versions === undefined ? [] : [`after ${several(versions, 'version')}`]),
    ...(steps === undefined ? [] : [`after ${several(steps, 'local step')}`]),
    ...(tokens === undefined ? [] : [`after ${several(tokens, 'token')}`]),
    ...(epochs === undefined ? [] : [afterEpochs({ epochs }, epochPlan)]),
    ...(loss === undefined ? [] : [`at a validation loss of ${loss}`]),
    ...(minutes === undefined ? [] : [`after ${span(minutes * 60_000)}`]),
    ...(until === undefined ? [] : [`at ${dayAndTime(Date.parse(until), nowMs)}`]),
  ]
  return limits.length === 0 ? 'when a user stops it' : limits.join(' or ')
}
