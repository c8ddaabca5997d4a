// The document mask: what a run with it computes, and which runs can have it.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { overrideTokenizer } from '../../../src/data/tokenizers/tokenizer.js'
import type { Dataset } from '../../../src/peer/dataset/dataset.js'
import { unknownData } from '../../../src/peer/dataset/dataset.js'
import { fittedRun } from '../../../src/peer/dataset/fitted-run.js'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { runFigures, trainerSetup } from '../../../src/peer/setup.js'
import { maskedRowSize, withDocumentMask } from '../../../src/protocol/inner/document-mask.js'
import { listsOf } from '../../../src/protocol/inner/packed-row.js'
import { createDataLoader } from '../../../src/protocol/inner/reading.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { oneThread } from '../pairs/virtual.js'

const end = 0
const tokenizer = overrideTokenizer(byteTokenizer, { endOfText: end })
const tokensOf = (text: string) => Uint16Array.from(Buffer.from(text.replaceAll('|', '\0')))

const datasetOf = (heldOut: string): Dataset => ({
  ...unknownData,
  tokenizer,
  tokens: { train: tokensOf('Geese fly.|'.repeat(100)), heldOut: tokensOf(heldOut), vocabulary: 256 },
})

const fitted = (dataset: Dataset, ...set: string[]) =>
  fittedRun(readSwarmFile('solo', ['run.model.preset=nano', 'run.model.context=16', ...set]).run, dataset)

/** The validation loss of a model with large random weights, on one window of text. */
async function lossOn(window: string, ...set: string[]): Promise<number> {
  const dataset = datasetOf(window)
  const run = fitted(dataset, ...set)
  const trainer = await openTrainer(
    trainerSetup({ run }, dataset, runFigures({ run }, dataset), oneThread),
    assert.fail,
  )
  try {
    const theta = (await trainer.initial()).map((value, i) => value + 0.3 * Math.sin(i * i))
    return (await trainer.evaluate(theta, 1)).loss
  } finally {
    await trainer.close()
  }
}

describe('The document mask', () => {
  it('keeps every target of a window, and lets no token see an earlier document', async () => {
    const windows = fc.array(fc.nat(2), { minLength: 2, maxLength: 24 })
    await fc.assert(
      fc.property(windows, (ids) => {
        const [window, context] = [Uint16Array.from(ids), ids.length - 1]
        const plain = createDataLoader({ train: window, heldOut: window }, ids.length)
        const row = listsOf(withDocumentMask(plain, context, end).heldOut(1, 1).at(0), maskedRowSize(context))
        assert.deepEqual([...row.targets], ids.slice(1))
        for (const [at, slot] of row.sources.entries()) {
          const seen = row.ids.filter((_, other) => other <= slot && slot <= other + row.reaches[other])
          assert.deepEqual([...seen], ids.slice(Math.max(0, ids.lastIndexOf(end, at)), at + 1))
        }
      }),
    )
  })

  for (const kind of ['gpt', 'llama'])
    it(`makes the loss of a ${kind} independent of the order of documents`, async () => {
      const differenceWith = async (mask: boolean) => {
        const set = [`run.model.kind=${kind}`, `run.data.documentMask=${mask}`]
        return Math.abs(
          (await lossOn('|geese|wild swan|', ...set)) - (await lossOn('|wild swan|geese|', ...set)),
        )
      }
      assert.ok((await differenceWith(true)) < 1e-5)
      assert.ok((await differenceWith(false)) > 1e-3)
    })

  it('names the cause if a run cannot have it', () => {
    const [dataset, mask] = [datasetOf(''), 'run.data.documentMask']
    assert.throws(() => fitted({ ...dataset, tokenizer: byteTokenizer }, `${mask}=true`), /has no end token/)
    assert.throws(() => fitted(dataset, `${mask}=256`), /has no token 256/)
    assert.throws(
      () => fitted(dataset, `${mask}=true`, 'run.model.kind=own', 'run.model.module=peers/own-model.mjs'),
      /gpt and llama/,
    )
    assert.equal(fitted({ ...dataset, tokenizer: byteTokenizer }, `${mask}=10`).data.documentMask, 10)
  })
})
