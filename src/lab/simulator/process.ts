// Runs the production runtime in a simulated process, with a virtual clock, network and disk.

import { copyOf, isHandle } from '../../base/vectors.js'
import { ApartWork } from '../../peer/runtime/apart/apart-work.js'
import type { BestStore } from '../../peer/runtime/best-version.js'
import type { EncodeRequest } from '../../peer/runtime/coding.js'
import type { Dispatch } from '../../peer/runtime/driver.js'
import { Rounds } from '../../peer/runtime/rounds.js'
import { StepExchanges } from '../../peer/runtime/step-exchange.js'
import { SwarmPeer } from '../../peer/runtime/swarm-peer.js'
import type { Effect, EffectOf, NewEvent, PeerEvent } from '../../protocol/core/events.js'
import type { Report } from '../../protocol/core/reports.js'
import type { PeerSetup, PeerState } from '../../protocol/core/state.js'
import { hasSlowHost } from '../../protocol/outer/round-costs.js'
import type { Snapshot } from '../../protocol/outer/snapshot.js'
import { checkFeasible } from './invariants/feasible.js'
import { type MeshParts, VirtualMesh } from './mesh.js'
import { savedTheta, VirtualStates } from './outer-states.js'
import type { OuterSteps } from './outer-steps.js'
import { stepsMs } from './pace.js'
import type { Memory, SimulatedPeer } from './peer.js'
import { inMemory } from './task.js'
import { type TrainerParts, VirtualTrainer } from './trainer.js'

export interface ProcessParts extends MeshParts, TrainerParts {
  readonly outerSteps: OuterSteps
  /** Called with every event and the resulting effects, before any effect is executed. */
  readonly decided: (
    peer: SimulatedPeer,
    event: PeerEvent,
    effects: readonly Effect[],
    after: PeerState,
  ) => void
  /** Called after every event. */
  readonly stepped: (peer: SimulatedPeer, before: PeerState, after: PeerState) => void
  readonly report: (peer: SimulatedPeer, report: Report) => void
  /** Writes a checkpoint. */
  readonly checkpoint: (peer: SimulatedPeer, checkpoint: EffectOf<'checkpoint'>) => void
}

/** Duration of a validation of the toy, which is short compared to a round. */
const validationMs = 5

/** Resolves once work of this duration is done. */
type Busy = (ms: number) => Promise<void>

