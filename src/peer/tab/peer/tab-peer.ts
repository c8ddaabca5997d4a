// A browser tab as a worker of a run. It uses the same runtime as peers in Node, with the network, memory and engine
// of a browser.

import type { PeerId } from '../../../base/ids.js'
import { sha256 } from '../../../base/node/sha256.js'
import { wholeOf } from '../../../base/vectors.js'
import type { TrainerSetup } from '../../../protocol/ports/trainer.js'
import { originsOf, runIdOf } from '../../../protocol/swarmfile/genesis.js'
import { openTrainer } from '../../../training/engine/threads/thread-trainer.js'
import type { PeerOptions } from '../../options/peer-options.js'
import { realWorld } from '../../real-world.js'
import { prepareReplay } from '../../replay/prepare-replay.js'
import type { Reporter } from '../../reporter.js'
import { encodeGradient } from '../../runtime/coding.js'
import type { Ending } from '../../runtime/driver.js'
import { reasonOf } from '../../runtime/reason.js'
import { Rounds } from '../../runtime/rounds.js'
import { SwarmPeer } from '../../runtime/swarm-peer.js'
import { UsageMeter } from '../../runtime/usage.js'
import {
  defaultCluster,
  ownAddresses,
  peerSetup,
  runFigures,
  trainerSetup,
  withoutTrainingApart,
  withReplaySetup,
} from '../../setup.js'
import { reachesLeader } from '../../status/missing-voters.js'
import { connectedReplicas, PeerRefresh } from '../../status/peer-refresh.js'
import { pulseReport } from '../../status/status.js'
import type { StorableSnapshot } from '../../store/snapshot.js'
import type { TabEvent } from '../messages.js'
import type { FoundRun } from './find-run.js'
import { LatestModel, tokenizerOf } from './latest-model.js'
import { StoredInnerState } from './stored-inner-state.js'
import { fetchedBase, keptBase } from './tab-base.js'
import { textFor } from './tab-text.js'
import { Thetas } from './thetas.js'

const pulseMs = 1_000
/** The leader is asked for its status after this many pulses. */
const askEvery = 5

const done = async (): Promise<void> => {}
const nothing = async (): Promise<null> => null

/** Downloads the text and any base, and prepares the engine. */
export async function prepareTab(found: FoundRun, name: string, reporter: Reporter) {
  const { mesh, membership } = found
  // What a tab trained without a leader would be lost with the tab.
  const genesis = withoutTrainingApart(found.genesis)
  membership?.enter(found.genesis, () => ({ leader: null, leaderAddresses: [] }))
  mesh.enter(runIdOf(found.genesis, sha256), defaultCluster(genesis))
  const [text, tokenizer] = await Promise.all([textFor(found, crossOriginIsolated), tokenizerOf(found)])
  const { tokens } = text
  const figures = runFigures(genesis, { tokens })
  const warn = (message: string) => reporter.warn(message)
  const setupWith = (base?: string) => trainerSetup(genesis, { tokens }, figures, usual, base)
  const planned = await withReplaySetup(
    setupWith('not downloaded'),
    genesis.run,
    { tokenizer, manifest: genesis.data },
    name,
  )
  const setup = setupWith(await baseUrl(found, planned, warn))
  const trainer = await openTrainer({ ...setup, replay: planned.replay }, warn)
  const parameters = figures.model.layout.size
  const speed = await trainer.calibrate()
  await prepareReplay(genesis, trainer, reporter)
  const inner = await StoredInnerState.open(mesh.self)
  const before = inner?.load(parameters) ?? null
  if (before !== null) await trainer.restore(before)
  const { name: engine, reason, threads } = trainer.info
  reporter.report({ type: 'engine', engine, reason, threads, stepsPerSecond: speed })
  return {
    found: { ...found, genesis },
    name,
    reporter,
    figures,
    text,
    tokenizer,
    setup,
    trainer,
    inner,
    speed,
  }
}

export class TabPeer {
  /** The newest version that the tab has, still available after the run. */
  readonly model: LatestModel
  readonly #account = new UsageMeter(realWorld.now)
  readonly #thetas = new Thetas()
  readonly #peer: SwarmPeer<StorableSnapshot>
  #tell: (event: TabEvent) => void = () => {}

  constructor(private readonly prepared: Awaited<ReturnType<typeof prepareTab>>) {
    const { found, figures, text, tokenizer, setup, trainer } = prepared
    this.#peer = this.#made()
    text.stream?.feed.useFor(
      setup.inner.batch * (text.tokens.packing?.context ?? figures.model.predictions),
      originsOf(found.genesis),
    )
    if (text.stream !== undefined) text.stream.blocks.replicas = () => this.#replicas()
    this.model = new LatestModel(
      found,
      // Choosing the engine again would take trial steps of training, and their memory.
      { ...setup, engine: trainer.info.name },
      tokenizer,
      () => this.#thetas.newest,
      () => this.#hasRoomToWrite,
    )
  }

