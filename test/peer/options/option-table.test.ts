// One row describes an option for the command line and for the library.
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { Command } from 'commander'
import { argumentsFor } from '../../../src/cli/command-line.js'
import { addOptions, addRunOptions, optionFor } from '../../../src/cli/options/run-options.js'
import { commonOptions, optionRows, tableOptions } from '../../../src/peer/options/table.js'
import { instantOf } from '../../../src/peer/options/times.js'

describe('An option in the table', () => {
  for (const [name, { help }] of optionRows)
    it(`reaches the peer and the suggested commands as in its example: ${name}`, () => {
      const isCommon = name in commonOptions
      const command = isCommon ? addRunOptions(new Command()) : addOptions(new Command(), [name])
      const { long } = optionFor(name)
      const example = new RegExp(`example: .*?(${long}(?: [^\\s(]+)?)`).exec(help)?.[1].split(' ') ?? []
      command.parse(example, { from: 'user' })
      const completed: Record<string, string> = {
        listen: '/ip4/0.0.0.0/tcp/4001',
        until: instantOf('07:00', Date.now()),
      }
      const expected = name in completed ? [long, completed[name]] : example
      assert.deepEqual(argumentsFor(command, command.opts()), expected)
      const unset = new Map(Object.entries(tableOptions({})))
      const set = Object.entries(tableOptions(command.opts())).filter(
        ([key, value]) => !isDeepStrictEqual(value, unset.get(key)),
      )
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
    assert.throws(() => tableOptions({ listen: ['0.0.0.0', 'lan'] }), /listen cannot be lan\. Expected an IP/)
  })
})
