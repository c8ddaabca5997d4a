// Ready-made hierarchical swarms for the tests, and what must be true of all of them.
import assert from 'node:assert/strict'
import type { Hash } from '../../../src/base/ids.js'
import { type HierarchyOptions, SimulatedHierarchy } from '../../../src/lab/simulator/hierarchy.js'
import { clusterPeer } from '../../../src/peer/runtime/upper/speakers.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import { runConfig } from './swarms.js'

const clusters = ['north', 'south', 'east'] as const

/** Three clusters of three peers, each cluster a little slower than the one before. */
export const nine = clusters.flatMap((cluster, at) =>
  [1, 2, 3].map((number) => ({
    name: `${cluster}-${number}`,
    cluster,
    secondsPerStep: 0.1 + 0.03 * at + 0.01 * number,
  })),
)

export function hierarchy(
  options: Partial<HierarchyOptions> & { changes?: Record<string, unknown> } = {},
): SimulatedHierarchy {
  const { changes, ...rest } = options
  const run = runConfig({
    data: { shards: 6 },
    outer: { bufferSize: 2 },
    hierarchy: { contributions: 4, outer: { bufferSize: 3, momentum: 0.5 } },
    stop: { versions: 30 },
    ...changes,
  })
  return new SimulatedHierarchy({ run, devices: nine, ...rest })
}

const committed = (swarm: { invariants: { committed: readonly Entry[] } }) => swarm.invariants.committed

/** Payloads of a cluster that the upper swarm applied, and those that the cluster counts as applied. */
export function accounts(run: SimulatedHierarchy, cluster: string): { applied: Hash[]; counted: Hash[] } {
  const id = clusterPeer(cluster)
  return {
    applied: committed(run.upper).flatMap((entry) =>
      entry.kind === 'apply' && entry.worker === id ? [entry.payload] : [],
    ),
    counted: committed(run.cluster(cluster)).flatMap((entry) =>
      entry.kind === 'merge' && entry.sent !== null ? [entry.sent.payload] : [],
    ),
  }
}

/**
 * Every report was applied once by the upper swarm and counted as sent once by the cluster. The last one may
 * not be counted yet.
 */
export function assertNothingLostOrTwice(run: SimulatedHierarchy): void {
  for (const cluster of run.clusters.keys()) {
    const { applied, counted } = accounts(run, cluster)
    assert.equal(new Set(applied).size, applied.length, `${cluster} was applied twice`)
    assert.deepEqual(counted, applied.slice(0, counted.length), `${cluster} counts what was not applied`)
    assert.ok(
      applied.length - counted.length <= 1,
      `${cluster} does not count ${applied.length - counted.length}`,
    )
  }
}

export function assertAllAgree(run: SimulatedHierarchy): void {
  for (const swarm of [...run.clusters.values(), run.upper]) swarm.invariants.checkAgreement()
}

/** Every running peer has reached the end of the run. */
export function assertAllFinished(run: SimulatedHierarchy): void {
  // In the upper swarm, plain workers and peers that never voted in their cluster have no peer of their own.
  for (const swarm of [...run.clusters.values(), run.upper])
    for (const { name, memory, outcome } of swarm.peers.values())
      if (memory !== null && (swarm !== run.upper || memory.driver.state.replica !== null))
        assert.equal(outcome, 'finished', `${name} ended as ${outcome}`)
}

/** A limit on virtual time that is enough for every hierarchical run in the tests. */
export const latestMs = 600_000

export function assertWholeRun(run: SimulatedHierarchy, versions: number): void {
  assertAllFinished(run)
  assertNothingLostOrTwice(run)
  assertAllAgree(run)
  // A leader that dies when the last version is made may leave one more to the next leader.
  assert.ok(run.upper.invariants.ledger.version >= versions)
}
