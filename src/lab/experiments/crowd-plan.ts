// Calculates what a crowd asks of its leader, for runs that are too large to simulate.
//
// All m members of a leader end their rounds together. Their contributions of b bytes queue on its line, and each takes
// an outer step. Then the new model goes down, from worker to worker. So everybody waits for
//
//   pause = max(m b / W, m t_outer) + hops * b_down / W
//
// If clusters aggregate, m counts their teams, and each head first collects from its team and later passes the model on.

import type { GivenCodecName } from '../../base/codec-names.js'
import { fastestSpeed } from '../../protocol/outer/dylu.js'
import { allows } from '../../protocol/swarmfile/combinations.js'
import { secondsPerStep } from '../../protocol/swarmfile/devices.js'
import { downlinkOf } from '../../protocol/swarmfile/downlink.js'
import type { LinkConfig, SwarmFile } from '../../protocol/swarmfile/schema.js'
import { codecNamed, codecsOf } from '../../protocol/vectors/codec.js'
import { architectureOf, type DataShape } from '../../training/model/kinds.js'
import { clusterSizes, type Layout, teamsIn } from './layouts.js'
import { busy, codecs, type Memory, memoryOf } from './requirements.js'

/** Decoding, outer step and digests, per parameter: 372 ms were measured for 31M on 2 cores. */
export const outerNanoseconds = 12
/** Assumed for the downlink, on which workers pass the model on to each other. */
export const hops = 4

export interface CrowdChoice {
  readonly layout: Layout
  /** 1 without aggregation. */
  readonly clusters: number
  readonly codec: GivenCodecName
  /** What its leader, and each of its replicas, receives in a round. */
  readonly bytesIn: number
  readonly lineSeconds: number
  readonly outerSeconds: number
  /** The shortest round that keeps the devices busy, and the steps of a fast one in it. */
  readonly roundSeconds: number
  readonly localSteps: number
}

export interface CrowdPlan {
  readonly peers: number
  readonly parameters: number
  readonly memory: Memory
  /** Without aggregation, in the clusters of the file, and in as many clusters as each has members. */
  readonly choices: readonly CrowdChoice[]
}

const rateOf = (lines: readonly LinkConfig[]) =>
  Math.min(...lines.map(({ bytesPerSecond }) => bytesPerSecond))

export function planCrowd(file: SwarmFile, data: DataShape): CrowdPlan {
  const { peers, clusters, links, run } = file
  const parameters = architectureOf(run.model, data, run.adapter).layout.size
  const all = codecsOf({ ...run.compression, codec: 'auto' })
  const bytesIn = (codec: GivenCodecName) => codecNamed(all, codec).encodedBytes(parameters)
  const stepsPerSecond = fastestSpeed(peers.map((peer) => 1 / secondsPerStep(file, peer))) ?? 1
  const exchange = (
    members: number,
    up: GivenCodecName,
    down: GivenCodecName,
    lines: readonly LinkConfig[],
  ) => {
    const rate = rateOf(lines)
    const lineSeconds = (members * bytesIn(up)) / rate
    const outerSeconds = (members * parameters * outerNanoseconds) / 1e9
    const seconds = Math.max(lineSeconds, outerSeconds) + (Math.min(hops, members) * bytesIn(down)) / rate
    return { lineSeconds, outerSeconds, seconds }
  }
  const [within, between] = [true, false].map((is) =>
    links.filter((link) => (link.within !== undefined) === is),
  )
  const slow = between.length > 0 ? between : links
  const choiceOf = (layout: Layout, count: number, codec: GivenCodecName): CrowdChoice => {
    const sizes =
      count === clusters.length
        ? clusterSizes(file)
        : Array.from({ length: count }, (_, at) => Math.floor((peers.length + at) / count))
    const down = downlinkOf(run) === 'fp32' ? 'fp32' : codec
    const teammates = Math.max(...sizes.map((size) => Math.ceil(size / teamsIn([size])))) - 1
    const [senders, lines] = layout === 'flat' ? [peers.length, links] : [teamsIn(sizes), slow]
    const { seconds, ...parts } = exchange(senders, codec, down, lines)
    const teamSeconds =
      layout === 'aggregated' ? (teammates * (bytesIn(codec) + bytesIn('fp32'))) / rateOf(within) : 0
    const roundSeconds = (seconds + teamSeconds) / (1 - busy)
    return {
      layout,
      clusters: count,
      codec,
      bytesIn: senders * bytesIn(codec),
      ...parts,
      roundSeconds,
      localSteps: Math.ceil(busy * roundSeconds * stepsPerSecond),
    }
  }
  const counts = new Set([1, clusters.length, Math.round(Math.sqrt(peers.length))].sort((a, b) => a - b))
  const choicesOf = (layout: Layout) =>
    [...counts]
      .filter((count) => (count === 1) === (layout === 'flat'))
      .flatMap((count) => codecs.map((codec) => choiceOf(layout, count, codec)))
  return {
    peers: peers.length,
    parameters,
    memory: memoryOf(run, data),
    choices: [...choicesOf('flat'), ...(allows(run, 'aggregate') ? choicesOf('aggregated') : [])],
  }
}
