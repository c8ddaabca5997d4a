// Everything about a storm that its seed determines in advance: the peers, the network, the settings of the
// run, and the number of faults.

import { Dice } from '../../../base/dice.js'
import { outerOptimizerNames } from '../../../protocol/outer/optimizer.js'
import { allows } from '../../../protocol/swarmfile/combinations.js'
import { type OuterConfig, type RunConfig, runSchema } from '../../../protocol/swarmfile/run-schema.js'
import type { NetworkModel } from '../network.js'
import type { Device } from '../peer.js'
import { toySite } from '../toy-trainer.js'

export interface Scenario {
  readonly seed: number
  readonly run: RunConfig
  /** The first device founds the run. */
  readonly devices: readonly Device[]
  /** When each peer joins, in ms after the founder. Some join only after several faults. */
  readonly joinsAt: ReadonlyMap<string, number>
  readonly network: NetworkModel
  readonly faults: number
  /** Whether faults start only when there are three voters. */
  readonly growsFirst: boolean
  /** Whether one worker fails permanently at the end: each of its rounds is refused until it is revoked. */
  readonly breaksWorker: boolean
}

/** Independent random sequences of a storm, so that an additional draw in one does not affect the others. */
export const purposes = {
  scenario: 1,
  network: 2,
  faults: 3,
  lies: 4,
  sabotage: 5,
  compression: 6,
  fragments: 7,
  staleness: 8,
  synchronous: 9,
  alignment: 10,
  apart: 11,
  splits: 12,
  recipe: 13,
  sites: 14,
  pauses: 15,
  slowdowns: 16,
  visitors: 17,
  hangs: 18,
} as const

const clusterNames = ['lake', 'meadow', 'forest'] as const
/** More versions than any storm reaches. The storm itself ends the run, after the last fault. */
const endless = 100_000

export function scenarioOf(seed: number): Scenario {
  const dice = new Dice(seed, purposes.scenario)
  const clusters = clusterNames.slice(0, dice.whole(2, 3))
  const count = dice.whole(5, 9)
  const devices = Array.from({ length: count }, (_, i) => deviceOf(dice, i, clusters))
  const joinsAt = new Map(devices.map(({ name }, i) => [name, i === 0 ? 0 : arrivalMs(dice)]))
  const { run, ...sites } = withSites(withTeams(runOf(dice, seed)), withSlowdowns(seed, devices))
  if (!allows(run, 'downlink')) delete run.compression.downlink
  return {
    seed,
    run,
    ...sites,
    joinsAt,
    network: networkOf(dice),
    faults: dice.whole(5, 9),
    growsFirst: dice.chance(0.8),
    // Rare, because it takes minutes of virtual time: the worker has to wait longer after each failure.
    breaksWorker: dice.chance(0.015),
  }
}

function deviceOf(dice: Dice, index: number, clusters: readonly string[]): Device {
  return {
    name: `peer-${index}`,
    // Every cluster gets at least one peer.
    cluster: clusters[index < clusters.length ? index : dice.whole(0, clusters.length - 1)],
    secondsPerStep: dice.between(0.35, 1.2),
    clockRate: dice.chance(0.3) ? dice.between(0.9, 1.1) : 1,
    diskSlowness: dice.chance(0.1) ? dice.between(5, 40) : 1,
  }
}

/** In a quarter of the storms, some machines are 2 to 50 times slower for a while, perhaps already when they join. */
function withSlowdowns(seed: number, devices: readonly Device[]): readonly Device[] {
  const dice = new Dice(seed, purposes.slowdowns)
  if (!dice.chance(0.25)) return devices
  const certain = dice.pick(devices)
  return devices.map((device) => {
    if (device !== certain && !dice.chance(0.15)) return device
    const atMs = dice.chance(0.25) ? 0 : dice.between(0, 20_000)
    const slow = { atMs, factor: 2 * 25 ** dice.roll() }
    const forMs = dice.between(3_000, dice.chance(0.2) ? 60_000 : 20_000)
    return { ...device, changes: [slow, { atMs: atMs + forMs, factor: 1 }] }
  })
}

/** Most peers join at the start, some a little later, and a few in the middle of the storm. */
function arrivalMs(dice: Dice): number {
  if (dice.chance(0.2)) return dice.between(4_000, 20_000)
  return dice.between(0, dice.chance(0.7) ? 300 : 3_000)
}

function runOf(dice: Dice, seed: number): RunConfig {
  const drawn = runSchema.parse({
    seed,
    localSteps: dice.whole(4, 8),
    dylu: dice.chance(0.8),
    grace: dice.pick(['auto', 'auto', 0, dice.between(0, 0.6)]),
    roundsAhead: dice.pick([0, 0, 1, 2]),
    compression: compressionOf(seed),
    ...fragmentsOf(seed),
    startPeers: dice.whole(1, 4),
    replicas: dice.pick([1, 3, 3, 3, 5, 5]),
    data: { shards: dice.whole(4, 10) },
    inner: { learningRate: 0.05, minLearningRate: 0.01, warmupSteps: 4 },
    outer: outerOf(dice),
    validation: { everyVersions: dice.whole(3, 12) },
    checkpoints: { everyVersions: dice.whole(2, 12) },
    stop: { versions: endless },
  })
  const align = new Dice(seed, purposes.alignment).chance(0.3)
  const run = { ...drawn, align, ...synchronousOf(seed) }
  return withRecipe(withApart({ ...run, outer: { ...run.outer, ...stalenessOf(seed, run) } }))
}

/** From this seed on, each cluster is one worker. */
export const firstSeedWithTeams = 1_000_000

