// Chooses the codec and the round length for a run in several clusters, and the clusters that are better left out.
//
// With overlap, a round only has to outlast its transfers. So sparse updates allow shorter rounds, but what they leave
// in the residual reaches the others later. And every cluster adds work, but also traffic on the links of all others.
// Times are in steps of the fastest worker.

import type { CodecName } from '../../base/codec-names.js'
import { median, sum } from '../../base/statistics.js'
import { codecOf } from '../vectors/codec.js'

export interface LinkedCluster {
  readonly name: string
  /** The sum of its machines' speeds. */
  readonly speed: number
  /** The time that its rounds spend on anything but training, with the codec and the recipients in force. */
  readonly overhead: number
  readonly hasReplica: boolean
  readonly isLeading: boolean
  readonly isOnStandby: boolean
}

/** What the leader knows about the links between the clusters. */
export interface Links {
  readonly clusters: readonly LinkedCluster[]
  /** The codec in force. */
  readonly codec: CodecName
  /** Bounds on the part of an overhead that does not depend on the bytes. */
  readonly latency: { readonly least: number; readonly most: number }
  /** The longest overhead before the updates became sparse, if they were dense once. */
  readonly denseOverhead?: number
  /** Whether the measurements so far suffice for each kind of change. */
  readonly allow: { readonly sparser: boolean; readonly denser: boolean; readonly otherClusters: boolean }
}

export interface Exchange {
  readonly localSteps: number
  readonly codec: CodecName
  /** The clusters that get no rounds. */
  readonly standby?: readonly string[]
  /** The clusters that should get a replica, which they need to apply sparse updates. */
  readonly needReplicas?: readonly string[]
}

/** Transfers may take at most this fraction of a round, so that they finish in time even if they are slower than usual. */
export const maxTransferShare = 0.65
/** A dense update replaces much of what a worker has learned meanwhile, so it should arrive in this fraction of a round. */
export const denseTransferShare = 0.5
/** A round with each codec does as much harm as one of this many times its length with exact updates. */
const lags = { int2: 1, sparse: 2.4 }
/**
 * In a run of T steps, a delay of D leaves n machines the speed of n ** power * exp(-harm * (1 - 1 / n) * D / T). Links
 * that need sparse updates or longer rounds at all leave only a share of that.
 */
const model = { power: 0.45, harm: 25, onSlowLinks: 0.88 }
/** Measurements are noisy and a return may cost a snapshot, so fewer clusters have to promise this much more. */
const minGain = 1.05
/** Updates that leave at different times do not queue, so a link may be this much fuller than the overheads show. */
const denserMargin = 1.5
/** The last in a queue waits longer than the first. So a link is slower than the others only beyond this factor. */
const outlierFactor = 10
/** A replica costs two vectors, which are worth fetching if they take less than a third of what is left of the run. */
const snapshotCost = 2 * 3
/** A cluster that returns upsets the rounds until its link is measured, so this many steps have to be left. */
const recallSteps = 500
/** The voters are in this many clusters, and get every update. */
const votingClusters = 3

const bytesOf = (codec: CodecName): number => codecOf(codec, 1).encodedBytes(2 ** 20)

/** Predicts an overhead for another codec, and for a multiple of today's recipients. If in doubt, it errs upwards. */
export function overheadWith(codec: CodecName, measured: number, links: Links, recipients = 1): number {
  const factor = (recipients * bytesOf(codec)) / bytesOf(links.codec)
  const latency = Math.min(measured, links.latency[factor > 1 ? 'least' : 'most'])
  const predicted = latency + factor * (measured - latency)
  // The ledger's entries may take more of a link than the sparse updates of a small model do, and they do not grow.
  const known = codec === 'int2' && links.codec === 'sparse' ? links.denseOverhead : undefined
  return Math.min(predicted, recipients * Math.max(measured, known ?? Infinity))
}

/**
 * @param usual the round length on fast links
 * @param length that of the whole run, of which `left` is to come
 */
