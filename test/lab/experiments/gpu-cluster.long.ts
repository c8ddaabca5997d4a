// The forecast for the example `pretrain` on hosts with eight GPUs each.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { forecast } from '../../../src/lab/experiments/forecast.js'
import { plannedRun } from '../../../src/lab/experiments/texts.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'

const text = readFileSync(new URL('peers/pretrain.yaml', packageRoot), 'utf8')
const read = (...changes: string[]) =>
  parseSwarmFile(text, 'pretrain.yaml', [
    'peers=null',
    'devices={count: 2, gpus: 8, tokensPerSecond: 100000}',
    ...changes,
  ])

async function forecastWith(...changes: string[]) {
  const { file, data } = await plannedRun(read(...changes), undefined)
  return forecast(file, data)
}

describe('Two hosts with eight GPUs each', () => {
  it('need about ten times as long for ten times the budget, although the batch grows', async () => {
    const [short, long] = [
      await forecastWith('run.stop.tokens=3e9'),
      await forecastWith('run.stop.tokens=3e10'),
    ]
    const [ratio, share] = [long.seconds / short.seconds, long.tokens / long.seconds / 1.6e6]
    assert.ok(
      ratio > 8 && ratio < 11 && share > 0.8 && share <= 1,
      `${ratio} times, at ${share} of their speed`,
    )
  })

  it('share their steps on 100 Gbit/s, and not on 1', async () => {
    const choiceAt = async (bytes: number) =>
      (await forecastWith(`links=[{within: home, bytesPerSecond: ${bytes}}]`, 'run.stop.tokens=3e10'))
        .teams?.[0].choice
    assert.deepEqual([await choiceAt(12.5e9), await choiceAt(125e6)], ['shared', 'slow-network'])
  })

  it('cannot have two speeds', () =>
    assert.throws(() => read('devices.secondsPerStep=[1]'), /both give the speed; remove one/))
})
