// Checks that replicas hold the same bits.
import assert from 'node:assert/strict'
import { type RunRecord, recordsOf } from '../../src/protocol/records.js'

/** All records of one version have the same digests of the parameters and of the outer state. */
export function assertSameDigests(records: readonly RunRecord[]): void {
  const all = recordsOf(records, 'digest')
  for (const { version, peer, digest, stateDigest } of all) {
    const first = all.find((record) => record.version === version)!
    const where = `version ${version} on ${peer} and on ${first.peer}`
    assert.deepEqual([digest, stateDigest], [first.digest, first.stateDigest], where)
  }
}

/** The same for a run that also has plain workers, which know a version's parameters but not its outer state. */
export function assertSameModels(records: readonly RunRecord[]): void {
  const all = recordsOf(records, 'digest')
  assertSameDigests(all.filter(({ stateDigest }) => stateDigest !== null))
  assertSameDigests(all.map((record) => ({ ...record, stateDigest: null })))
}
