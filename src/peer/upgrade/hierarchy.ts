// Turns the states of a stored hierarchy into that of one swarm: the upper swarm's, after a last report of each cluster.

import { readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { sha256 } from '../../base/node/sha256.js'
import { sum } from '../../base/statistics.js'
import { tableOf } from '../../base/table.js'
import { UserError } from '../../base/user-error.js'
import { handedOver, ruleOnResuming } from '../../protocol/core/ledger/handover.js'
import { emptyLedger, type LedgerState } from '../../protocol/core/ledger/ledger.js'
import { usesIn } from '../../protocol/core/ledger/tickets.js'
import { applyToFragment } from '../../protocol/outer/fragments.js'
import { optimizerIn } from '../../protocol/outer/optimizer.js'
import { firstSnapshot, snapshotOf } from '../../protocol/outer/snapshot.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { subtract } from '../../protocol/vectors/vector.js'
import { peersIn } from '../stages/stage-folders.js'
import {
  furthestReplica,
  type LastState,
  type StoredReplica,
  storedReplica,
} from '../stages/stored-replica.js'
import { type PeerPaths, peerPaths, runPaths } from '../store/run-paths.js'
import { anyEntry, replayed } from './hierarchy-log.js'
import type { Hierarchy } from './stored-genesis.js'

/** The state with which a hierarchy goes on; null if the folder has another kind of run. */
export async function flattenedState(folder: string, genesis: Genesis): Promise<LastState | null> {
  const stored = JSON.parse(await readFile(runPaths(folder).genesis, 'utf8')).run
  const hierarchy: Hierarchy | undefined = stored.hierarchy
  if (hierarchy === undefined) return null
  const peers = peersIn(folder)
  const above = peers.map(({ root }) => peerPaths(folder, join(basename(root), 'above')))
  const replica = await furthestReplica(above, anyEntry)
  if (replica === null) throw noUpperSwarm(folder)
  const { density } = genesis.run.compression
  const upper = await replayed(replica, hierarchy.outer, hierarchy, density)
  const applied = [...upper.ledger.members.values()]
    .flatMap(({ settled }) => settled)
    .flatMap(({ assignment, outcome }) => (outcome === 'apply' ? [assignment] : []))
  let { outer } = upper
  let { version } = upper.ledger
  const clusters: LedgerState[] = []
  for (const { name } of genesis.clusters) {
    const found = await furthestReplica(await replicasOf(name, peers), anyEntry)
    if (found === null) continue
    const { outer: own, ledger, report } = await replayed(found, stored.outer, hierarchy, density)
    clusters.push(handedOver(ledger, genesis.founder))
    const moved = subtract(own.slots.merged, own.theta)
    const unreported = report && applied.includes(report.assignment) ? subtract(moved, report.values) : moved
    if (unreported.every((value) => value === 0)) continue
    outer = applyToFragment(outer, 0, unreported, 1, optimizerIn(hierarchy.outer), hierarchy.outer)
    version++
  }
  const ledger = { ...joinedLedger(genesis, upper.ledger, clusters, hierarchy), version }
  const snapshot = genesis.run.outer.aggregate
    ? snapshotOf(outer, ledger, sha256)
    : firstSnapshot(outer.theta, ledger, genesis.run, sha256)
  return { snapshot, close: async () => {} }
}

async function replicasOf(cluster: string, peers: readonly PeerPaths[]): Promise<PeerPaths[]> {
  const found = await Promise.all(peers.map((paths) => storedReplica(paths, anyEntry).catch(() => null)))
  const isInCluster = ({ snapshot, entries }: StoredReplica) =>
    [...snapshot.ledger.members.values(), ...entries].some(
      (one) => 'cluster' in one && one.cluster === cluster,
    )
  return found.flatMap((one) => (one !== null && isInCluster(one) ? [one.paths] : []))
}

/** The clusters knew the members, the shards and the steps, and the upper swarm all else. */
function joinedLedger(
  { run, founder }: Genesis,
  upper: LedgerState,
  clusters: readonly LedgerState[],
  { contributions }: Hierarchy,
): LedgerState {
  const { index, term, elapsedMs, window, staleness, validation } = upper
  const all = [upper, ...clusters]
  const uses = all.flatMap((ledger) => Object.entries(usesIn(ledger)))
  const redeemed = uses.map(([ticket]) => [
    ticket,
    [...new Set(uses.flatMap(([other, users]) => (other === ticket ? users : [])))],
  ])
  // Every shard had a size only in its own cluster, and all are about equally large.
  const owned = (i: number) => clusters.map(({ shards }) => shards[i]).find(({ size }) => size > 0)
  const size = Math.max(1, ...clusters.flatMap(({ shards }) => shards.map((shard) => shard.size)))
  const empty = emptyLedger(new Array<number>(run.data.shards).fill(size), founder)
  // A version had the steps of a whole report, so the remaining versions become a number of steps.
  const { versions, ...stop } = ruleOnResuming(upper, run.stop)
  const stepsIn = (reports: number) => reports * contributions * run.localSteps
  const steps = Math.max(sum(clusters.map((ledger) => ledger.steps)), stepsIn(upper.version))
  return {
    ...empty,
    ...{ index, term, elapsedMs, window, staleness, validation, steps },
    stop: { ...stop, ...(versions && { steps: stepsIn(versions) }) },
    shards: empty.shards.map((shard, i) => owned(i) ?? shard),
    members: tableOf(clusters.flatMap(({ members }) => [...members])),
    revoked: Object.assign({}, ...all.map(({ revoked }) => revoked)),
    redeemed: Object.fromEntries(redeemed),
  }
}

const noUpperSwarm = (folder: string): UserError =>
  new UserError(
    'storage',
    `the hierarchy in ${folder} cannot go on, because no peer of that folder was a replica of its upper swarm`,
    `copy the folder of such a peer into ${join(folder, 'peers')}, or start a new run from its model with --from ${folder}`,
  )
