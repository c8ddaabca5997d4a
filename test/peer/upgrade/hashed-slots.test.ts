// A large model's snapshot that was stored when its slots were hashed.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { sha256 } from '../../../src/base/node/sha256.js'
import { OuterStates } from '../../../src/peer/state/outer-states.js'
import { installStored } from '../../../src/peer/upgrade/hashed-slots.js'
import { digestState, digestsOf } from '../../../src/protocol/outer/snapshot.js'
import { digestVector } from '../../../src/protocol/vectors/digest.js'
import { outerOptions } from '../../protocol/paper/made.js'
import { exact } from '../fakes.js'
import { ledgerAt } from '../state/outer-cases.js'
import { withFolder } from '../store/folders.js'

describe('A large snapshot with hashes of its slots', () => {
  it("opens with today's digests, unless a slot is damaged", () =>
    withFolder(async (folder) => {
      const parameters = 2 ** 22
      const [theta, m] = [0.5, 0.25].map((value) => new Float32Array(parameters).fill(value))
      const [outer, ledger] = [{ theta, slots: { momentum: m }, phases: [0] }, ledgerAt(7)]
      const hashed = digestsOf(
        7,
        [0],
        digestVector(theta, sha256),
        { momentum: digestVector(m, sha256) },
        sha256,
      )
      const today = digestState(outer, 7, sha256)
      assert.notEqual(today.stateDigest, hashed.stateDigest)
      const setup = { outer: outerOptions({ method: 'nesterov' }), compression: exact }
      const states = new OuterStates(setup, undefined, undefined, {
        path: join(folder, 'vectors'),
        parameters,
      })
      try {
        for (const stored of [hashed, today])
          assert.deepEqual(await installStored(states, { outer, ledger, ...stored }), today)
        m[parameters - 1] = 0.26
        for (const stored of [hashed, today])
          await assert.rejects(installStored(states, { outer, ledger, ...stored }), /its digest is/)
      } finally {
        await states.close()
      }
    }))
})
