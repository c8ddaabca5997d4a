// Everything that a sweep needs is checked before its first run starts.
import assert from 'node:assert/strict'
import { checkRuns } from '../../../src/lab/experiments/preflight.js'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../../src/protocol/swarmfile/parse-sweep.js'
import { four } from './trials.js'

describe('The preflight check of a sweep', () => {
  const look = (vary: string) =>
    checkRuns(
      parseSweep(
        new SwarmDocument(`${four}sweep: { vary: { size: { usual: {}, ${vary} } } }\n`, 'x.yaml'),
        false,
      ),
      'x.yaml',
    )

  it('accepts a valid sweep', () => look('long: { run.localSteps: { tune: [3, 4] } }'))

  it('reports the progress of reading the text, and then of tokenizing it', async () => {
    const told = new Map<string, number>()
    const sweep = parseSweep(new SwarmDocument(four, 'x.yaml'), false)
    await checkRuns(sweep, 'x.yaml', (share, doing) => told.set(doing, share))
    assert.deepEqual([...told.keys()], ['reading the dataset', 'tokenizing the dataset'])
    assert.equal(told.get('reading the dataset'), 1)
  })

  for (const [what, vary, expected] of [
    ['a missing text', '{ run.data.corpus: nowhere.txt }', /^x\.yaml, size odd: there is no corpus at nowh/],
    [
      'a missing checkpoint',
      '{ run.warmStart: nowhere }',
      /^x\.yaml, size odd: run\.warmStart: there is no check/,
    ],
    ['a context longer than the text', '{ run.model.context: 90000 }', /^x\.yaml, size odd: /],
  ] as const)
    it(`rejects ${what}, naming the file and the setting`, () =>
      assert.rejects(look(`odd: ${vary}`), { name: 'UserError', message: expected }))
})