function withTeams(run: RunConfig): RunConfig {
  if (run.seed < firstSeedWithTeams) return run
  const { fragments: _, compression, outer, ...rest } = run
  const codec = compression.codec === 'topk' ? 'int4' : compression.codec
  return {
    ...rest,
    roundsAhead: 0,
    compression: { ...compression, codec },
    outer: { ...outer, aggregate: true },
  }
}

/** A quarter of the runs with a recipe are private, and their datasets differ in size by up to thirty times. */
function withSites(drawn: RunConfig, devices: readonly Device[]): Pick<Scenario, 'run' | 'devices'> {
  const dice = new Dice(drawn.seed, purposes.sites)
  if (drawn.recipe === undefined || !dice.chance(0.25)) return { run: drawn, devices }
  const { fragments: _, merge: __, ...allowed } = drawn
  const data = {
    ...drawn.data,
    at: 'home',
    shards: 1,
    shares: dice.pick(['size', 'size', 'equal', 'speed'] as const),
  } as const
  // Such a run would wait for a peer that joins late.
  const run = {
    ...allowed,
    inner: { ...drawn.inner, split: false, overlap: false },
    data,
    roundsAhead: 0,
    startPeers: Math.min(2, drawn.startPeers),
  }
  const withData = devices.map((device, at) => ({ ...device, siteData: toySite(run, at, dice.whole(2, 60)) }))
  if (!run.outer.aggregate) return { run, devices: withData }
  // Most peers join one of the first two sites, whatever their cluster is. Those get enough steps to divide.
  const inSite = (device: Device, at: number): Device => {
    const first = at < 2 ? at : dice.pick([0, 0, 1, 1, null])
    if (first === null) return device
    return {
      ...device,
      siteData: toySite(run, first, 60 - 10 * first),
      ...(first < at && { site: devices[first].name }),
    }
  }
  return { run: { ...run, startPeers: 1 }, devices: withData.map(inSite) }
}

/** A third of the runs have a recipe. Most of those leave it the outer step and let their rounds end at a time. */
function withRecipe(run: RunConfig): RunConfig {
  const dice = new Dice(run.seed, purposes.recipe)
  if (!dice.chance(1 / 3)) return run
  // The toy needs its own rate, and rounds that are short beside the faults.
  const given = ['inner.learningRate', 'localSteps', 'validation.everyVersions'] as const
  if (dice.chance(0.3)) return { ...run, recipe: 'auto', given: [...given, 'align', 'outer.bufferSize'] }
  const outer = { ...run.outer, method: 'delayed-nesterov', activation: 0 }
  const timed = dice.chance(0.8) ? ({ dylu: true, grace: 'auto', roundsAhead: 0 } as const) : {}
  const chosen: RunConfig = { ...run, ...timed, outer, recipe: 'auto', given: [...given] }
  if (!allows(chosen, 'overlap') || !dice.chance(0.6)) return chosen
  // The shorter the schedule, the smaller the shares. With a batch of 2, most workers stand by.
  const sizes = { scheduleSteps: dice.whole(100, 400), batch: dice.pick([2, 8, 8]) }
  return { ...chosen, inner: { ...run.inner, ...sizes, split: dice.chance(0.8), overlap: dice.chance(0.8) } }
}

/** In half of the runs that allow it, peers go on training without a leader. */
function withApart(run: RunConfig): RunConfig {
  const dice = new Dice(run.seed, purposes.apart)
  if (!allows(run, 'apart') || !dice.chance(0.5)) return run
  // An average is always sent, whereas the best model is often the run's own.
  return { ...run, apart: 'train', merge: dice.chance(0.5) ? 'average' : 'auto' }
}

/** Some runs are synchronous. */
function synchronousOf(seed: number): Partial<RunConfig> {
  return new Dice(seed, purposes.synchronous).chance(0.15) ? { grace: 'all', roundsAhead: 0 } : {}
}

/** Settings for stale contributions. */
function stalenessOf(seed: number, run: RunConfig): Partial<OuterConfig> {
  const dice = new Dice(seed, purposes.staleness)
  const staleness = dice.pick(['none', 'poly', 'polythres'] as const)
  return { staleness, compensation: allows(run, 'compensation') ? dice.pick([0, 0.1]) : 0 }
}

function compressionOf(seed: number) {
  const dice = new Dice(seed, purposes.compression)
  const codec = dice.pick(['fp32', 'fp32', 'int8', 'int4', 'topk', 'auto'])
  return { codec, density: 0.25, ...(dice.chance(0.5) && { downlink: dice.pick(['int4', 'topk', 'auto']) }) }
}

/** At most two, because the toy's eight parameters fill two SIMD vectors. */
function fragmentsOf(seed: number) {
  const dice = new Dice(seed, purposes.fragments)
  const count = dice.pick([1, 1, 2])
  return count === 1 ? {} : { fragments: { count, mixing: dice.pick([0, 0, 0.5]) } }
}

function outerOf(dice: Dice) {
  const method = dice.pick(outerOptimizerNames)
  const bufferSize = dice.whole(1, 4)
  const activation = dice.chance(0.3) ? dice.roll() / bufferSize : 0
  return { method, bufferSize, activation, learningRate: 0.5, momentum: 0.5 }
}

function networkOf(dice: Dice): NetworkModel {
  return {
    latencyMs: dice.between(0.5, 5),
    betweenMs: dice.between(5, 80),
    jitterMs: dice.chance(0.7) ? dice.between(0, 30) : 0,
    loss: dice.chance(0.5) ? dice.between(0, 0.15) : 0,
    duplication: dice.chance(0.5) ? dice.between(0, 0.15) : 0,
    // The toy's vectors have only a few dozen bytes, so at this rate bulk data takes up to
    // a quarter of a second.
    bytesPerSecond: dice.chance(0.3) ? dice.between(100, 2_000) : Number.POSITIVE_INFINITY,
  }
}
