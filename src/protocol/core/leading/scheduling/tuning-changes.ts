// Compares the recipe's settings with those in force, and explains a change to the user.

import { pacingOf } from '../../../outer/pacing.js'
import { runLengthInSteps } from '../../../recipe/round-length.js'
import type { RunFacts } from '../../../recipe/run-facts.js'
import type { Tuning } from '../../../recipe/tuning.js'
import { effectiveMachines, stepShares } from '../../../recipe/worker-weights.js'
import { isLoop } from '../../../swarmfile/external.js'

export const hasSameWorkers = (a: Tuning, b: Tuning): boolean =>
  a.bufferSize === b.bufferSize &&
  a.machines === b.machines &&
  `${a.standby}` === `${b.standby}` &&
  sharingIn(a) === sharingIn(b)

const sharingIn = ({ teams = [] }: Tuning): string =>
  JSON.stringify(teams.map(({ cluster, choice, by }) => [cluster, choice === 'shared', by]))

/**
 * Whether two tunings differ enough to replace one with the other. Measurements are noisy, so without these thresholds
 * every round would add a ledger entry.
 */
export function differSignificantly(a: Tuning, b: Tuning): boolean {
  const differsBy = (key: 'localSteps' | 'innerRate' | 'validateEvery', factor: number) =>
    a[key] > b[key] * factor || b[key] > a[key] * factor
  return (
    a.overlaps !== b.overlaps ||
    a.codec !== b.codec ||
    differsBy('localSteps', 1.3) ||
    differsBy('innerRate', 1.2) ||
    differsBy('validateEvery', 2) ||
    Math.abs(a.momentum - b.momentum) > 0.05 ||
    Math.abs(a.outerRate - b.outerRate) > 0.1
  )
}

/** Whether new settings for the links between clusters cannot wait. Rounds that are too short jam all of them. */
export const changesTraffic = (now: Tuning, next: Tuning): boolean =>
  now.codec !== next.codec ||
  next.localSteps > 1.6 * now.localSteps ||
  `${now.needReplicas}` !== `${next.needReplicas}`

/** Explains a tuning to the user in one line. */
export function explainTuning(
  { localSteps, split, epochFactor, codec, standby }: Tuning,
  facts: RunFacts,
): string {
  const { run, workers, horizon, isWarm, newData } = facts
  const shares = stepShares(workers, localSteps)
  const late = shares.filter((share) => share === 0).length
  const length = Number(runLengthInSteps(horizon, localSteps).toPrecision(2))
  const { given = [] } = run
  const [many, foremost, one] =
    pacingOf(run) === 'quotas' ? ['datasets', 'largest', 'dataset'] : ['workers', 'fastest', 'machine']
  const start = isWarm ? 'from a model with nothing to forget' : 'from scratch'
  return [
    workers.length <= 1
      ? 'one worker trains alone'
      : split !== undefined
        ? `${workers.length} workers split a batch of ${split.globalBatch} times a single machine's`
        : `${workers.length} ${many} count as ${effectiveMachines(shares).toFixed(1)} of the ${foremost}`,
    ...(late > 0 ? [`${late} of them on a link too slow for these rounds`] : []),
    ...(codec === 'sparse' ? ['sparse updates for slow links'] : []),
    ...(standby
      ? [`${standby.length} cluster${standby.length === 1 ? '' : 's'} on standby, to keep the links free`]
      : []),
    ...(epochFactor ? [`about ${epochFactor} times the epochs, to make up for long rounds`] : []),
    ...(isLoop(run) ? [] : [newData === undefined ? start : `a fine-tune on ${newData}`]),
    horizon === null
      ? 'no end in sight'
      : `about ${length} step${length === 1 ? '' : 's'} in all on the ${foremost} ${one}`,
    ...(given.length > 0 ? [`you set ${given.map((key) => `run.${key}`).join(', ')}`] : []),
  ].join('; ')
}
