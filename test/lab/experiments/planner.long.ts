// Plans that have to simulate long rounds.
import assert from 'node:assert/strict'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { planRun } from '../../../src/lab/experiments/planner.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { four } from './trials.js'

const slow = 'links=[{between: [north, south], bytesPerSecond: 200000, latencyMs: 10}]'
const read = (...changes: string[]) => parseSwarmFile(four, 'test.yaml', changes)

describe('The plan of a run', () => {
  it('recommends nothing if the link is too slow for any rounds, and says which link would be sufficient', async () => {
    // This simulates the longest rounds, which consist almost entirely of heartbeats.
    const quicker = [slow, 'links.0.latencyMs=1', 'devices.secondsPerStep=[0.01, 0.01, 0.02, 0.03]']
    const { best, needs } = await planRun(
      read(...quicker, 'links.0.bytesPerSecond=1', 'run.stop={versions: 4}'),
      byteTokenizer,
    )
    assert.equal(best, null)
    const enough = `links.0.bytesPerSecond=${needs.lines.leader}`
    assert.equal((await planRun(read(...quicker, enough), byteTokenizer)).best?.isBusy, true)
  })
})
