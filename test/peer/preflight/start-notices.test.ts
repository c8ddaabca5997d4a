// What the founder of a long run is told before it begins.
import assert from 'node:assert/strict'
import { unknownData } from '../../../src/peer/dataset/dataset.js'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { durationNotice, exportNotice, repetitionNotice } from '../../../src/peer/preflight/start-notices.js'
import { withOverlap } from '../../../src/protocol/recipe/fitting.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'

const runWith = (...set: string[]) => readSwarmFile('pretrain', set).run
const datasetOf = (trainTokens: number) => ({
  ...unknownData,
  isUnread: false,
  source: 'web',
  tokens: { ...unknownData.tokens, vocabulary: 50_257 },
  manifest: { ...unknownData.manifest, trainTokens },
})
const cpu = { name: 'onnx-cpu', reason: '', threads: 8, parameters: 0 }
const noticeOn = (engine: typeof cpu, ...set: string[]) =>
  durationNotice({ run: runWith(...set) } as Genesis, datasetOf(1e11), engine)

describe('The start of the ready-made pretraining', () => {
  it('says how long a CPU would need, and names a choice that gets no such warning', () => {
    const notice = noticeOn(cpu) ?? ''
    assert.match(notice, /roughly \d+ days for the run's 2\.7e9 tokens/)
    const suggested = [...notice.matchAll(/--set (\S+)/g)].map(([, assignment]) => assignment)
    assert.equal(suggested.length, 3)
    assert.equal(noticeOn(cpu, ...suggested), null)
    assert.equal(noticeOn({ ...cpu, isOnGpu: true } as typeof cpu), null)
  })

  it("has a model that can be exported, unlike the paper's largest", () => {
    assert.equal(exportNotice(runWith(), datasetOf(1)), null)
    assert.match(
      exportNotice(runWith('run.model={preset: paper-150m}'), datasetOf(1)) ?? '',
      /cannot be exported/,
    )
  })

  it('warns of a budget of many epochs', () => {
    assert.equal(repetitionNotice(runWith(), datasetOf(1e9)), null)
    assert.match(
      repetitionNotice(runWith(), datasetOf(1e8)) ?? '',
      /about 27 epochs of web.*run\.stop\.tokens=1e8/,
    )
  })

  it('overlaps training with transfers, unless the model is small or the user says otherwise', () => {
    const overlaps = [
      withOverlap(runWith(), 135e6),
      withOverlap(runWith(), 7e6),
      withOverlap(runWith('run.inner.overlap=false'), 135e6),
    ]
    assert.deepEqual(
      overlaps.map(({ inner }) => inner.overlap),
      [true, undefined, false],
    )
  })
})
