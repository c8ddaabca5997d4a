// Replicas tell their users what the recipe chose.
import assert from 'node:assert/strict'
import { simulate } from './swarms.js'

describe('The choices of a recipe', () => {
  const run = (outer: object) =>
    simulate({ changes: { recipe: 'auto', outer, stop: { versions: 12 } } })
      .startAll()
      .run(120_000)

  it('are reported by every replica', async () => {
    const swarm = await run({ method: 'delayed-nesterov' })
    for (const name of ['alice', 'bob', 'carol'])
      assert.ok(swarm.of('tuned').some(({ peer, outer }) => peer === name && outer?.bufferSize === 3))
  })

  it('omit the outer step if the user chose another outer optimizer', async () => {
    const told = (await run({ method: 'buffered-sgd' })).of('tuned')
    assert.ok(told.length > 0 && told.every(({ outer }) => outer === undefined))
  })
})
