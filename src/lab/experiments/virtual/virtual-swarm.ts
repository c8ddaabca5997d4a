// Simulates the swarm of a swarm file in virtual time: its devices, its links and the records of its peers.

import type { RunId, Version } from '../../../base/ids.js'
import { programVersion } from '../../../base/node/program-version.js'
import { hash32 } from '../../../base/random.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import type { RunFigures } from '../../../peer/setup.js'
import type { EventRecord } from '../../../protocol/core/reports.js'
import { stepCost } from '../../../protocol/inner/muon-work.js'
import { isLarge } from '../../../protocol/outer/memory.js'
import { averagingMs, usualCosts } from '../../../protocol/outer/round-costs.js'
import type { EngineInfo } from '../../../protocol/ports/trainer.js'
import { fitToWorkers } from '../../../protocol/recipe/fitting.js'
import { paceChanges, secondsPerStep } from '../../../protocol/swarmfile/devices.js'
import { type Genesis, textLengthOf } from '../../../protocol/swarmfile/genesis.js'
import { LinkQueues } from '../../../protocol/swarmfile/link-queues.js'
import { isPrivate } from '../../../protocol/swarmfile/private.js'
import type { SwarmFile } from '../../../protocol/swarmfile/schema.js'
import type { VirtualClock } from '../../simulator/clock.js'
import { hostCosts } from '../../simulator/host-costs.js'
import { quietNetwork } from '../../simulator/network.js'
import type { SimulationOptions } from '../../simulator/options.js'
import type { Device } from '../../simulator/peer.js'
import { SimulatedSwarm } from '../../simulator/swarm.js'
import type { SimulatedTask, SwarmFigures } from '../../simulator/task.js'
import { maximum } from '../statistics.js'
import { messageBytes } from './message-bytes.js'
import { recordOf, timeAt } from './virtual-records.js'

/** What a simulation needs besides the file. */
export interface VirtualSwarm {
  readonly figures: SwarmFigures & Pick<RunFigures, 'model' | 'heldOutBatches'>
  readonly task: SimulatedTask
  /** In a federated run, one for each peer of the file. */
  readonly siteData?: readonly Device['siteData'][]
  readonly record: (record: EventRecord) => void
  readonly clock: VirtualClock
  /** Number of real bytes that each simulated byte of bulk data represents; 1 by default. */
  readonly scale?: number
  /**
   * Writes a checkpoint and returns its path. Virtual time stands still meanwhile.
   * By default none are written.
   */
  readonly write?: (version: Version, theta: Float32Array, loss: number | null) => Promise<string>
}

/** What the records of a run need besides the file. */
export interface VirtualRun {
  readonly id: RunId
  readonly genesis: Genesis
  readonly figures: RunFigures
  readonly tokenizer: Tokenizer | null
  /** The engine that the peers report. */
  readonly engine: EngineInfo
}

/** Used if the file defines no link: the same as between processes on one machine. */
const localNetwork = { ...quietNetwork, betweenMs: 1 }

/** Creates the swarm without starting its peers. */
export function virtualSwarm(file: SwarmFile, virtual: VirtualSwarm): SimulatedSwarm {
  const { run, links } = file
  const { figures, task, record, clock, scale } = virtual
  const devices = devicesOf(file, figures).map((device, at) => ({
    ...device,
    siteData: virtual.siteData?.[at],
    site: firstOfSite(file, virtual, at),
  }))
  return new SimulatedSwarm({
    // In a federated run, the key also says which simulated machines are one site.
    run: isPrivate(run) ? run : fitToWorkers(run, file),
    devices,
    seed: run.seed,
    network: localNetwork,
    lines: new LinkQueues(links, scale),
    clock,
    task,
    figures,
    sizeOf: messageBytes,
    checkpoint: checkpointing(virtual),
    report: (report) => record(recordOf(report)),
  })
}

