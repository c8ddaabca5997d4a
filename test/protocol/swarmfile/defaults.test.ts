// The defaults that depend on whether a swarm file chooses an outer method.
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { openSwarmFile, readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { fitToWorkers } from '../../../src/protocol/recipe/fitting.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { group } from '../../../src/protocol/swarmfile/unvalidated.js'
import { problemsWith, small } from './swarm-files.js'

function founded(set: readonly string[], machines?: number) {
  const file = parseSwarmFile(small, 'test.yaml', set)
  return fitToWorkers(file.run, file, machines)
}

function settings(...set: string[]) {
  const { recipe, compression, apart, outer } = founded(set)
  return [recipe, compression.codec, apart, outer.aggregate]
}

describe('A swarm file that chooses no outer method', () => {
  it('describes the same run as solo', () => {
    const solo = readSwarmFile('solo', [])
    const own = founded(['run.model.kind=llama', 'run.stop.versions=24'])
    assert.deepEqual(own, fitToWorkers(solo.run, solo))
    assert.deepEqual(settings(), ['auto', 'auto', 'train', true])
  })

  it('keeps what it sets', () => {
    const set = ['run.compression.codec=fp32', 'run.apart=wait', 'run.outer.aggregate=false']
    assert.deepEqual(settings(...set), ['auto', 'fp32', 'wait', false])
    assert.deepEqual(founded(['run.outer.momentum=0.5']).given, ['outer.momentum'])
  })

  it('gets no default that conflicts with what it sets', () => {
    assert.deepEqual(settings('run.fragments.count=2'), ['auto', 'auto', undefined, undefined])
    assert.deepEqual(settings('run.model.kind=loop'), ['auto', 'auto', undefined, true])
  })

  it('is still told about values of the wrong type', () => {
    assert.match(problemsWith(`${small}run: fast\n`), /line 8: run must be/)
    assert.match(problemsWith(small, ['run.compression=int4']), /run\.compression must be/)
    assert.match(problemsWith(small, ['run.recipe=false']), /run\.recipe must be .*auto.*off/)
  })
})

describe('A swarm file with an outer method, or with the recipe off', () => {
  it('gets the plain defaults', () => {
    for (const set of ['run.recipe=off', 'run.outer.method=delayed-nesterov'])
      assert.deepEqual(settings(set), [undefined, 'fp32', undefined, undefined], set)
  })

  it('has a buffer for each of its workers, unless it sets the size', () => {
    const size = (set: readonly string[], machines?: number) =>
      founded(['run.recipe=off', ...set], machines).outer.bufferSize
    const third = 'peers.2={name: three, cluster: a}'
    assert.deepEqual([size([]), size([third]), size(['run.startPeers=5']), size([], 7)], [2, 3, 5, 7])
    assert.equal(size([third, 'run.outer.aggregate=true']), 2)
    assert.equal(size(['run.outer.activation=0.25'], 7), 4)
    assert.equal(size(['run.outer.bufferSize=4']), 4)
  })
})

describe('The ready-made experiments', () => {
  it('all say whether they use the recipe', () => {
    const files = readdirSync(new URL('peers', packageRoot)).filter((name) => name.endsWith('.yaml'))
    const experiments = files.map(openSwarmFile).filter(({ written }) => written.sweep !== undefined)
    assert.ok(experiments.length > 10)
    for (const { source, written } of experiments) assert.ok(group(written.run).recipe, source)
  })
})
