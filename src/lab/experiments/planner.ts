// Finds the length of rounds, codec and layout that keep given devices busy on given links. For each codec
// and layout it looks for the shortest sufficient rounds.

import { setImmediate } from 'node:timers/promises'
import { recipeChooses } from '../../protocol/recipe/choices.js'
import { isSet } from '../../protocol/swarmfile/combinations.js'
import { secondsPerStep } from '../../protocol/swarmfile/devices.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { architectureOf, type DataShape } from '../../training/model/kinds.js'
import { type Forecast, forecast, type PlannedData } from './forecast.js'
import { type Layout, layoutIn, layoutsOf } from './layouts.js'
import { busy, codecs, type Memory, memoryOf, minimumRate } from './requirements.js'
import { maximum } from './statistics.js'

interface Variant {
  readonly layout: Layout
  readonly codec: SwarmFile['run']['compression']['codec']
}

export interface Choice extends Variant {
  /**
   * H: the shortest rounds that keep the devices as busy as possible; if none do,
   * the longest that were tried.
   */
  readonly localSteps: number
  readonly isEnough: boolean
  readonly isBusy: boolean
  /**
   * Whether no worker waits longer for others' progress than it trains in between. If not, devices may be
   * busy, but each trains alone.
   */
  readonly isTogether: boolean
  /** Set for the settings of the file. */
  readonly isOwn?: true
  /** For the same number of tokens as the run in the file. */
  readonly forecast: Forecast
}

export interface RunPlan {
  /** The forecast for the file as it is. */
  readonly own: Forecast
  readonly needs: Requirements
  /** The file's own settings come last. */
  readonly choices: readonly Choice[]
  /**
   * Prefers the shortest rounds, then the most precise codec, then no aggregation. It is never slower than the
   * file's own settings, unless devices do not train together with those; null if they do with none.
   */
  readonly best: Choice | null
  /** With several machines like the first peer, against one. Empty unless the run counts epochs. */
  readonly speedups: readonly Readonly<Record<'machines' | 'seconds' | 'speedup', number>>[]
}

/** What the run requires of devices and links, regardless of what the file says they have. */
export interface Requirements {
  readonly memory: Memory
  /** The bandwidth needed for devices to train this share of the time. */
  readonly lines: {
    readonly between: 'clusters' | 'peers'
    readonly utilisation: number
    /** Bytes per second; null if the latency alone is too high. */
    readonly ring: number | null
    readonly leader: number | null
  }
}

const [leastSteps, mostSteps] = [10, 1_280]
/**
 * If rounds twice as long raise the utilisation by less than this factor, devices are waiting for each other
 * and not for links.
 */
const minimumGain = 1.02

/**
 * @param progress receives the progress, from 0 to 1
 * @throws UserError if the sizes of the model do not fit together, or do not fit the data
 */
export async function planRun(
  file: SwarmFile,
  data: PlannedData,
  progress: (share: number) => void = () => {},
): Promise<RunPlan> {
  // Yields to the event loop first, so that interrupts and progress are handled between computations.
  const forecastLater = (one: SwarmFile) => setImmediate().then(() => forecast(one, data))
  const own = await forecastLater(file)
  const needs = needsOf(file, own, data)
  const layouts = layoutsOf(file)
  let looked = 0
  const find = async (variant: Variant, longest: number) => {
    const rateOf = (steps: number) => forecastLater(changed(file, variant, steps))
    const range: [number, number] = isSet(file.run, 'gradient') ? [1, 1] : [leastSteps, longest]
    const choice = await shortestRounds(rateOf, own.tokens, variant, range)
    progress(++looked / (layouts.length * codecs.length))
    return choice
  }
  const choices: Choice[] = []
  for (const layout of layouts) choices.push(...(await choicesOf(layout, find)))
  const variant = { layout: layoutIn(file), codec: file.run.compression.codec }
  const kept = { ...choiceOf(variant, own.localSteps, own), isOwn: true as const }
  const limit = kept.isTogether ? own.seconds : Number.POSITIVE_INFINITY
  const usable = [kept, ...choices].filter(
    ({ isTogether, forecast }) => isTogether && forecast.seconds <= limit,
  )
  let best = usable.sort(better).at(0) ?? null
  // The advice leaves the rounds to a recipe, which may choose others than those in the table.
  if (best !== null && !best.isOwn && recipeChooses(file.run, 'localSteps')) {
    const advised = forTokens(await forecastLater(withVariant(file, best)), own.tokens)
    if (minimumGain * advised.seconds > limit) best = kept
  }
  const speedups =
    data.figures && file.run.stop.epochs !== undefined ? await speedupsOf(file, forecastLater) : []
  return { own, needs, choices: [...choices, kept], best, speedups }
}

