// Predicts the time and traffic of a run without training, by running the production core in virtual time
// with short vectors in place of the real parameters.

import { hash32 } from '../../base/random.js'
import { mean, median, sum } from '../../base/statistics.js'
import type { RunFigures } from '../../peer/setup.js'
import type { EventRecord, Tuned } from '../../protocol/core/reports.js'
import { shardScheduleSteps } from '../../protocol/inner/learning-rate.js'
import { shareUnit } from '../../protocol/inner/round-plan.js'
import type { Round } from '../../protocol/ports/trainer.js'
import { recipeChooses } from '../../protocol/recipe/choices.js'
import { type EpochPlan, epochsForWorkers, stepsOfEpochs } from '../../protocol/recipe/epochs.js'
import { appliedRounds, recordsOf, roundsIn, timeOf } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { scheduledSteps, tokensPerStep } from '../../protocol/swarmfile/schedule.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import type { Architecture } from '../../training/model/architecture.js'
import { architectureOf, type DataShape } from '../../training/model/kinds.js'
import { faultsOf } from '../faults/schedule.js'
import type { SimulatedSwarm } from '../simulator/swarm.js'
import type { SimulatedTask, SwarmFigures, TrainedRound } from '../simulator/task.js'
import { clusterSizes, layoutIn, teamsIn } from './layouts.js'
import { firstOf, type Measures, measuresOf } from './measures.js'
import { maximum } from './statistics.js'
import { noise } from './virtual/noise.js'
import { play } from './virtual/play.js'

/** The shape of samples or the vocabulary, and the figures of the dataset if it was read. */
export type PlannedData = DataShape & { readonly figures?: RunFigures }

export interface Forecast {
  /** From the first assignment to the end of the run. */
  readonly seconds: number
  /** The part of that time after the last version: the final validation, and the transfer of the result to all peers. */
  readonly endingSeconds: number
  readonly tokens: number
  /** Mean share of time that peers spend in local steps. */
  readonly utilisation: number
  /** Mean time from the start of a peer's round to the start of its next. */
  readonly roundSeconds: number
  /** H: as in the file, or as its recipe chose it. */
  readonly localSteps: number
  /** Whether the machines of each cluster share their steps, if the recipe decides that. */
  readonly teams?: Tuned['teams']
  readonly meanSteps: number
  readonly meanStaleness: number
  readonly maxStaleness: number
  /**
   * The result of `exchangeOf`: above 1, workers' progress arrives late; null means that it never arrived.
   */
  readonly exchange: number | null
  /** Sent by all peers during the whole run. */
  readonly bytes: number
  readonly interClusterBytes: number
  /** Sent and received by peers other than the leader. */
  readonly bytesUp: number
  readonly bytesDown: number
}

/** Number of rounds to simulate for each peer; the rest of the run is extrapolated. */
const simulatedRounds = 16
/** Rounds to simulate if devices fail or change. Such events are rare, so it takes more. */
const simulatedRoundsWithChanges = 64
/** Simulating the messages of every step would take minutes for more peers. */
const maxPeersWithSharedSteps = 32
/** Number of parameters in the simulation: enough to fill the blocks of every codec. */
const dimensions = 1024

/**
 * @param records receives the records of the simulation
 * @throws UserError if the sizes of the model do not fit together, or do not fit the data
 */
export async function forecast(
  file: SwarmFile,
  data: PlannedData,
  records: EventRecord[] = [],
): Promise<Forecast> {
  const { run } = file
  const model = architectureOf(run.model, data, run.adapter)
  const short = shortened(file)
  // A recipe chooses its rounds by the end of the run, so it is told the real one, and is stopped early.
  const isCutOff = recipeChooses(run, 'localSteps')
  const { loss: _, ...whole } = run.stop
  let tuned: Pick<Tuned, 'localSteps' | 'teams'> = { localSteps: run.localSteps }
  let isOver = false
  const steer = (one: EventRecord, swarm: SimulatedSwarm) => {
    if (one.type === 'tuned' && !isOver)
      tuned = {
        localSteps: one.localSteps,
        ...(one.teams && { teams: one.teams.map(({ by: _, ...team }) => team) }),
      }
    // A single cluster that shares its steps makes one version in a round, instead of one for each machine.
    const perVersion = one.type === 'applied' && layoutIn(file) === 'flat' ? 1 + (one.parts?.length ?? 0) : 1
    if (
      (isCutOff || perVersion > 1) &&
      one.type === 'applied' &&
      one.version * perVersion >= short.versions
    ) {
      isOver = true
      const stop = { ...short, versions: Math.min(short.versions, one.version) }
      swarm.clock.after(0, () => swarm.ask(one.peer, stop))
    }
  }
  const scale = model.layout.size / dimensions
  const task = new StandInTask(run.seed)
  const figures = { ...(data.figures ?? figuresOf(run, model)), model, realParameters: model.layout.size }
  const inner = file.peers.length > maxPeersWithSharedSteps ? { ...run.inner, shareSteps: false } : run.inner
  const shortFile = { ...file, run: { ...run, inner, stop: isCutOff ? whole : short } }
  await play(shortFile, { figures, task, scale, steer, record: (one) => records.push(one) })
  return { ...forecastOf(records, file, figures.epochPlan), ...tuned }
}

/** Stops after some rounds of each peer, or sooner if the run's own limits are reached. */
function shortened(file: SwarmFile): StopConfig & { readonly versions: number } {
  const { stop } = file.run
  const isSteady = file.devices.changes.length === 0 && faultsOf(file).length === 0
  const senders = layoutIn(file) === 'aggregated' ? teamsIn(clusterSizes(file)) : file.peers.length
  const versions = (isSteady ? simulatedRounds : simulatedRoundsWithChanges) * senders
  const { loss: _, ...rules } = stop
  return { ...rules, versions: Math.min(stop.versions ?? Number.POSITIVE_INFINITY, versions) }
}