export function chooseExchange(links: Links, usual: number, length: number, left: number): Exchange {
  const options = Object.entries(lags).flatMap(([codec, lag]) =>
    selectionsOf(links, codec === 'sparse').map((training) => {
      const option = forecast(links, codec as CodecName, training)
      const steps = Math.max(usual / lag, option.neededSteps)
      // A cluster that trains alone gains nothing by short rounds.
      const isUseful = codec !== 'sparse' || training.length > 1
      const isPossible = isUseful && option.isAllowed && option.setupSteps <= left
      const isSlow = training.length > 1 && (codec === 'sparse' || steps > usual)
      const speed = (isSlow ? model.onSlowLinks : 1) * progressOf(training, (lag * steps - usual) / length)
      const progress = isPossible ? speed / option.minGain : 0
      return { ...option, progress, localSteps: Math.ceil(Math.max(usual / lag, option.firstSteps)) }
    }),
  )
  options.sort((a, b) => b.progress - a.progress)
  const { codec, training, localSteps } = options.find(({ lacking }) => lacking.length === 0)!
  const standby = links.clusters.filter((one) => !training.includes(one)).map(({ name }) => name)
  const needReplicas = options[0].lacking.map(({ name }) => name)
  return {
    ...{ localSteps, codec },
    ...(standby.length > 0 && { standby }),
    ...(needReplicas.length > 0 && { needReplicas }),
  }
}

/** The candidates: the clusters that train now, then the k fastest and the k with the best links, for each k. */
function selectionsOf({ clusters, allow }: Links, isSparse: boolean): (readonly LinkedCluster[])[] {
  const current = clusters.filter((one) => !one.isOnStandby)
  const able = (some: readonly LinkedCluster[]) => some.filter((one) => one.hasReplica || !isSparse)
  const others = [
    clusters.toSorted((a, b) => b.speed - a.speed),
    clusters.toSorted((a, b) => a.overhead - b.overhead),
  ]
    .flatMap((order) => [order, able(order)])
    .flatMap((order) => order.map((_, k) => order.slice(0, k + 1)))
  // Without a training cluster, no time is known in steps. The others may follow the fastest.
  if (current.length === 0) return others.slice(0, 1)
  return [current, able(current), ...(allow.otherClusters ? others : [])].filter(({ length }) => length > 0)
}

/** What it takes to train these clusters with this codec. */
function forecast(links: Links, codec: CodecName, training: readonly LinkedCluster[]) {
  const { clusters, allow } = links
  const current = clusters.filter((one) => !one.isOnStandby)
  const recipients = Math.max(1, clusters.filter((one) => one.hasReplica || !one.isOnStandby).length - 1)
  const reached = clusters.filter((one) => one.isLeading || training.includes(one)).length
  const traffic = (Math.max(reached, Math.min(votingClusters, clusters.length)) - 1) / recipients
  const remote = clusters
    .filter((one) => !one.isLeading && (!one.isOnStandby || current.length === 1))
    .map((one) => one.overhead)
  const alike = remote.filter((one) => one <= outlierFactor * median(remote))
  const overhead = Math.max(...alike, ...training.map((one) => one.overhead))
  const isDenser = bytesOf(codec) > bytesOf(links.codec)
  const share = codec === 'sparse' ? maxTransferShare : denseTransferShare
  const stepsWith = (factor: number) => overheadWith(codec, overhead, links, factor) / share
  const lacking = codec === 'sparse' ? training.filter((one) => !one.hasReplica) : []
  const isSame = training.length === current.length && training.every((one) => !one.isOnStandby)
  const recalls = current.length > 0 && training.some((one) => one.isOnStandby)
  const mayBeDenser = training.length === 1 || (allow.denser && isSame)
  return {
    ...{ codec, training, lacking },
    isAllowed: codec === links.codec || (isDenser ? mayBeDenser : allow.sparser),
    minGain: training.length < current.length ? minGain : 1,
    neededSteps: stepsWith(traffic * (isDenser ? denserMargin : 1)),
    /** Clusters that are left out get updates for a few more rounds. */
    firstSteps: stepsWith(Math.max(1, traffic)),
    setupSteps: Math.max(
      recalls ? recallSteps : 0,
      (snapshotCost * lacking.length * overheadWith('fp32', overhead, links)) / recipients,
    ),
  }
}

/**
 * An update counts by its length and by its weight, which both follow its cluster's speed, and its noise by the root of
 * the length. So slow clusters add less than their share of the steps.
 *
 * @param delay beyond that on fast links, as a share of the run
 */
function progressOf(clusters: readonly LinkedCluster[], delay: number): number {
  const fastest = Math.max(...clusters.map(({ speed }) => speed))
  const moment = (order: number) => sum(clusters.map(({ speed }) => (speed / fastest) ** order))
  const machines = moment(2) ** 2 / moment(3)
  return fastest * machines ** model.power * Math.exp(-model.harm * (1 - 1 / machines) * delay)
}
