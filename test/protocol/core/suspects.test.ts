// Tests how suspects that have left the run affect the probes of other workers.

import assert from 'node:assert/strict'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import { tableOf } from '../../../src/base/table.js'
import { checkForHarm } from '../../../src/protocol/core/leading/watching.js'
import { changeWatch } from '../../../src/protocol/core/step-context.js'
import { founder, join, leading, manifestFor, other, third } from './driven.js'

describe('Suspects', () => {
  it('count towards the limit of the queue for probes only while present, and stay suspects if they return', () => {
    const suspects = Array.from({ length: 9 }, (_, i) => peerId(`id-suspect${i}`))
    const driven = leading({}, [other, third, ...suspects])
    driven.state = { ...driven.state, setup: { ...driven.setup, parameters: 1e6 } }
    const context = () => ({ state: driven.state, effects: [], at: driven.at, date: 0 })
    const ctx = context()
    changeWatch(ctx, {
      suspects,
      recent: [
        {
          worker: founder,
          manifest: manifestFor(driven, founder),
          sketch: Float32Array.of(1, 0),
          version: 1,
        },
      ],
      comparisons: tableOf([
        [founder, [{ other: third, cosine: 0.5, steps: 100 }]],
        [other, [{ other: third, cosine: 0, steps: 100 }]],
      ]),
      probe: { assignment: assignmentId(1), worker: third, other: founder, since: 0, finding: 'undecided' },
    })
    driven.state = ctx.state
    const disagreeing = {
      from: other,
      manifest: manifestFor(driven, other),
      problem: null,
      sketch: Float32Array.of(0, 1),
    }

    for (const peer of suspects) driven.from(peer, { type: 'leave', reason: '' })
    driven.advanceTime(1_000)
    assert.equal(checkForHarm(context(), disagreeing), 'undecided')
    for (const peer of suspects) join(driven, peer)
    assert.equal(checkForHarm(context(), disagreeing), 'sound')
    assert.deepEqual(driven.lead.watch.suspects, suspects)
  })
})
