// The speed of the devices in a swarm file, in virtual time and on real machines.
import assert from 'node:assert/strict'
import { emulated, secondsPerStep } from '../../../src/protocol/swarmfile/devices.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { small } from './swarm-files.js'

const fileOf = (devices: string) =>
  parseSwarmFile(
    `name: x\nclusters: [{ name: a }, { name: b }]\ndevices: ${devices}\nrun: { recipe: off, data: { shards: 2000 } }\n`,
    'test.yaml',
  )

describe('The devices of a swarm file', () => {
  it('become its peers, assigned to the clusters in turn, if it lists no peers', () => {
    const { peers } = fileOf('{ count: 3 }')
    assert.deepEqual(
      peers.map(({ name, cluster }) => [name, cluster]),
      [
        ['a-1', 'a'],
        ['b-1', 'b'],
        ['a-2', 'a'],
      ],
    )
  })

  it('take their speeds from a list, which is repeated if it is too short', () => {
    const file = fileOf('{ count: 5, secondsPerStep: [1, 2, 4] }')
    assert.deepEqual(
      file.peers.map((peer) => secondsPerStep(file, peer)),
      [1, 2, 4, 1, 2],
    )
  })

  it('can take their speeds from a log-normal distribution', () => {
    const file = fileOf('{ count: 2000, secondsPerStep: { median: 3, spread: 0.5 } }')
    const logs = file.peers.map((peer) => Math.log(secondsPerStep(file, peer) / 3))
    const mean = logs.reduce((sum, log) => sum + log, 0) / logs.length
    const variance = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / logs.length
    assert.ok(Math.abs(mean) < 0.05, `${mean}`)
    assert.ok(Math.abs(Math.sqrt(variance) - 0.5) < 0.05, `${variance}`)
  })

  it('are emulated with steps of the given length, and with changes at the given times', () => {
    const file = fileOf(
      '{ count: 2, secondsPerStep: [1, 3], changes: [{ atMinutes: 2, peer: 0, factor: 0.5 }] }',
    )
    const [first, second] = file.peers.map((peer) => emulated(file, peer, 30_000))
    assert.deepEqual([first.stepMs, second.stepMs], [1000, 3000])
    // The run is half a minute old.
    assert.deepEqual([first.paceChanges, second.paceChanges], [[{ atMs: 90_000, factor: 0.5 }], []])
  })

  it('are also slowed down by the factor of each peer', () => {
    const emulations = (text: string) => {
      const file = parseSwarmFile(`${small}${text}\n`, 'test.yaml', ['run.recipe=off', 'peers.1.slowdown=2'])
      return file.peers.map((peer) => emulated(file, peer))
    }
    assert.deepEqual(
      emulations('devices: { secondsPerStep: [0.5, 2] }').map(({ stepMs }) => stepMs),
      [500, 4000],
    )
  })

  it('run at the speed of this machine if the file gives none, or slower if one of them speeds up later', () => {
    const slowdowns = (text: string) => {
      const file = parseSwarmFile(`${small}${text}\n`, 'test.yaml', ['peers.1.slowdown=2'])
      const emulations = file.peers.map((peer) => emulated(file, peer))
      assert.ok(emulations.every(({ stepMs }) => stepMs === undefined))
      return emulations.map(({ slowdown }) => slowdown)
    }
    assert.deepEqual(slowdowns(''), [1, 2])
    assert.deepEqual(slowdowns('devices: { changes: [{ atMinutes: 2, peer: 0, factor: 0.5 }] }'), [2, 4])
  })
})
