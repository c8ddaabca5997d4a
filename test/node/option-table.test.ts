// One row describes an option for the command line and for the library.
import assert from 'node:assert/strict'
import { Command } from 'commander'
import { argumentsFor } from '../../src/cli/command-line.js'
import { addRunOptions } from '../../src/cli/run-options.js'
import { optionTable, tableOptions } from '../../src/node/option-table.js'

describe('An option in the table', () => {
  for (const [name, { help }] of Object.entries(optionTable))
    it(`reaches the peer and the suggested commands as in its example: ${name}`, () => {
      const example = /example: (\S+) (\S+)/.exec(help)?.slice(1) ?? []
      const command = addRunOptions(new Command()).parse(example, { from: 'user' })
      assert.deepEqual(argumentsFor(command, command.opts()), example)
      const set = Object.entries(tableOptions(command.opts())).filter(([, value]) => value !== null)
      assert.deepEqual(
        set.map(([key]) => key),
        [name],
      )
    })

  it("overrides the swarm file, and is converted to the peer's unit", () => {
    const { microBatch, threads, maxUpload } = tableOptions(
      { microBatch: 2, maxUpload: 8 },
      { microBatch: 4, threads: 3 },
    )
    assert.deepEqual([microBatch, threads, maxUpload], [2, 3, 1e6])
  })

  it('is refused from a program as it is on the command line', () => {
    assert.throws(
      () => tableOptions({ threads: 0 }),
      /threads cannot be 0\. Expected a whole number of at least 1/,
    )
  })
})
