// Runs that hold nothing out, and what the summary says about the examples that others do.

import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { silentListener } from '../../../src/data/corpus/source.js'
import { writeReport } from '../../../src/lab/report/report.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import type { CorpusSummary } from '../../../src/protocol/ports/corpus-summary.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { afterRecord } from '../../../src/views/state/fold.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { heldOutFacts } from '../../../src/views/terminal/summary.js'
import { Workplace } from '../../cli/processes.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import { withOwnCache } from '../../support/own-cache.js'
import { chatModel, saveModel } from '../pretrained/model-folder.js'

const file = '{ name: all, clusters: [{ name: one }], peers: [{ name: anser, cluster: one }] }'
const runWith = (...set: string[]) => parseSwarmFile(file, 'all.yaml', set).run
const none = 'run.data.heldOut=0'

describe('Held-out data', () => {
  const place = new Workplace()
  withOwnCache()
  const at = (name: string) => join(place.folder, name)
  before(() => {
    mkdirSync(at('split'))
    const chats = Array.from({ length: 100 }, (_, i) => ({
      messages: [user(`Bird ${i}?`), assistant('ooo')],
    }))
    for (const name of ['chats', 'split/train', 'split/test'])
      writeFileSync(at(`${name}.jsonl`), jsonLines(...chats))
  })
  after(() => place.leave())

  async function read(name: string, ...set: string[]): Promise<CorpusSummary> {
    const looks: CorpusSummary[] = []
    await loadDataset(runWith(...set), at(name), { ...silentListener, found: (look) => looks.push(look) })
    return looks[0]
  }
  const stateAfter = (look: CorpusSummary & { isPrivate?: true }) =>
    afterRecord(unseenSwarm(), { type: 'text', time: new Date(0).toISOString(), peer: 'anser', ...look })

  it('is counted in the summary if it was cut from a small dataset', async () => {
    const look = await read('chats.jsonl')
    assert.deepEqual(heldOutFacts(stateAfter(look)), [
      ['never trained on', '7 of the 100 conversations, held out for validation'],
      ['', `to include them, start a new run with --set ${none}`],
    ])
    for (const other of [await read('split'), { ...look, conversations: { train: 9_500, heldOut: 500 } }])
      assert.deepEqual(heldOutFacts(stateAfter(other)), [])
    // The live page gets this state.
    assert.doesNotMatch(JSON.stringify(stateAfter({ ...look, isPrivate: true })), /chats/)
  })

  it('is trained on with a share of 0: conversations, plain text and samples', async () => {
    assert.deepEqual((await read('chats.jsonl', none)).conversations, { train: 100, heldOut: 0 })
    const text = await read(place.text(), none)
    assert.deepEqual([text.trainTokens, text.heldOutTokens], [text.bytes, 0])
    const { tokens } = await loadDataset(runWith(none, 'run.model.kind=mlp'), 'builtin')
    assert.equal(tokens.heldOut.length, 0)
  })

  it('is still not trained on if it is a test set', async () => {
    const { conversations, leftOut } = await read('split', none)
    assert.deepEqual(conversations, { train: 100, heldOut: 0 })
    assert.deepEqual(leftOut, [{ path: at('split/test.jsonl'), why: 'for validation, which is off' }])
  })

  it('is not needed by a stream of conversations', async () => {
    const { isPart, heldOutTokens } = await read('chats.jsonl', none, 'run.data.tokens=2000')
    assert.deepEqual([isPart, heldOutTokens], [true, 0])
  })

  it('is required by settings that depend on it', async () => {
    for (const setting of ['run.stop.loss=1', 'run.validation.by=anser', 'run.merge=better'])
      assert.throws(() => runWith(none, setting), /because there is no validation loss/)
    assert.match((await place.run('lab', 'solo', '--set', none)).stderr, /compares validation losses/)
  })

  it('is not needed to fine-tune, show answers, evaluate or report', async () => {
    await saveModel(at('model'), chatModel)
    const data = ['--corpus', 'chats.jsonl', '--engine', 'onnx-cpu']
    const briefly = ['--stop-after', '2', '--set', 'run.localSteps=2', '--threads', '1', '--out', 'run']
    const { code, stdout, stderr } = await place.run(
      'up',
      'finetune',
      '--from',
      'model',
      ...data,
      ...briefly,
      '--set',
      none,
    )
    assert.equal(code, 0, stderr)
    assert.match(stdout + stderr, /heldOut: 0, keeping the best version is off/)
    assert.match(stdout, /validation +off, as nothing is held out.*training questions.*Bird 0\?/s)
    assert.doesNotMatch(stdout + stderr, /Could not|\bNaN\b/)
    assert.ok(JSON.parse((await place.run('eval', 'run', ...data, '--json')).stdout).loss > 0)
    const { page } = await writeReport(at('run'), at('report'), () => {})
    assert.match(readFileSync(page, 'utf8'), /Training loss against/)
  })
})