function figuresOf(run: RunConfig, { predictions }: Architecture): SwarmFigures {
  const shardSizes = Array.from({ length: run.data.shards }, () => 1_000)
  const scheduleSteps = shardScheduleSteps(scheduledSteps(run, predictions), shardSizes)
  return { shardSizes, scheduleSteps, tokensPerStep: tokensPerStep(run.inner, predictions) }
}

function forecastOf(
  records: readonly EventRecord[],
  file: SwarmFile,
  epochPlan?: EpochPlan,
): Omit<Forecast, 'localSteps'> {
  const measures = measuresOf(records)
  const { seconds, tokens, updates, interClusterBytes, meanSteps, meanStaleness, maxStaleness } = measures
  const accounts = recordsOf(records, 'peer-finished')
  const bytes = sum(accounts.flatMap(({ bytesSent }) => Object.values(bytesSent)))
  const { run } = file
  const steps = accounts.map((account) => account.steps)
  const workers = run.inner.split ? 1 : sum(steps) / Math.max(...steps)
  const together = epochPlan && {
    ...epochPlan,
    auto: epochsForWorkers(epochPlan, workers, run.adapter !== undefined),
  }
  const factor = durationFactor(measures, file.run.stop, stepsOfEpochs(run.stop, together))
  const rounds =
    (run.inner.split
      ? firstOf(appliedRounds(records), ({ assignment }) => assignment).length
      : updates / meanSteps) / accounts.length
  const endingSeconds = endingSecondsOf(records)
  return {
    seconds: seconds * factor + endingSeconds,
    endingSeconds,
    tokens: tokens * factor,
    utilisation: mean(accounts.map(({ utilisation }) => utilisation)),
    roundSeconds: seconds / rounds,
    meanSteps,
    meanStaleness,
    maxStaleness,
    exchange: exchangeOf(records, file),
    bytes: bytes * factor,
    interClusterBytes: interClusterBytes * factor,
    bytesUp: measures.bytesUp * factor,
    bytesDown: measures.bytesDown * factor,
  }
}

/** From the last version to the summary of the run. */
export function endingSecondsOf(records: readonly EventRecord[]): number {
  const last = recordsOf(records, 'applied').at(-1)
  const end = recordsOf(records, 'run-finished').at(-1)
  return last === undefined || end === undefined ? 0 : Math.max(0, timeOf(end) - timeOf(last)) / 1000
}

/**
 * How many times longer the whole run is than the simulated part, until it reaches the
 * first of its own limits.
 */
function durationFactor(
  { serverUpdates, updates, tokens, seconds }: Measures,
  stop: StopConfig,
  epochSteps?: number,
): number {
  const rules = [
    [stop.versions, serverUpdates],
    [stop.steps, updates],
    // The last round may read more than is left, and takes its time.
    [epochSteps && Math.max(epochSteps, updates), updates],
    [stop.tokens, tokens],
    [stop.minutes && 60 * stop.minutes, seconds],
  ] as const
  const times = Math.min(...rules.map(([limit = Number.POSITIVE_INFINITY, reached]) => limit / reached))
  // If the only limit is a loss, only the simulated part is reported.
  return Number.isFinite(times) ? times : 1
}

/**
 * Produces tiny contributions that are all different, because identical ones would be
 * treated as the same content.
 */
class StandInTask implements SimulatedTask {
  readonly dimensions = dimensions

  constructor(private readonly seed: number) {}

  initial(): Float32Array {
    return noise(this.seed, dimensions)
  }

  train(_: Float32Array, { shard, position }: Omit<Round, 'theta'>): TrainedRound {
    return { gradient: noise(hash32(this.seed, shard, position / shareUnit), dimensions), loss: 1 }
  }

  evaluate() {
    return { loss: 1 }
  }
}

/**
 * Time in transit, of parameters to a worker and of its contribution back, relative to the training time in
 * between. Returns the value of the slowest worker.
 *
 * @returns null if nothing from some worker was applied
 */
function exchangeOf(records: readonly EventRecord[], file: SwarmFile): number | null {
  const assigned = firstOf(recordsOf(records, 'assigned'), ({ assignment }) => assignment)
  const givenAt = new Map(assigned.map((record) => [record.assignment, timeOf(record)]))
  const applied = firstOf(recordsOf(records, 'applied'), ({ version }) => version).flatMap(roundsIn)
  const exchanges = file.peers.map(({ name }) => {
    const rounds = applied.filter(({ worker }) => worker === name)
    if (rounds.length === 0) return isInFirstRound(records, name) ? 0 : Number.POSITIVE_INFINITY
    const times = rounds.map((record) => {
      const seconds = (timeOf(record) - (givenAt.get(record.assignment) ?? 0)) / 1000
      return (seconds * record.speed) / record.steps
    })
    // With rounds ahead, a worker keeps training in the meantime. The median ignores the few
    // rounds that met a fault.
    return Math.max(0, median(times) - 1 - file.run.roundsAhead)
  })
  const longest = maximum(exchanges)
  return Number.isFinite(longest) ? longest : null
}

/** Whether a device is so slow that it is still in its first round and has nothing to send yet. */
function isInFirstRound(records: readonly EventRecord[], name: string): boolean {
  const [account] = recordsOf(records, 'peer-finished').filter(({ peer }) => peer === name)
  return account?.utilisation > 0 && !recordsOf(records, 'contributed').some(({ peer }) => peer === name)
}
