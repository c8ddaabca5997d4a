// The schedule of a run: which worker trains what, when, and from which parameters. It can be determined
// without computing gradients. If several runs have the same schedule despite different devices and links, only
// one has to be trained; the others reuse its results.
import { isDeepStrictEqual } from 'node:util'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { hash32 } from '../../base/random.js'
import { maxSteps } from '../../protocol/inner/round-plan.js'
import type { EngineInfo, InnerState, Round } from '../../protocol/ports/trainer.js'
import { type RunRecord, recordsOf } from '../../protocol/records.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { digestVector } from '../../protocol/vectors/digest.js'
import type { SimulatedTask, TrainedRound } from '../simulator/task.js'
import { withoutRoundSettings } from './equivalent-runs.js'
import { noise } from './virtual/noise.js'

/** A placeholder loss that takes up as many bytes in a message as a real one. */
const anyLoss = 1.1

/**
 * Produces fake gradients that are unique to everything that real ones depend on: parameters, data, steps,
 * and the worker's earlier rounds.
 */
export class FingerprintTask implements SimulatedTask {
  constructor(readonly dimensions: number) {}

  /** Not zeros, which would make a snapshot quicker to download than the real run's. */
  initial(): Float32Array {
    return noise(0, this.dimensions)
  }

  train(theta: Float32Array, round: Omit<Round, 'theta'>, before: InnerState | null): TrainedRound {
    const { shard, position, plan } = round
    const steps = maxSteps(round)
    const planned = plan === undefined ? [] : new TextEncoder().encode(canonicalJson(plan))
    const start = Number.parseInt(digestVector(theta, sha256).slice(0, 12), 16)
    const fingerprint = hash32(start, shard, Math.floor(position), steps, before?.updates ?? 0, ...planned)
    return {
      gradient: noise(fingerprint, this.dimensions),
      loss: anyLoss,
      losses: Array.from({ length: steps }, () => anyLoss),
      inner: { m: none, v: none, updates: fingerprint },
    }
  }

  evaluate() {
    return { loss: anyLoss }
  }
}

const none = new Float32Array(0)

/**
 * Identifies the schedule of a run. Runs with the same schedule learn exactly the same.
 *
 * @param inputs what gradients depend on besides rounds and configuration: the text, the
 * initial parameters, and the engine
 * @param records of a dry run with `FingerprintTask`
 */
export function scheduleFingerprint(run: RunConfig, inputs: object, records: readonly RunRecord[]): Hash {
  const versions = new Map(recordsOf(records, 'digest').map(({ version, digest }) => [version, digest]))
  const fingerprint = canonicalJson({
    run: withoutRoundSettings(run),
    inputs,
    versions: [...versions.values()],
  })
  return sha256(new TextEncoder().encode(fingerprint))
}

/** Completes the predicted records of a run with the results of another run that has the same schedule. */
export function withResults(
  predicted: readonly RunRecord[],
  cached: readonly RunRecord[],
): readonly RunRecord[] {
  const resultsOf = resultsIn(cached)
  const known = new Map(cached.map((record) => resultsOf(record)).map(({ of, learned }) => [of, learned]))
  const missingIn = resultsIn(predicted)
  return predicted.map((record) => {
    const result = { ...record, ...known.get(missingIn(record).of) } as RunRecord
    if (record.type !== 'applied' || result.type !== 'applied' || record.parts === undefined) return result
    // The speeds of a team are those of the predicted run.
    return {
      ...result,
      parts: record.parts.map((part, at) => ({ ...part, loss: (result.parts?.[at] ?? part).loss })),
    }
  })
}

/** Whether a run went as predicted. Others must not reuse one that failed or deviated. */
export function wentAsPredicted(records: readonly RunRecord[], predicted: readonly RunRecord[]): boolean {
  const own = records.filter(({ type }) => type !== 'run-started' && type !== 'engine')
  return isDeepStrictEqual(withResults(predicted, records), own)
}

/** The engine that computed a run, according to its peers. */
export function engineOf(records: readonly RunRecord[]): EngineInfo {
  const [{ engine: name, reason, threads }] = recordsOf(records, 'engine')
  const [{ parameters }] = recordsOf(records, 'run-started')
  return { name, reason, threads, parameters }
}

/**
 * The values of each record that depend on gradients, with a key that identifies them in every
 * run of the same schedule.
 */
function resultsIn(records: readonly RunRecord[]) {
  const rounds = new Map(
    recordsOf(records, 'assigned').map(({ assignment, shard, position, version }) => [
      assignment,
      `${shard} ${position} ${version}`,
    ]),
  )
  return (record: RunRecord): { readonly of: string; readonly learned: object } => {
    const of = (...words: readonly unknown[]) => [record.type, ...words].join(' ')
    switch (record.type) {
      case 'step-loss':
        return { of: of(rounds.get(record.assignment), record.step), learned: { loss: record.loss } }
      case 'contributed': {
        const { norm, loss } = record
        return { of: of(rounds.get(record.assignment), record.fragment), learned: { norm, loss } }
      }
      case 'applied':
        return {
          of: of(record.version),
          learned: { loss: record.loss, ...(record.parts && { parts: record.parts }) },
        }
      case 'digest': {
        const { digest, stateDigest } = record
        return { of: of(record.version, stateDigest === null), learned: { digest, stateDigest } }
      }
      case 'validated': {
        const { time: _, peer: __, ...learned } = record
        return { of: of(record.version), learned }
      }
      case 'run-finished': {
        const { lossBefore, loss, perplexity } = record
        return { of: of(), learned: { lossBefore, loss, perplexity } }
      }
      default:
        return { of: of(), learned: {} }
    }
  }
}