function devicesOf(
  file: SwarmFile,
  { model, heldOutBatches = Infinity }: VirtualSwarm['figures'],
): readonly Device[] {
  // A rate of tokens includes the optimizer's time already.
  const cost = stepCost(file.run, file.devices.tokensPerSecond === undefined ? model.vocabulary : undefined)
  const { adapter, validation } = file.run
  const { size } = model.layout
  const { jitter: spread, gpus, gpu = gpus !== undefined } = file.devices
  const { overheads = gpu || adapter !== undefined || isLarge(size) } = file.devices
  // A forward pass is a third of a step, or half of one that computes no gradients for the base.
  const validationSteps = Math.min(validation.batches, heldOutBatches) / (adapter === undefined ? 3 : 2)
  return file.peers.map((peer, at) => ({
    name: peer.name,
    cluster: peer.cluster,
    secondsPerStep: cost * secondsPerStep(file, peer),
    changes: paceChanges(file, peer),
    ...(overheads && {
      overheads: { ...usualCosts(size), averagingMs: gpu ? 0 : averagingMs(size) },
      validationMs: 1000 * validationSteps * secondsPerStep(file, peer),
    }),
    ...(gpu && { gpu: hostCosts(size) }),
    ...(spread !== undefined && { jitter: { spread, seed: hash32(file.run.seed, at) } }),
  }))
}

function checkpointing({ write, record, clock }: VirtualSwarm): SimulationOptions['checkpoint'] {
  return (peer, { version, loss }) => {
    const theta = peer.held(version)?.outer.theta
    if (write === undefined || theta === undefined) return
    const own = { time: timeAt(clock.now), peer: peer.name }
    clock.when(
      write(version, theta, loss),
      (path) => record({ ...own, type: 'checkpoint', version, path }),
      ({ message }) => record({ ...own, type: 'warning', message: `No checkpoint: ${message}` }),
    )
  }
}

/** Writes the records with which every peer introduces itself. */
export function introduce(
  file: SwarmFile,
  { id, genesis, figures, engine, record }: VirtualRun & Pick<VirtualSwarm, 'record'>,
): void {
  const { name: engineName, reason, threads, parameters } = engine
  const program = programVersion()
  for (const { name: peer, cluster, secondsPerStep: seconds } of devicesOf(file, figures)) {
    const own = { time: timeAt(0), peer }
    const { name, run: config } = genesis
    record({
      ...own,
      type: 'run-started',
      run: id,
      name,
      cluster,
      config,
      ...(genesis.base?.name !== undefined && { base: genesis.base.name }),
      parameters,
      vocabulary: figures.model.vocabulary,
      ...textLengthOf(genesis),
      tokensPerStep: figures.tokensPerStep,
      pass: figures.epochPlan,
      resumed: false,
      program,
    })
    const stepsPerSecond = 1 / seconds
    record({ ...own, type: 'engine', engine: engineName, reason, threads, stepsPerSecond })
  }
}

/** Writes the final record of every peer. */
export function reportFinalAccounts(
  { peers }: SwarmFile,
  swarm: SimulatedSwarm,
  { clock, record }: Pick<VirtualSwarm, 'clock' | 'record'>,
): void {
  const all = peers.map(({ name }) => swarm.peer(name))
  // Data still queued on a link at that time is never sent.
  const overMs = maximum(all.map(({ account }) => account.endedAt ?? clock.now))
  for (const { name: peer, account, meter } of all)
    record({ time: timeAt(account.endedAt ?? clock.now), peer, ...account.report(meter.until(overMs)) })
}

/** Simulated peers have no tickets. If clusters aggregate, those of one cluster with the same dataset are one site. */
function firstOfSite({ run, peers }: SwarmFile, { siteData }: VirtualSwarm, at: number): string | undefined {
  const revision = siteData?.[at]?.text.revision
  if (revision === undefined || !run.outer.aggregate) return undefined
  return peers
    .slice(0, at)
    .find(({ cluster }, i) => cluster === peers[at].cluster && siteData?.[i]?.text.revision === revision)
    ?.name
}
