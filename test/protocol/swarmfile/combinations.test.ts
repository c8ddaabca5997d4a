import assert from 'node:assert/strict'
import { keysOf } from '../../../src/base/records.js'
import { scenarioOf } from '../../../src/lab/simulator/storms/scenario.js'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { isSet, notices, refusals } from '../../../src/protocol/swarmfile/combinations.js'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { type FeatureId, features } from '../../../src/protocol/swarmfile/features.js'
import { schemaAt } from '../../../src/protocol/swarmfile/schema-keys.js'
import { group } from '../../../src/protocol/swarmfile/unvalidated.js'
import { completed, pairs, verdictOn } from './pairs.js'

const keyed = keysOf(features).filter((id) => features[id].key !== undefined)
const written = (set: readonly string[]) => group(new SwarmDocument('name: pair', 'pair.yaml', set).value.run)

function setting(id: FeatureId): string {
  const { key, when } = features[id]
  return `run.${key}=${Array.isArray(when) ? when[0] : 2}`
}

describe('The table of features', () => {
  it('names only keys that exist', () => {
    for (const id of keyed) assert.notEqual(schemaAt(`run.${features[id].key}`.split('.')), null, id)
  })

  it('refuses exactly the pairs that the manual marks', () => {
    for (const pair of pairs.filter((pair) => pair.every((id) => keyed.includes(id)))) {
      const run = written(completed(pair).map(setting))
      const isRefused = refusals(run).length > 0 || !pair.every((id) => isSet(run, id))
      assert.equal(isRefused, verdictOn(pair) === 'refused', pair.join())
    }
  })

  it('prints remedies that work, and that never contradict each other', () => {
    const remediesFor = (set: readonly string[]) =>
      refusals(written(set)).flatMap(({ text, path }) => {
        const [first] = text.split('; ')[1].split(', or ')
        return first.match(/(?<=--set )\S+/g) ?? [`${path.join('.')}=null`]
      })
    for (const [at, one] of keyed.entries())
      for (const other of keyed.slice(at + 1)) {
        const set = [one, other].map(setting)
        assert.deepEqual(remediesFor([...set, ...remediesFor(set)]), [], set.join(' '))
      }
  })

  it('is obeyed by storms, whose toy task stands in for adapters', () => {
    for (let seed = 1; seed <= 1_000; seed++)
      assert.deepEqual(refusals({ ...scenarioOf(seed).run, adapter: {} }), [], `seed ${seed}`)
  })

  it('reads a file whose values have the wrong types', () => {
    assert.deepEqual(refusals({ inner: 3, data: null, fragments: null, align: false, given: 1 }), [])
  })
})

describe('The notice at the start of a run', () => {
  const told = (file: string, ...set: string[]) => notices(readSwarmFile(file, set).run)

  it('is empty for the default runs', () => {
    for (const file of ['solo', 'trio', 'finetune']) assert.deepEqual(told(file), [], file)
  })

  it('names what the recipe would have turned on', () => {
    assert.deepEqual(told('finetune', 'run.roundsAhead=1'), [
      "With rounds ahead, downlink compression, batch splitting, overlap and cluster aggregation are off; the recipe's rounds end after a number of steps, not at a common time.",
    ])
    assert.deepEqual(told('finetune', 'run.align=false'), [
      'With run.align: false, batch splitting and overlap are off.',
    ])
  })

  it('leaves out what the user has turned off', () => {
    assert.deepEqual(told('finetune', 'run.grace=all', 'run.inner.split=false'), [
      'With run.grace: all, overlap is off.',
    ])
  })

  it('covers the features of one peer, unless the run refuses them', () => {
    const { run } = readSwarmFile('solo', [])
    assert.match(notices(run, { tabs: true })[0], /^With browser tabs, a tab waits for a leader/)
    assert.deepEqual(notices(run, { workerTicket: true }), [
      'With a ticket for workers, training without a leader is off.',
    ])
    assert.deepEqual(notices({ ...run, model: { ...run.model, kind: 'own' } }, { tabs: true }), [])
  })
})
