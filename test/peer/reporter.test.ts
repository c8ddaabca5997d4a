// Which reports a peer leaves out of its output.
import assert from 'node:assert/strict'
import { Reporter } from '../../src/peer/reporter.js'

describe("A peer's reporter", () => {
  it('reports each refused candidate once, but every refused contribution', () => {
    const said: string[] = []
    const { report } = new Reporter('ann', [
      (record) => record.type === 'refused' && said.push(`${record.what} ${record.from}`),
    ])
    for (const from of ['wren', 'wren', 'lark', 'wren'])
      report({ type: 'refused', what: 'candidate', from, reason: 'it is not a voter' })
    for (const from of ['wren', 'wren'])
      report({ type: 'refused', what: 'contribution', from, reason: 'too large' })
    assert.deepEqual(said, ['candidate wren', 'candidate lark', 'contribution wren', 'contribution wren'])
  })
})
