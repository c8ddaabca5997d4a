// The devices of a swarm file: how fast each peer is, and the list of peers if only `devices.count` is set.

import { normal, stream } from '../../base/random.js'
import { isObject } from '../../base/records.js'
import { fixedShareOfStep, sizesOf, stepCost } from '../inner/muon-work.js'
import type { PaceChange, TrainerSetup } from '../ports/trainer.js'
import { devicesSchema, type PeerConfig, type SwarmFile } from './schema.js'

/** Seconds per local step with AdamW of a peer, with the run's batch size and its own `slowdown`. */
export function secondsPerStep({ devices, peers, run }: SwarmFile, { name, slowdown }: PeerConfig): number {
  const at = peers.findIndex((peer) => peer.name === name)
  const { secondsPerStep: configured = [1], batch = run.inner.batch, tokensPerSecond, gpus = 1 } = devices
  if (tokensPerSecond !== undefined)
    return (
      (slowdown * run.inner.batch * sizesOf(run.model).context) / (gpus * tokensPerSecond * stepCost(run))
    )
  const fixed = fixedShareOfStep({ ...run, inner: { ...run.inner, batch, method: 'adamw' } })
  const factor = (slowdown / gpus) * (1 + (1 - fixed) * (run.inner.batch / batch - 1))
  if (Array.isArray(configured)) return configured[at % configured.length] * factor
  return configured.median * Math.exp(configured.spread * normal(run.seed, stream.devices, at)) * factor
}

/** When a peer becomes slower or faster than at first, and by what factor, in chronological order. */
export function paceChanges({ devices, peers }: SwarmFile, { name }: PeerConfig): readonly PaceChange[] {
  const at = peers.findIndex((peer) => peer.name === name)
  return devices.changes
    .filter(({ peer }) => peer === at)
    .map(({ atMinutes, factor }) => ({ atMs: atMinutes * 60_000, factor }))
    .sort((a, b) => a.atMs - b.atMs)
}

/**
 * How a real peer emulates its device. If the file gives the duration of a step, the peer stretches its
 * steps to that. Otherwise its slowdown is relative to this machine, scaled so that a device at its fastest
 * runs at the machine's full speed.
 *
 * @param ageMs age of the run, whose devices may have changed since it began
 */
export function emulated(
  file: SwarmFile,
  peer: PeerConfig,
  ageMs = 0,
): Pick<TrainerSetup, 'slowdown' | 'stepMs' | 'paceChanges'> {
  const { changes, secondsPerStep: configured } = file.devices
  const slowdown = peer.slowdown / Math.min(1, ...changes.map(({ factor }) => factor))
  const cost = stepCost(file.run)
  const stepMs = configured === undefined ? {} : { stepMs: 1000 * cost * secondsPerStep(file, peer) }
  const fromNow = paceChanges(file, peer).map(({ atMs, factor }) => ({ atMs: atMs - ageMs, factor }))
  return { slowdown, ...stepMs, paceChanges: fromNow }
}

/**
 * The file as written, with the peers that `devices.count` asks for. Values of the wrong type are left for
 * the schema to report.
 */
export function withCountedPeers(file: unknown): unknown {
  if (!isObject(file) || file.peers !== undefined || !isObject(file.devices)) return file
  const { data: count } = devicesSchema.shape.count.safeParse(file.devices.count)
  const clusters = Array.isArray(file.clusters) ? file.clusters.flatMap(nameOf) : []
  if (count === undefined || clusters.length === 0) return file
  const peers = Array.from({ length: count }, (_, at) => {
    const cluster = clusters[at % clusters.length]
    return { name: `${cluster}-${Math.floor(at / clusters.length) + 1}`, cluster }
  })
  return { ...file, peers }
}

const nameOf = (entry: unknown): string[] =>
  isObject(entry) && typeof entry.name === 'string' ? [entry.name] : []
