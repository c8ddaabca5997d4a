// A founder says before it trains if its model cannot be exported.
import assert from 'node:assert/strict'
import { Nest, tinySwarm } from '../peers.js'

describe('A new run', () => {
  const nest = new Nest()
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  async function warningsBeforeTraining(model: object): Promise<string> {
    const anser = nest.start({ name: 'anser', founder: true, swarm: tinySwarm({ model }) })
    await anser.next('run-started')
    return anser
      .of('warning')
      .map(({ message }) => message)
      .join()
  }

  it('warns if its heads are together wider than its GPT, as in paper-150m', async () => {
    const warnings = await warningsBeforeTraining({ preset: 'nano', width: 16, heads: 2, headSize: 16 })
    assert.match(warnings, /cannot be exported, as its 2 heads are 16 wide.* width of 16 /)
  })

  it('does not warn after the remedy', async () => {
    assert.equal(await warningsBeforeTraining({ preset: 'nano', width: 16, heads: 2, headSize: 8 }), '')
  })
})