  /**
   * Takes part until the run is over, or `stop` is called.
   *
   * @param tell gets the news that is in no record
   */
  async train(tell: (event: TabEvent) => void): Promise<Ending> {
    this.#tell = tell
    const { found, reporter, text, trainer, inner, speed } = this.prepared
    const { mesh, inbox, membership } = found
    const { driver } = this.#peer
    if (membership !== null) membership.checks.core = driver
    mesh.serve(this.#peer.serve)
    inbox.open(this.#peer.handlers)
    driver.dispatch({ type: 'started', speed, holding: [] })
    // Reconnects to known peers when the network or the machine comes back.
    const peerRefresh = new PeerRefresh(mesh, () => driver.state)
    const say = () => reporter.report(pulseReport(driver.state, mesh.traffic()))
    let pulses = 0
    const pulse = setInterval(() => {
      const { leader } = driver.state
      say()
      tell({ is: 'leader', isReached: reachesLeader(driver.state) })
      if (pulses++ % askEvery !== 0 || leader === null) return
      // An error is fine: the leader may be leaving, and then the next one is asked.
      mesh.status(leader).then(
        (standing) => tell({ is: 'standing', standing }),
        () => {},
      )
      const { interClusterSent: interClusterBytes } = mesh.traffic()
      mesh.status(leader, { interClusterBytes, timeSpent: this.#account.timeSpent }).catch(() => {})
    }, pulseMs)
    try {
      return await driver.ended
    } finally {
      clearInterval(pulse)
      // The last version may have arrived in the meantime.
      say()
      peerRefresh.close()
      await text.stream?.blocks.close()
      inner?.close()
      this.model.takeOver(trainer)
      await mesh.close()
    }
  }

  get #hasRoomToWrite(): boolean {
    const { total = 0, available = null } = this.prepared.trainer.info.memory ?? {}
    return available === null || total <= available
  }

  #replicas(): readonly PeerId[] {
    return connectedReplicas(this.#peer.driver.state, this.prepared.found.mesh.peers())
  }

  pause(paused: boolean): void {
    this.#peer.driver.dispatch({ type: 'pause-requested', paused })
  }

  stop(): void {
    this.#peer.driver.dispatch({ type: 'stop-requested', together: false })
  }

  #made(): SwarmPeer<StorableSnapshot> {
    const { found, name, reporter, figures, text, trainer, inner: stored } = this.prepared
    const { mesh, genesis } = found
    const self = { id: mesh.self, cluster: defaultCluster(genesis), addresses: ownAddresses(mesh) }
    const options = { ...usual, name } as PeerOptions
    const fail = (error: unknown) => reporter.warn(reasonOf(error))
    const setup = peerSetup(genesis, { stop: genesis.run.stop }, figures, options, self, null)
    return new SwarmPeer<StorableSnapshot>({
      setup,
      world: realWorld,
      mesh,
      // Nothing is stored: a worker holds no state of the run, and a tab has no disk.
      log: { persist: done, compact: done, reset: done },
      payloads: { put: done, get: nothing, delete: done },
      snapshots: { save: done, replaceBy: done, open: nothing, clear: done },
      states: this.#thetas,
      deltaBase: async () => ({}),
      work: (dispatch) => ({
        rounds: new Rounds({
          trainer,
          encode: (uncoded) => encodeGradient(uncoded, realWorld),
          records: {
            save: async ({ inner }) => {
              if (inner !== null)
                stored?.save({ ...inner, m: await wholeOf(inner.m), v: await wholeOf(inner.v) })
            },
            settle: async (assignment, outcome) => {
              if (outcome === 'apply') this.#tell({ is: 'applied', assignment })
            },
          },
          run: genesis.run,
          time: this.#account,
          world: realWorld,
          dispatch,
          fail,
          feed: text.stream?.feed,
          ensureShard: (shard) => text.ensureShard(shard, this.#replicas()),
        }),
      }),
      evaluate: (theta) => trainer.evaluate(theta, genesis.run.validation.batches),
      checkpoint: done,
      conclude: () => {
        this.#account.finish()
        return this.#account.finalStats(mesh.traffic())
      },
      corpus: { serve: nothing },
      shutOut: (revocation) => {
        found.membership?.revocations.add([revocation])
        mesh.reconsider()
      },
      report: reporter.report,
      beforeEffect: () => {},
      observer: {
        stepped: (_, after) => this.#account.time.watch(after, text.stream?.feed.wait !== undefined),
      },
      isFatal: () => false,
      fail,
    })
  }
}

/**
 * Where the tab's threads read the base; undefined if the run has none.
 *
 * @throws Error before the download if training with `setup` does not fit in the page
 */
async function baseUrl(
  { genesis: { frozen }, mesh, member }: FoundRun,
  setup: TrainerSetup,
  warn: (message: string) => void,
): Promise<string | undefined> {
  if (frozen === undefined) return undefined
  const kept = await keptBase(frozen, warn)
  if (kept !== null) return URL.createObjectURL(kept)
  // The member may be a holder, which has no base. The download dials those that have not connected by then.
  const others = await mesh.askForPeers(member)
  // An engine that is named plans its memory when it opens, but reads no base before its first step.
  await (await openTrainer({ ...setup, engine: 'onnx-wasm' }, warn)).close()
  const donors = [...new Set([member, ...mesh.peers(), ...others])]
  return URL.createObjectURL(await fetchedBase(frozen, mesh, donors, warn))
}

/** Options of every tab: a worker that never holds the run's state. */
const usual = {
  role: 'worker',
  engine: 'auto',
  device: null,
  threads: 1,
  slowdown: 1,
  microBatch: null,
} as const