/** @param snapshots the initial snapshots of the process */
export function openProcess(
  parts: ProcessParts,
  peer: SimulatedPeer,
  setup: PeerSetup,
  snapshots: Memory['snapshots'],
): Memory {
  const { clock, processes, invariants, outerSteps } = parts
  const { disk, device } = peer
  const mesh = new VirtualMesh(peer, parts)
  const trainer = new VirtualTrainer(peer, { ...parts, task: taskOf(parts, peer) })
  const { overheads, gpu } = device
  const work: Busy = (ms) => {
    if (overheads !== undefined && gpu === undefined) trainer.interrupt(ms)
    return processes.passed(peer, ms)
  }
  const onGpu: Busy = async (ms) => processes.passed(peer, await trainer.reserve(ms))
  const world = processes.worldOf(peer)
  const fail = (error: unknown) => clock.fail(error)
  const own: SwarmPeer<Snapshot> = new SwarmPeer<Snapshot>({
    ...{ setup, world, mesh, fail, log: disk, payloads: disk, snapshots: disk },
    states: new VirtualStates(snapshots, {
      outerSteps,
      passed: work,
      fail,
      outerStepMs: overheads?.outerStepMs,
    }),
    bestStore: bestStoreOf(peer),
    initialModel: async () => parts.task.initial(),
    work: takeRounds,
    // Simulated peers always transfer content as a whole.
    deltaBase: async () => ({}),
    checkpoint: async (version, _, loss) => parts.checkpoint(peer, { type: 'checkpoint', version, loss }),
    evaluate: async (theta, batches) => {
      const found = await clock.result(
        taskOf(parts, peer).evaluate(isHandle(theta) ? await copyOf(theta) : theta, batches),
      )
      // A forward pass takes a third of a step.
      const ms = batches === undefined ? device.validationMs : stepsMs(device, clock.now, batches) / 3
      await (gpu === undefined ? work : onGpu)(ms ?? validationMs)
      return found
    },
    conclude: () => {
      peer.account.finish()
      return peer.account.finalStats(peer.meter.until(clock.now))
    },
    corpus: {
      serve: async ({ kind }) => {
        throw new Error(`simulated peers have no ${kind}`)
      },
    },
    // Revoked peers remain connected in a simulation.
    shutOut: () => {},
    report: (report) => parts.report(peer, report),
    dispatch: (event) => {
      // Events from a process that has died are ignored.
      if (peer.memory?.driver !== own.driver) return
      if (event.type === 'message' && event.from === peer.id) invariants.sent(peer, event.message)
      processes.tell(peer, event)
    },
    beforeEffect: () => {},
    observer: {
      decided: (event, effects, state) => {
        for (const effect of effects) checkFeasible(peer, state.setup, effect)
        for (const effect of effects) invariants.work.checkPrivacy(effect)
        parts.decided(peer, event, effects, state)
        for (const effect of effects)
          if (effect.type === 'forget-contribution' && effect.outcome !== null)
            invariants.work.forgotten(effect.assignment, effect.outcome)
      },
      stepped: (before, after) => parts.stepped(peer, before, after),
    },
    isFatal: () => false,
  })
  const { driver, contributions, serve } = own
  driver.ended.then(({ outcome }) => {
    peer.outcome = outcome
    trainer.close()
  }, fail)
  const tell = (event: NewEvent) => processes.tell(peer, event)
  return {
    ...{ driver, mesh, contributions, serve, snapshots },
    begin: (speed) => {
      const holding = [...disk.contributions.values()].map(({ manifest }) => manifest)
      tell({ type: 'started', speed, holding, apart: disk.apart })
    },
    hear: (from, message) => tell({ type: 'message', from, message }),
    connected: (other) => tell({ type: 'connected', peer: other }),
    disconnected: (other) => tell({ type: 'disconnected', peer: other }),
    close: () => {
      driver.close()
      trainer.close()
    },
  }

  function takeRounds(dispatch: Dispatch) {
    const { account } = peer
    // The trainer adds its time itself, since it does not take its steps one by one.
    const time = { begin: () => account.begin(), stepped: () => {}, roundDone: () => {} }
    const { workerRecords: records, apartRecords, workerRecord: kept } = disk
    const encode = (uncoded: EncodeRequest) => trainer.code(uncoded, world)
    const code: typeof encode =
      overheads === undefined
        ? encode
        : (uncoded) => work(overheads.contributingMs).then(() => encode(uncoded))
    const shared = { trainer, encode: code, time, world, dispatch, fail }
    const rounds = new Rounds({
      ...shared,
      records: { ...records, needsInner: !hasSlowHost(setup) },
      run: setup.run,
      exchanges: new StepExchanges({
        mesh,
        world,
        clip: setup.run.inner.clip,
        hasRoom: () => !peer.device.lacksMemory,
      }),
      hasSlowHost: hasSlowHost(setup),
    })
    if (kept !== null) {
      trainer.restore(kept.inner)
      rounds.restore(kept)
    }
    return { rounds, apart: new ApartWork({ ...shared, setup, rounds, mesh, records: apartRecords }) }
  }
}

const taskOf = ({ task }: ProcessParts, { device }: SimulatedPeer) => device.siteData?.task ?? task

const bestStoreOf = ({ disk }: SimulatedPeer): BestStore => ({
  keepBest: async ({ best: { version } }, held) => {
    const theta = await held()
    if (theta !== undefined) disk.best = { version, theta: inMemory(theta) }
    return disk.best?.version === version
  },
  open: async (version) => (disk.best?.version === version ? savedTheta(disk.best.theta) : null),
})
