// Made-up records of short runs, in the form that a lab reads.
import { assignmentId, peerId, runId } from '../../../src/base/ids.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { at } from '../../views/records.js'

export interface MadeRun {
  /** Validation losses of versions 0, 1, 2, ...; null is how JSON represents a value that is not a number. */
  readonly losses: readonly (number | null)[]
  /** Time between versions. */
  readonly secondsPerVersion?: number
  /** Steps assigned and applied for each version. */
  readonly steps?: number
  /** False if the run failed. */
  readonly ok?: boolean
}

const tokensPerStep = 100
/** Peers take some time to find each other, which does not count as part of the run. */
const startsAt = 5

export function madeRun({ losses, secondsPerVersion = 10, steps = 20, ok = true }: MadeRun): EventRecord[] {
  const versions = losses.length - 1
  return [
    at(0, 'anser', {
      type: 'run-started',
      run: runId('a'.repeat(64)),
      name: 'made',
      config: {},
      parameters: 1000,
      cluster: 'north',
      vocabulary: 100,
      tokensPerStep,
      program: '0.0.0',
      resumed: false,
    }),
    at(1, 'anser', {
      type: 'leader',
      term: 1,
      leader: 'anser',
      id: peerId('id-anser'),
      reason: 'founded the run',
    }),
    ...losses.flatMap((loss, version) => {
      const second = startsAt + version * secondsPerVersion
      const made = version === 0 ? [] : [contributed(second, version), applied(second, version, steps)]
      // A validation takes a while, and its version exists before it.
      const value = { version, loss: loss as number, perplexity: Math.exp(loss ?? 0) }
      return [
        ...made,
        at(second + 2, 'anser', { type: 'validated', ...value }),
        assigned(second, version, steps),
      ]
    }),
    ended('anser', 1, 9000, 9000),
    ended('branta', 2, 300, 700),
    ended('cygnus', 3, 200, 800),
    at(startsAt + versions * secondsPerVersion + 3, 'anser', {
      type: 'run-finished',
      reason: 'done',
      ok,
      versions,
      steps: versions * steps,
      tokens: versions * steps * tokensPerStep,
      lossBefore: losses[0],
      loss: losses[versions],
      perplexity: null,
      seconds: 0,
      meanStaleness: 0,
      maxStaleness: 0,
      utilisation: {},
      bytes: {},
      sentBy: {},
      interClusterBytes: 450,
    }),
  ]
}

const contributed = (second: number, version: number): EventRecord =>
  at(second, 'branta', {
    type: 'contributed',
    assignment: assignmentId(version),
    bytes: 4000,
    codec: 'fp32',
    norm: 1,
    loss: 4,
  })

const applied = (second: number, version: number, steps: number): EventRecord =>
  at(second, 'anser', {
    type: 'applied',
    version,
    term: 1,
    index: version,
    worker: 'branta',
    assignment: assignmentId(version),
    staleness: version % 3,
    steps,
    loss: 4,
    speed: 1,
  })

const assigned = (second: number, version: number, steps: number): EventRecord =>
  at(second, 'anser', {
    type: 'assigned',
    assignment: assignmentId(version + 1),
    worker: 'branta',
    version,
    steps,
    shard: 0,
    position: 0,
    speed: 1,
    maxSpeed: 1,
    learningRate: 0.001,
    window: version,
  })

const ended = (peer: string, utilisation: number, sent: number, received: number): EventRecord =>
  at(100, peer, {
    type: 'peer-finished',
    steps: 0,
    utilisation,
    emulated: 0,
    eventLoopP99Ms: 0,
    bytesSent: { control: 1, bulk: sent - 1 },
    bytesReceived: { gossip: 2, bulk: received - 2 },
    interClusterBytes: 0,
  })
