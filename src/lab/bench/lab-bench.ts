// `skein bench lab`: measures the cost of simulating a swarm, with real gradients and without.

import { type RunRecord, recordsOf } from '../../protocol/records.js'
import { parseSwarmFile } from '../../protocol/swarmfile/parse.js'
import { runSchema } from '../../protocol/swarmfile/run-schema.js'
import { openTrainer } from '../../training/engine/threads/thread-trainer.js'
import { runTrial, type TrialOptions } from '../experiments/trial.js'
import { messageBytes } from '../experiments/virtual/message-bytes.js'
import { SimulatedSwarm } from '../simulator/swarm.js'
import type { LabRow } from './lab-row.js'
import { type BenchResult, packageVersion, thisMachine } from './result.js'

/** A run of the heterogeneity experiment, of the usual length for experiments. */
const trial = `
name: bench
run:
  model: { preset: nano, width: 64, context: 64 }
  recipe: off
  localSteps: 50
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { steps: 3000 }
clusters: [{ name: lab }]
devices: { count: 4, secondsPerStep: [0.58, 0.75, 1.51, 3.33] }
`
/** A virtual time that no run here reaches. */
const latestMs = 1e12

/** @param say called with a description before each measurement */
export async function benchLab(say: (what: string) => void): Promise<BenchResult<LabRow>> {
  say('four peers with real gradients')
  const first = await benchGradients('first run')
  say('the same again, now that the program is compiled')
  const next = await benchGradients('next run', process.cpuUsage())
  say('200 peers with a toy model')
  const toy = benchToy()
  const machine = thisMachine({ onnxruntime: packageVersion('onnxruntime-node'), torch: null })
  return { bench: 'lab', machine, rows: [first, next, toy] }
}

/** @param started processor time at the start of the run; by default that of the process */
async function benchGradients(what: LabRow['what'], started?: NodeJS.CpuUsage): Promise<LabRow> {
  const records: RunRecord[] = []
  const written: string[] = []
  const record = (one: RunRecord): void => {
    records.push(one)
    written.push(JSON.stringify(one))
  }
  const timed = new TimedTrainer(started)
  const { signal } = new AbortController()
  const file = parseSwarmFile(trial, 'the trial of the bench', [])
  await runTrial(file, { engine: 'onnx-cpu', threads: 1, open: timed.open, record, signal })
  const { startSeconds, gradientSeconds } = timed
  const [{ parameters }] = recordsOf(records, 'run-started')
  const [{ versions, steps }] = recordsOf(records, 'run-finished')
  return {
    what,
    peers: file.peers.length,
    parameters,
    versions,
    steps,
    startSeconds,
    gradientSeconds,
    simulatorSeconds: secondsSince(started) - startSeconds - gradientSeconds,
    eventsPerSecond: null,
  }
}

function benchToy(): LabRow {
  const peers = 200
  const run = runSchema.parse({
    localSteps: 50,
    data: { shards: peers },
    inner: { learningRate: 0.05, minLearningRate: 0.01, warmupSteps: 4 },
    startPeers: peers,
    validation: { everyVersions: 50 },
    stop: { versions: 1_000 },
  })
  const devices = Array.from({ length: peers }, (_, at) => ({
    name: `peer-${at}`,
    cluster: 'lab',
    secondsPerStep: 1 + (at % 7) / 5,
  }))
  const swarm = new SimulatedSwarm({ run, devices, sizeOf: messageBytes, report: () => {} })
  const started = process.cpuUsage()
  swarm.startAll().run(latestMs)
  const simulatorSeconds = secondsSince(started)
  return {
    what: 'toy',
    peers,
    parameters: swarm.task.dimensions,
    versions: swarm.invariants.ledger.version,
    steps: swarm.invariants.ledger.steps,
    startSeconds: 0,
    gradientSeconds: 0,
    simulatorSeconds,
    eventsPerSecond: swarm.events / simulatorSeconds,
  }
}

/** Seconds of processor time in all threads. Other programs on the machine do not affect it. */
function secondsSince(started?: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(started)
  return (user + system) / 1e6
}

/** Counts the processor time of the engine's work, during which the simulation waits. */
class TimedTrainer {
  /** Processor time before the first call. */
  startSeconds = 0
  gradientSeconds = 0

  constructor(private readonly started: NodeJS.CpuUsage | undefined) {}

  readonly open: TrialOptions['open'] = async (...asked) => {
    const trainer = await openTrainer(...asked)
    return {
      info: trainer.info,
      initial: () => trainer.initial(),
      // Not counted: real peers each have their own engine and do not need to switch states.
      restore: (inner) => trainer.restore(inner),
      train: (round, onStep) => this.#timed(() => trainer.train(round, onStep)),
      evaluate: (theta, batches) => this.#timed(() => trainer.evaluate(theta, batches)),
      close: () => trainer.close(),
    }
  }

  async #timed<Result>(work: () => Promise<Result>): Promise<Result> {
    const started = process.cpuUsage()
    if (this.startSeconds === 0) this.startSeconds = secondsSince(this.started)
    const result = await work()
    this.gradientSeconds += secondsSince(started)
    return result
  }
}
