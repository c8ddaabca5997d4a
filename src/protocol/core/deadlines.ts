// The protocol's timeouts, and the reason for each value. Where possible, they are derived from measurements.
import { median, spread } from '../../base/statistics.js'

/** The interval between the leader's heartbeats. Members answer each heartbeat with a pulse. */
export const heartbeatMs = 500
/** In a crowd, a plain worker gets only one in this many heartbeats. It still answers well within `unresponsiveMs`. */
export const beatsPerCrowdBeat = 4
/** The election timeout in heartbeats. If it were shorter, a busy leader would be taken for dead. */
const electionHeartbeats = 5
/** If a leader's heartbeats have been irregular, the election timeout grows with them, up to this factor. */
const maxElectionFactor = 4
/** How long a leader may rely on the latest answers from a majority. It must be shorter than any election timeout. */
export const leaseMs = 4 * heartbeatMs
/**
 * The delay before a voter starts an election if it has no leader, or has lost the connection to it. The random spread
 * avoids split votes.
 */
export const fastElectionMs = 50
export const fastElectionSpreadMs = 250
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
export const unresponsiveMs = 6 * heartbeatMs
/** A peer that is silent for this long counts as lost. A busy machine or a saturated link causes shorter gaps. */
export const silenceMs = 20 * heartbeatMs
/** A worker without a leader for this long trains on its own. An election or the leader's restart takes less. */
export const apartMs = 2 * silenceMs
/** How long the leader waits for `startPeers` workers. Starting a process and discovering peers take seconds. */
export const gatherMs = 30_000
/** The longest wait for initial workers that are connected but not ready, as a large model takes minutes to load. */
export const maxGatherMs = 10 * 60_000
/** How long a finished run waits for the final validation and the members' totals. */
export const finalStatsMs = 20_000
/** Slowest link over which it is worth waiting for a whole model, in bytes per second: 1 Mbit/s. */
const slowestLinkBytesPerSecond = 125_000
/** Deadline of a worker whose speed was never measured. Its first round provides the measurement. */
const unmeasuredDeadlineMs = 10 * 60_000
/** A deadline adds this many times the spread of a worker's round times, which few rounds exceed. */
const spreadsAllowed = 3
/** Even a steady worker may take twice its usual time, as other work on its machine costs about that much. */
const minFactor = 2
/** A worker measured only once, or only in its calibration, may take three times as long: its spread is unknown. */
const singleSampleFactor = 3
/** Added to every deadline, to allow for one repeated offer and an election. */
const allowanceMs = 5_000
/** Added to the deadline of an external trainer, which may validate, save or restart in any round. */
export const externalPauseMs = 5 * 60_000
/** A worker does not keep in step with others if that would make its rounds over this many times as long. */
export const maxStretch = 4
/** The maximum number of times that a deadline is doubled. A factor of 64 is enough for any device. */
const maxDoublings = 6
/** Longest pause for a worker whose rounds keep failing, so that a repaired machine is back within a minute. */
const maxBackoffMs = 60_000
/** The initial wait for a verdict. Committing and applying a contribution usually take a fraction of this time. */
const firstReofferMs = 3_000
/** Longest wait before another offer, so that a returning leader has the contribution within half a minute. */
const maxReofferMs = 30_000

/**
 * The minimum election timeout. The actual timeout is random, and up to twice as long.
 *
 * @param gaps how long the leader had been silent before each of its latest heartbeats, in ms
 */
export function electionTimeoutMs(gaps: readonly number[]): number {
  const usual = Math.max(heartbeatMs, median(gaps) + spread(gaps))
  return electionHeartbeats * Math.min(usual, maxElectionFactor * heartbeatMs)
}

export interface RoundExpectation {
  readonly steps: number
  /** Steps per second in the worker's latest rounds or in its calibration; empty if never measured. */
  readonly speeds: readonly number[]
  /** The time that recent rounds spent on anything but training, in ms. */
  readonly overheads: readonly number[]
  /** The time allowed for transferring the parameters and the contribution, until the worker has completed a round. */
  readonly transferMs?: number
  /** How many usual steps the costliest one may take, if rows differ much in length. */
  readonly longestStep?: number
  /** Consecutive failed assignments of this worker. Each one doubles the next deadline. */
  readonly failures: number
}

/** The factor by which consecutive failures extend a worker's deadline, as its machine may have become slower. */
export const deadlineFactor = (failures: number): number => 2 ** Math.min(failures, maxDoublings)

/** How long a worker may take for a round, in ms, based on the median and spread of recent rounds. */
export function deadlineMs(expected: RoundExpectation): number {
  const { steps, speeds, overheads, transferMs = 0, longestStep = 0, failures } = expected
  const backoff = deadlineFactor(failures)
  if (speeds.length === 0) return unmeasuredDeadlineMs * backoff
  const rounds = speeds.map((speed) => (steps / speed) * 1000)
  const expectedMs = median(rounds) + median(overheads)
  const factor = speeds.length === 1 ? singleSampleFactor : minFactor
  const slackMs = spreadsAllowed * (spread(rounds) + spread(overheads)) + Math.max(allowanceMs, transferMs)
  return Math.ceil((factor * expectedMs + slackMs + (1000 * longestStep) / median(speeds)) * backoff)
}

/**
 * The exponential backoff of a worker whose rounds fail. It starts at the second failure, as one may be an accident.
 */
export function failureBackoffMs(failures: number): number {
  return failures < 2 ? 0 : Math.min(maxBackoffMs, 1_000 * 2 ** (failures - 2))
}

/**
 * Longest time that transferring all parameters of a model may take, over the slowest link that is still
 * useful for training.
 */
export const slowestTransferMs = (parameters: number): number =>
  (1_000 * Float32Array.BYTES_PER_ELEMENT * parameters) / slowestLinkBytesPerSecond

/** The speed of a slow residential link in bytes per second (10 Mbit/s), assumed for a worker's first round. */
const assumedBytesPerSecond = 1_250_000

/** Time to send the parameters to a worker and get its contribution back, assumed until it is measured. */
export const firstTransferMs = (parameters: number): number =>
  (2 * 1_000 * Float32Array.BYTES_PER_ELEMENT * parameters) / assumedBytesPerSecond

/** How long a worker waits for a verdict before it offers its contribution again. The wait doubles each time. */
export function reofferMs(offers: number): number {
  return Math.min(maxReofferMs, firstReofferMs * 2 ** offers)
}

/** A worker that fails this often in a row is expected to keep failing. If all workers do, the run cannot continue. */
export const maxConsecutiveFailures = 3
