// The progress of a run towards its stop rule, and what it is waiting for before it begins.

import { epochCount, epochsAfter } from '../../protocol/recipe/epochs.js'
import { tokensAfter } from '../../protocol/swarmfile/schedule.js'
import type { PeerView } from './peer-view.js'
import type { SwarmState } from './swarm-state.js'

/** Progress towards a stop rule; `share` is null if the progress is not linear. */
export interface StopProgress {
  readonly done: number
  readonly target: number
  readonly unit: 'versions' | 'steps' | 'tokens' | 'passes' | 'minutes' | 'nats'
  readonly share: number | null
}

/** Progress towards the stop rule that will probably be met first. */
export function progressOf(state: SwarmState): StopProgress | null {
  const stop = state.config?.stop ?? {}
  const minutesAt = (ms: number) => Math.max(0, ms - (state.times?.beganMs ?? state.startedMs ?? 0)) / 60_000
  const minutes = minutesAt(state.nowMs ?? 0)
  const epochs = epochCount(stop, state.pass)
  const rules = [
    ...(epochs && state.pass ? [rule(epochsAfter(state.steps, state.pass), epochs, 'passes')] : []),
    ...(stop.versions === undefined ? [] : [rule(state.version, stop.versions, 'versions')]),
    ...(stop.steps === undefined ? [] : [rule(Math.floor(state.steps), stop.steps, 'steps')]),
    ...(stop.tokens === undefined ? [] : [rule(tokensAfter(state.steps, state), stop.tokens, 'tokens')]),
    ...(stop.minutes === undefined ? [] : [rule(minutes, stop.minutes, 'minutes')]),
    ...(stop.until === undefined ? [] : [rule(minutes, minutesAt(Date.parse(stop.until)), 'minutes')]),
  ]
  const first = rules.toSorted((a, b) => (b.share ?? 0) - (a.share ?? 0))[0]
  if (first !== undefined) return first
  const latest = state.validation.at(-1)
  if (stop.loss === undefined || latest === undefined) return null
  return { done: latest.loss, target: stop.loss, unit: 'nats', share: null }
}

const rule = (done: number, target: number, unit: StopProgress['unit']): StopProgress => ({
  done,
  target,
  unit,
  share: done < target ? done / target : 1,
})

/** Time left; null if unknown. */
export function remainingMs({ times, nowMs }: SwarmState): number | null {
  return times?.endMs == null || nowMs === null ? null : Math.max(0, times.endMs - nowMs)
}

/** A peer that is preparing its text. */
export type PreparingPeer = PeerView & { readonly preparing: NonNullable<PeerView['preparing']> }

/** The slowest of the peers that a run is waiting for before it begins. */
export function longestPreparing({ hasBegun, peers }: SwarmState): PreparingPeer | null {
  if (hasBegun) return null
  const preparing = peers.filter(
    (peer): peer is PreparingPeer => peer.preparing !== null && peer.news === null,
  )
  return preparing.sort((a, b) => b.preparing.leftMs - a.preparing.leftMs)[0] ?? null
}
