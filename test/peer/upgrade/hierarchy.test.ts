// The state with which a stored hierarchy goes on. Its logs are checked against the digests that its own release reported.

import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { loadGenesis } from '../../../src/peer/join/founding.js'
import { storedReplica } from '../../../src/peer/stages/stored-replica.js'
import { peerPaths, runPaths } from '../../../src/peer/store/run-paths.js'
import { flattenedState } from '../../../src/peer/upgrade/hierarchy.js'
import { anyEntry, replayed } from '../../../src/peer/upgrade/hierarchy-log.js'
import { openStoredSwarmFile } from '../../../src/peer/upgrade/retired-keys.js'
import { applyToFragment } from '../../../src/protocol/outer/fragments.js'
import { optimizerIn } from '../../../src/protocol/outer/optimizer.js'
import { digestState } from '../../../src/protocol/outer/snapshot.js'
import { originOf } from '../../../src/protocol/swarmfile/genesis.js'
import { group } from '../../../src/protocol/swarmfile/unvalidated.js'
import { norm, subtract } from '../../../src/protocol/vectors/vector.js'
import { folder, removeFolders } from '../folders.js'

describe('A stored hierarchy', () => {
  let copy: string
  before(async () => {
    copy = await folder()
    cpSync(fileURLToPath(new URL('test/e2e/compat/features/hierarchy', packageRoot)), copy, {
      recursive: true,
    })
  })
  after(removeFolders)

  const records = () =>
    readFileSync(runPaths(copy).events, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  async function swarmOf(peer: string) {
    const { outer, hierarchy } = JSON.parse(readFileSync(runPaths(copy).genesis, 'utf8')).run
    const replica = (await storedReplica(peerPaths(copy, peer), anyEntry))!
    return replayed(replica, peer.endsWith('above') ? hierarchy.outer : outer, hierarchy, 1)
  }

  for (const [peer, swarm] of [['anser', 'north'], ['branta', 'south'], [join('anser', 'above')]])
    it(`has the last state of ${swarm ?? 'the upper swarm'}, bit for bit`, async () => {
      const { outer, ledger } = await swarmOf(peer)
      const last = records().findLast((record) => record.type === 'digest' && record.swarm === swarm)
      assert.deepEqual(
        [ledger.version, digestState(outer, ledger.version, sha256).stateDigest],
        [last.version, last.stateDigest],
      )
    })

  it("gives its swarm file the upper swarm's settings, unless the run was founded without it", () => {
    const flat = fileURLToPath(new URL('test/e2e/compat/features/recipe', packageRoot))
    const outerFor = (run: string) =>
      group(openStoredSwarmFile(join(copy, 'given.yaml'), run).written.run).outer
    assert.deepEqual([copy, flat].map(outerFor), [{ momentum: 0.5 }, undefined])
  })

  it('goes on from the upper state and what each cluster has not reported, with all members', async () => {
    const genesis = (await loadGenesis(runPaths(copy).genesis))!
    assert.equal(originOf(genesis, sha256), records().find(({ type }) => type === 'run-started').run)
    assert.equal(genesis.run.outer.aggregate, true)
    let { outer: expected } = await swarmOf(join('anser', 'above'))
    const applied: boolean[] = []
    for (const peer of ['anser', 'branta']) {
      const { outer, report } = await swarmOf(peer)
      const unreported = subtract(outer.slots.merged, outer.theta)
      // A cluster may not have heard yet that its last report was applied. It must not count twice.
      const isApplied = records().some(
        ({ type, swarm, assignment }) => type === 'applied' && !swarm && assignment === report?.assignment,
      )
      if (isApplied) subtract(unreported, report!.values, unreported)
      applied.push(isApplied)
      assert.ok(norm(unreported) > 0)
      expected = applyToFragment(
        expected,
        0,
        unreported,
        1,
        optimizerIn(genesis.run.outer),
        genesis.run.outer,
      )
    }
    const { ledger, stateDigest } = (await flattenedState(copy, genesis))!.snapshot
    assert.deepEqual(applied, [true, true])
    assert.equal(stateDigest, digestState(expected, 19, sha256).stateDigest)
    assert.deepEqual([...ledger.members.values()].map(({ name }) => name).sort(), ['anas', 'anser', 'branta'])
    // It was to make 100 versions, each from two rounds of five steps.
    assert.deepEqual(ledger.stop, { steps: 1_000 })
  })
})
