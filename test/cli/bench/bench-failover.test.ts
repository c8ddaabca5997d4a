// `skein bench failover`: invalid options, help and stored results.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { failoverSwarm } from '../../../src/cli/bench/bench-swarm.js'
import { failoverResultSchema } from '../../../src/lab/bench/failover-row.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { answer } from '../answers.js'

describe('skein bench failover', () => {
  const skein = (...args: readonly string[]) => answer(['bench', ...args])

  it('explains its options with an example', async () => {
    const { code, stdout } = await skein('failover', '--help')
    assert.equal(code, 0)
    assert.match(stdout.replace(/\s+/g, ' '), /--kills <n> [^<]*example: --kills /)
    assert.match(stdout, /Example:\n {2}skein bench failover --kills /)
  })

  it('starts a swarm that is valid as a swarm file', () => {
    assert.equal(parseSwarmFile(JSON.stringify(failoverSwarm), 'bench.yaml').peers.length, 5)
  })

  const mistakes: readonly [string, string[], number, RegExp][] = [
    ['zero kills', ['failover', '--kills', '0'], 2, /--kills .*whole number of at least 1/],
    [
      'a file that cannot be written',
      ['failover', '--out', 'no/where.json'],
      8,
      /cannot write no\/where\.json: the folder no does not exist/,
    ],
  ]
  for (const [what, args, expected, message] of mistakes)
    it(`rejects ${what} with exit code ${expected} and a reason`, async () => {
      const { code, stdout, stderr } = await skein(...args)
      assert.deepEqual([code, stdout], [expected, ''])
      assert.match(stderr, message)
    })

  it('has stored results with no lost contributions and no mismatched digests', () => {
    const { rows, summary } = failoverResultSchema.parse(
      JSON.parse(readFileSync('test/lab/bench/results/failover.json', 'utf8')),
    )
    assert.ok(rows.length >= 20)
    assert.deepEqual([summary.lost, summary.unequal, summary.brokenPromises], [0, 0, []])
  })
})