async function speedupsOf(file: SwarmFile, forecastOf: (file: SwarmFile) => Promise<Forecast>) {
  const [first] = file.peers
  const { overheads, gpus, gpu = gpus !== undefined, jitter } = file.devices
  const devices = { overheads, gpu, jitter, changes: [], secondsPerStep: [secondsPerStep(file, first)] }
  const times: { machines: number; seconds: number }[] = []
  for (const machines of [1, 2, 4, 8]) {
    const peers = Array.from({ length: machines }, (_, i) => ({
      ...first,
      name: i === 0 ? first.name : `${first.name}-${i}`,
      slowdown: 1,
    }))
    const { seconds } = await forecastOf({
      ...file,
      faults: undefined,
      devices,
      peers,
      run: { ...file.run, startPeers: machines },
    })
    times.push({ machines, seconds })
  }
  return times.slice(1).map((time) => ({ ...time, speedup: times[0].seconds / time.seconds }))
}

/** One choice per codec, in their order. */
async function choicesOf(
  layout: Layout,
  find: (variant: Variant, longest: number) => Promise<Choice>,
): Promise<readonly Choice[]> {
  const found: Choice[] = []
  for (const codec of codecs.toReversed()) {
    // If the smallest payloads arrive too late, larger ones do too, and long rounds take long to simulate.
    const isHopeless = found.at(0)?.isTogether === false
    found.unshift(await find({ layout, codec }, isHopeless ? leastSteps : mostSteps))
  }
  return found
}

function needsOf({ clusters, peers, links, run }: SwarmFile, own: Forecast, data: DataShape): Requirements {
  const isOne = clusters.length === 1
  const latencies = links.filter(({ within }) => (within !== undefined) === isOne)
  const exchange = {
    bytes: Float32Array.BYTES_PER_ELEMENT * architectureOf(run.model, data, run.adapter).layout.size,
    parties: isOne ? peers.length : clusters.length,
    trainingSeconds: own.roundSeconds * own.utilisation,
    // A round trip.
    latencySeconds: (2 * maximum([0, ...latencies.map(({ latencyMs }) => latencyMs)])) / 1000,
  }
  return {
    memory: memoryOf(run, data),
    lines: {
      between: isOne ? 'peers' : 'clusters',
      utilisation: busy,
      ring: minimumRate(exchange, 'ring', busy),
      leader: minimumRate(exchange, 'leader', busy),
    },
  }
}

/**
 * Doubles the length of rounds until the devices are busy and train together, or until that no longer helps.
 */
async function shortestRounds(
  rateOf: (localSteps: number) => Promise<Forecast>,
  tokens: number,
  variant: Variant,
  [shortest, longest]: readonly [number, number],
): Promise<Choice> {
  let shorter: Choice | null = null
  for (let localSteps = shortest; localSteps <= longest;) {
    const rate = await rateOf(localSteps)
    const choice = choiceOf(variant, localSteps, forTokens(rate, tokens))
    if (choice.isEnough) return choice
    if (shorter?.isTogether === true && rate.utilisation < minimumGain * shorter.forecast.utilisation)
      return { ...shorter, isEnough: true }
    shorter = choice
    // If nothing arrived in time, even joining takes several exchanges, so the rounds were much too short.
    localSteps *= rate.exchange === null ? 4 : 2
  }
  return shorter as Choice
}

function choiceOf(variant: Variant, localSteps: number, forecast: Forecast): Choice {
  const isBusy = forecast.utilisation >= busy
  const isTogether = forecast.exchange !== null && forecast.exchange <= 1
  return { ...variant, localSteps, isEnough: isBusy && isTogether, isBusy, isTogether, forecast }
}

function withVariant({ run, ...file }: SwarmFile, { layout, codec }: Variant): SwarmFile {
  const aggregate = layoutsOf({ ...file, run }).length > 1 ? layout === 'aggregated' : run.outer.aggregate
  return {
    ...file,
    run: { ...run, outer: { ...run.outer, aggregate }, compression: { ...run.compression, codec } },
  }
}

function changed(file: SwarmFile, variant: Variant, localSteps: number): SwarmFile {
  const { run } = withVariant(file, variant)
  // Otherwise a recipe would choose another length.
  const given = recipeChooses(run, 'localSteps') && { given: [...(run.given ?? []), 'localSteps' as const] }
  // The limits of the run do not matter here.
  return { ...file, run: { ...run, localSteps, stop: {}, ...given } }
}

function forTokens(rate: Forecast, tokens: number): Forecast {
  const times = tokens / rate.tokens
  const { seconds, endingSeconds, bytes, interClusterBytes, bytesUp, bytesDown } = rate
  return {
    ...rate,
    tokens,
    seconds: (seconds - endingSeconds) * times + endingSeconds,
    bytes: bytes * times,
    interClusterBytes: interClusterBytes * times,
    bytesUp: bytesUp * times,
    bytesDown: bytesDown * times,
  }
}

/** Idle devices are worst, followed by long rounds, in which workers drift apart. */
const better = (a: Choice, b: Choice): number =>
  Number(b.isBusy) - Number(a.isBusy) ||
  (a.isBusy ? a.localSteps - b.localSteps : a.forecast.seconds - b.forecast.seconds) ||
  Number(b.isOwn === true) - Number(a.isOwn === true) ||
  codecs.indexOf(a.codec as (typeof codecs)[number]) - codecs.indexOf(b.codec as (typeof codecs)[number]) ||
  Number(a.layout !== 'flat') - Number(b.layout !== 'flat')
