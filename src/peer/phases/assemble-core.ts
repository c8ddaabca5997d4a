// Assembles the core and its runtime from the real network, disk and trainer.

import type { PeerId } from '../../base/ids.js'
import { replicasOf } from '../../protocol/core/leading/membership/admission.js'
import { siteOf } from '../../protocol/core/ledger/ledger.js'
import type { PeerState } from '../../protocol/core/state.js'
import { isLarge, sharingBytes } from '../../protocol/outer/memory.js'
import { hasSlowHost } from '../../protocol/outer/round-costs.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { spareMemory } from '../../training/engine/memory/available-memory.js'
import { saveGenesis } from '../join/founding.js'
import { addressTowards, clusterInterfaces, signed } from '../join/team-key.js'
import { realWorld } from '../real-world.js'
import { ApartWork } from '../runtime/apart/apart-work.js'
import { type EncodeRequest, encodeGradient } from '../runtime/coding.js'
import type { Dispatch } from '../runtime/driver.js'
import { Rounds } from '../runtime/rounds.js'
import { StepExchanges } from '../runtime/step-exchange.js'
import { SwarmPeer, type SwarmPeerParts } from '../runtime/swarm-peer.js'
import { TeamGroups } from '../runtime/team-groups.js'
import type { TimeMeter } from '../runtime/time-meter.js'
import { OuterThreadDied } from '../state/outer-thread.js'
import { vectorThread } from '../state/vector-thread.js'
import type { StorableSnapshot } from '../store/snapshot.js'
import { StoreError } from '../store/store-error.js'
import type { RealPeer } from './enter-run.js'
import type { PreparedPeer } from './prepare-trainer.js'

export function assembleCore(
  peer: PreparedPeer,
  parts: Pick<SwarmPeerParts<StorableSnapshot>, 'setup' | 'report' | 'observer' | 'fail'>,
): RealPeer {
  const { mesh, identity, ownStates, trainer, account, evaluation, results, entered, record } = peer
  const { apart, workerFiles, options, membership } = peer
  const { setup, fail } = parts
  const first = ownStates.firstVersion(trainer)
  let hasGenesis = entered.isKept || entered.founds
  const world = isLarge(setup.parameters)
    ? { ...realWorld, vectorThread: vectorThread(peer.disk.paths.residuals) }
    : realWorld
  const core: RealPeer = new SwarmPeer({
    ...parts,
    mesh,
    world,
    log: timed(identity.replica.log, 'persist', account.time),
    payloads: timed(identity.replica.payloads, 'put', account.time),
    snapshots: ownStates.snapshots,
    states: ownStates.states,
    corpus: peer.corpus,
    work: takeRounds,
    bestStore: results.checkpointer,
    checkpoint: (...checkpoint) => results.checkpointer.keep(...checkpoint),
    newRoom: isLarge(setup.parameters) ? workerFiles.newFile : undefined,
    deltaBase: (...request) => first.deltaBase(...request),
    evaluate: (theta, batches = setup.run.validation.batches) => evaluation.evaluate(theta, batches),
    initialModel: () => ownStates.initialModel(trainer),
    conclude: () => {
      account.finish()
      return account.finalStats(mesh.traffic())
    },
    shutOut: (revocation) => {
      peer.revocations.add([revocation])
      mesh.reconsider()
    },
    beforeEffect: (_, { finishing, joined }) => {
      if (finishing !== null) account.finish()
      if (!joined || hasGenesis) return
      // An admitted peer saves the genesis, so that it can return without the others' help.
      saveGenesis(peer.disk.run.genesis, entered.genesis).catch(fail)
      hasGenesis = true
    },
    isFatal: (error) => error instanceof StoreError || error instanceof OuterThreadDied,
  })
  return core

  function takeRounds(dispatch: Dispatch) {
    const { stream } = entered.dataset
    // Each site of a federated run has a dataset of its own.
    if (!isPrivate(entered.genesis.run)) stream?.useMembers(mesh, () => replicasKnownTo(core.driver.state))
    const encode = (uncoded: EncodeRequest) => encodeGradient(uncoded, world)
    const shared = {
      trainer,
      encode,
      time: account,
      world,
      dispatch,
      fail,
      feed: stream?.feed,
    }
    const hasRoom = () =>
      !isLarge(setup.parameters) ||
      sharingBytes(setup.parameters) <=
        Math.min(spareMemory(), (options.maxMemory ?? Infinity) - process.memoryUsage.rss())
    const isOfSite = (id: PeerId) =>
      !isPrivate(setup.run) || siteOf({ id, through: membership?.invitationOf(id) }) === siteOf(setup.self)
    const { teamKey } = options
    const groups =
      teamKey === undefined
        ? undefined
        : new TeamGroups(mesh.self, {
            ...{ trainer, now: world.now, warn: peer.warn },
            proofOf: (id) => signed(teamKey, id),
            addressTowards: (ids) =>
              addressTowards(
                ids.map((id) => mesh.paths().find((path) => path.peer === id)),
                clusterInterfaces(options),
              ),
          })
    const rounds = new Rounds({
      ...shared,
      records: timed(workerFiles, 'save', account.time),
      newVector: workerFiles.newVector,
      exchanges: new StepExchanges({ mesh, world, clip: setup.run.inner.clip, hasRoom, isOfSite, groups }),
      run: setup.run,
      ...(hasSlowHost(setup) && { hasSlowHost: true }),
    })
    if (record !== null) rounds.restore(record)
    return { rounds, apart: new ApartWork({ ...shared, setup, rounds, mesh, records: apart }) }
  }
}

/** Lets a store's method count as saving. */
function timed<Key extends string, Store extends Record<Key, (...args: never[]) => Promise<void>>>(
  store: Store,
  key: Key,
  time: TimeMeter,
): Store {
  const write = store[key].bind(store)
  return Object.assign(store, { [key]: (...args: never[]) => time.saving(write(...args)) })
}

/** The known holders of the outer state, other than the peer itself. */
function replicasKnownTo({ setup, replica, replicas }: PeerState): readonly PeerId[] {
  const known = replica === null ? replicas : replicasOf(replica.ledger)
  return known.flatMap(({ peer }) => (peer === setup.self.id ? [] : [peer]))
}
