// A leader's forecast of when its run will end.

import { mean, sum } from '../../base/statistics.js'
import { fullBatchSpeed, speedOf } from '../../protocol/core/leading/scheduling/round-times.js'
import { currentEpochPlan, currentStopRule, timeLimitOf } from '../../protocol/core/leading/stop.js'
import { type LedgerState, presentMembers, presentWorkers } from '../../protocol/core/ledger/ledger.js'
import type { EndForecast } from '../../protocol/core/reports.js'
import type { PeerSetup, PeerState } from '../../protocol/core/state.js'
import { teammatesIn } from '../../protocol/core/teams/leader/grouping.js'
import { stepsOfEpochs } from '../../protocol/recipe/epochs.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'

/** Short rounds are mostly waiting time, which step speeds omit. In this time, several of them would have to arrive. */
const firstLookMs = 3_000

/** A century. A run can be given limits that lie beyond any date. */
const farthestMs = 100 * 365 * 86_400_000

/** What a fine-tune costs besides its calibrated steps and its validations, as measured with SmolLM2 on a CPU. */
const fineTuneCosts = {
  /** A step with replay, relative to the calibration, which comes before there are samples to replay. */
  replay: 7 / 6,
  /** Loading and encoding the adapters in each round, in steps. */
  round: 0.5,
  /** The closing answers and the measurement of drift take as long as training on this many tokens. */
  closingTokens: 4_000,
}

/** An amount of work, or the work of one ms. */
type Work = Pick<LedgerState, 'version' | 'steps'>

type Mark = Work & { readonly at: number }

export class Forecast {
  /** Where the run was when its workers or its leader last changed. */
  #since: (Mark & { readonly roster: string }) | null = null
  /** Where it was when every worker had last finished a round. Contributions arrive in such bursts. */
  #latest: Mark | null = null

  /** Predicts when the run will end; null unless this peer leads, and until there is something to go by. */
  outlook(state: PeerState, at: number, date: number): EndForecast | null {
    const { lead, setup, beganAt } = state
    if (lead === null || !lead.ready || lead.proposed.finished !== null) return null
    const turn = { state, at, date, effects: [] }
    const stop = currentStopRule(turn)
    const senders = presentWorkers(lead.proposed).length - teammatesIn(lead.proposed, setup.run)
    const pace = this.#pace(lead.proposed, senders, at, setup)
    const { version, steps, at: markedAt } = this.#latest ?? { ...lead.proposed, at }
    // The rounds that are under way count as far as they should be by now, but not further than their end.
    const underWayMs = pace === null ? 0 : Math.min(at - markedAt, senders / pace.version)
    const epochPlan = currentEpochPlan(state)
    const limits = [
      [stop.versions, version, pace?.version],
      [stop.steps, steps, pace?.steps],
      [stepsOfEpochs(stop, epochPlan), steps, pace?.steps],
      [stop.tokens && (stop.tokens - (setup.tokensFrom ?? 0)) / setup.tokensPerStep, steps, pace?.steps],
    ]
    const isHalted = senders <= 0 && presentMembers(lead.proposed).some(({ paused }) => paused)
    const evaluationMs = evaluationMsOf(lead.proposed, setup)
    const counted: number[] = []
    for (const [limit, done = 0, perMs] of limits) {
      if (limit === undefined || isHalted) continue
      if (!perMs) return null
      counted.push(Math.max(0, (limit - done) / perMs - underWayMs) + evaluationMs)
    }
    const timeMs = timeLimitOf(turn)?.leftMs ?? Number.POSITIVE_INFINITY
    const leftMs = Math.min(timeMs, ...counted)
    return {
      stop,
      ...((stop.epochs === 'auto' || isPrivate(setup.run)) && { pass: epochPlan }),
      elapsedMs: Math.round(at - beganAt),
      leftMs: Number.isFinite(leftMs) ? Math.round(Math.min(leftMs, farthestMs)) : null,
      isEstimate: leftMs < timeMs,
    }
  }

  /** @param senders versions in a round: the machines of a team make one together */
  #pace(ledger: LedgerState, senders: number, at: number, setup: PeerSetup): Work | null {
    const { version, steps, term, open } = ledger
    const workers = presentWorkers(ledger)
    const roster = [term, ...workers.map(({ id }) => id)].join()
    if (this.#since?.roster !== roster) {
      // Time in which nobody trains must not count, even if the same workers return.
      this.#since = open.size === 0 ? null : { roster, at, version, steps }
      this.#latest = this.#since
      if (this.#since === null) return null
    }
    const since = this.#since
    let latest = this.#latest ?? since
    if (version - latest.version >= Math.max(1, senders)) latest = { at, version, steps }
    this.#latest = latest
    if (at - since.at < firstLookMs) return null
    const ms = latest.at - since.at
    if (ms === 0) return plannedPace(ledger, senders, setup)
    return { version: (latest.version - since.version) / ms, steps: (latest.steps - since.steps) / ms }
  }
}

/** The time for which a single machine evaluates a fine-tune: its result and, unless that is done, its base model. */
function evaluationMsOf(ledger: LedgerState, { validationSteps, tokensPerStep }: PeerSetup): number {
  const speed = Math.max(0, ...presentWorkers(ledger).map((worker) => fullBatchSpeed(worker) ?? 0))
  if (validationSteps === undefined || speed === 0) return 0
  // The base model is validated, and answers its questions.
  const baseline = ledger.version === 0 && !ledger.validation.last ? 2 * validationSteps : 0
  return (1000 * (baseline + validationSteps + fineTuneCosts.closingTokens / tokensPerStep)) / speed
}

/** The pace that the speeds of the workers promise, if they never waited for each other; null while one is unknown. */
function plannedPace(ledger: LedgerState, senders: number, { run, validationSteps }: PeerSetup): Work | null {
  const { localSteps, validateEvery } = ledger.tuned?.tuning ?? {
    ...run,
    validateEvery: run.validation.everyVersions,
  }
  const rounds = [...ledger.open.values()].filter(({ steps }) => steps > 0)
  const paces: Work[] = []
  for (const worker of presentWorkers(ledger)) {
    const measured = speedOf(worker)
    if (measured === null) return null
    const speed = measured / (run.inner.replay && worker.speeds.length === 0 ? fineTuneCosts.replay : 1)
    const own = rounds.filter((round) => round.worker === worker.id).map(({ steps }) => steps)
    const usual = worker.steps > 0 ? worker.steps / worker.contributions : localSteps
    paces.push({
      version: speed / (own.length > 0 ? mean(own) : usual) / 1000,
      steps: (speed * (worker.batch?.share ?? 1)) / 1000,
    })
  }
  const version = senders * mean(paces.map(({ version }) => version))
  const steps = sum(paces.map(({ steps }) => steps))
  const stepsPerVersion =
    validationSteps === undefined ? 0 : validationSteps / validateEvery + fineTuneCosts.round
  const slowdown = 1 + (stepsPerVersion * version) / steps
  return { version: version / slowdown, steps: steps / slowdown }
}
