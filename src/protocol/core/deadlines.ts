// How long to wait in each situation, derived from measurements if possible, with the reason for each value.
import { median, spread } from '../../base/statistics.js'

/** Members answer every heartbeat. The network notices a closed connection long before a heartbeat is missed. */
export const heartbeatMs = 500
/** In a crowd, a plain worker gets every fourth. It elects nobody, and is still heard well within `doubtMs`. */
export const beatsPerCrowdBeat = 4
/** Missed heartbeats before a voter may run for leader. With fewer, a busy machine would count as dead. */
const electionBeats = 5
/** If a leader's heartbeats have been irregular, the election timeout grows with them, up to this factor. */
const maxElectionFactor = 4
/** How long a leader may rely on the latest answers from a majority: shorter than any election timeout. */
export const leaseMs = 4 * heartbeatMs
/**
 * A voter runs for leader soon after the connection to the leader closes, or if there is none. The random
 * spread avoids ties.
 */
export const soonMs = 50
export const soonSpreadMs = 250
/** When a user stops a peer, it waits this long for others to take over its duties. */
export const leavingMs = 1_000
/** A replica that answered every heartbeat for this long, ten in a row, may become a voter. */
export const steadyMs = 10 * heartbeatMs
/**
 * If the leader's own heartbeat was late by more than this, its process was stalled, and it cannot blame
 * others for silence.
 */
export const lateBeatMs = 4 * heartbeatMs
/** A member not heard from for this long may be gone. It gets no new work until it answers again. */
export const doubtMs = 6 * heartbeatMs
/** Twenty unanswered heartbeats. With fewer, a busy machine or a saturated link would be taken for a lost one. */
export const silenceMs = 20 * heartbeatMs
/** A worker without a leader for this long trains on its own. An election or the leader's restart takes less. */
export const apartMs = 2 * silenceMs
/**
 * Usual time for `startPeers` workers to join. Starting a process and discovering peers take
 * seconds.
 */
export const gatherMs = 30_000
/** Longest wait for those of them that are connected but not ready, as a large model takes minutes to load. */
export const maxGatherMs = 10 * 60_000
/** How long a finished run waits for the final validation and the members' totals. */
export const finalStatsMs = 20_000
/** Slowest link over which it is worth waiting for a whole model, in bytes per second: 1 Mbit/s. */
const slowestLine = 125_000
/** Deadline of a worker whose speed was never measured. Its first round provides the measurement. */
const unmeasuredMs = 10 * 60_000
/** Spreads above the median that a round may take. In a normal distribution hardly one in twenty takes longer. */
const patience = 3
/** Even a steady worker may take twice its usual time, as other work on its machine costs about that much. */
const minFactor = 2
/** A worker measured only once, or only in its calibration, may take three times as long: its spread is unknown. */
const unsureFactor = 3
/** Added to every deadline, to allow for one repeated offer and an election. */
const allowanceMs = 5_000
/** Added for a trainer that may validate, save or be started again in any round. */
export const externalPauseMs = 5 * 60_000
/** Most times that a deadline is doubled. 64 times the expected duration is enough for any device. */
const maxDoublings = 6
/** Longest pause for a worker whose rounds keep failing, so that a repaired machine is back within a minute. */
const maxRestMs = 60_000
/** First wait for a verdict. Commit and outer step take a fraction of it. */
const firstReofferMs = 3_000
/** Longest wait before another offer, so that a returning leader has the contribution within half a minute. */
const maxReofferMs = 30_000

/**
 * The shortest time that a voter waits for a sign of life from the leader before it runs for leader. The
 * longest is twice that.
 *
 * @param gaps ms between the leader's latest signs of life
 */
export function electionMs(gaps: readonly number[]): number {
  const usual = Math.max(heartbeatMs, median(gaps) + spread(gaps))
  return electionBeats * Math.min(usual, maxElectionFactor * heartbeatMs)
}

export interface RoundExpectation {
  readonly steps: number
  /** Steps per second in the worker's latest rounds or in its calibration; empty if never measured. */
  readonly speeds: readonly number[]
  /** ms of recent rounds spent on anything but training. */
  readonly overheads: readonly number[]
  /** ms allowed for transferring parameters and contribution until this worker has completed a round. */
  readonly transferMs?: number
  /** Consecutive failed assignments of this worker. Each one doubles the next deadline. */
  readonly failures: number
}

/** How long a worker may take for a round, in ms, based on the median and spread of recent rounds. */
export function deadlineMs({ steps, speeds, overheads, transferMs = 0, failures }: RoundExpectation): number {
  const grace = 2 ** Math.min(failures, maxDoublings)
  if (speeds.length === 0) return unmeasuredMs * grace
  const rounds = speeds.map((speed) => (steps / speed) * 1000)
  const expectedMs = median(rounds) + median(overheads)
  const factor = speeds.length === 1 ? unsureFactor : minFactor
  const slackMs = patience * (spread(rounds) + spread(overheads)) + Math.max(allowanceMs, transferMs)
  return Math.ceil((factor * expectedMs + slackMs) * grace)
}

/** One failed round may be an accident. From the second in a row on, a worker pauses, twice as long each time. */
export function restMs(failures: number): number {
  return failures < 2 ? 0 : Math.min(maxRestMs, 1_000 * 2 ** (failures - 2))
}

/**
 * Longest time that transferring all parameters of a model may take, over the slowest link that is still
 * useful for training.
 */
export const slowestTransferMs = (parameters: number): number =>
  (1_000 * Float32Array.BYTES_PER_ELEMENT * parameters) / slowestLine

/** Speed of a slow home connection in bytes per second (10 Mbit/s), assumed for a worker's first round. */
const homeLine = 1_250_000

/** Time to send the parameters to a worker and get its contribution back, assumed until it is measured. */
export const firstTransferMs = (parameters: number): number =>
  (2 * 1_000 * Float32Array.BYTES_PER_ELEMENT * parameters) / homeLine

/** How long a worker waits for a verdict before it offers its contribution again. The wait doubles each time. */
export function reofferMs(offers: number): number {
  return Math.min(maxReofferMs, firstReofferMs * 2 ** offers)
}

/** A worker that failed this often in a row will keep failing. If all workers did, the run cannot go on. */
export const failuresInARow = 3
