// A model's folder is rounded to a base once, and again only if either has changed.
import assert from 'node:assert/strict'
import { readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { silentListener } from '../../../src/data/corpus/source.js'
import { cacheFrozenBase } from '../../../src/peer/checkpoints/frozen-base.js'
import { openStoredModel } from '../../../src/peer/checkpoints/stored-model.js'
import { cachedBase } from '../../../src/peer/pretrained/base-file.js'
import type { BaseBits } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { Workplace } from '../../cli/processes.js'
import { withOwnCache } from '../../support/own-cache.js'
import { baseModel, saveModel } from './model-folder.js'

describe("The base of a model's folder", () => {
  const place = new Workplace()
  after(() => place.remove())
  withOwnCache()
  const saved = (name: string) => saveModel(join(place.folder, name), baseModel)

  async function rounded(folder: string, bits: BaseBits = 16) {
    let isNew = false
    const rounding = () => {
      isNew = true
    }
    const base = await cacheFrozenBase(await openStoredModel(folder), bits, { ...silentListener, rounding })
    return { base, isNew }
  }

  it('is rounded once for each number of bits', async () => {
    const folder = await saved('once')
    const [first, second, small] = [await rounded(folder), await rounded(folder), await rounded(folder, 4)]
    assert.deepEqual([first.isNew, second, small.isNew], [true, { base: first.base, isNew: false }, true])
    assert.ok(small.base.bytes < first.base.bytes)
  })

  it('is rounded again if it is missing or damaged', async () => {
    const folder = await saved('lost')
    const { base } = await rounded(folder)
    for (const harm of [rmSync, (path: string) => writeFileSync(path, new Uint8Array(base.bytes))]) {
      harm(cachedBase(base))
      assert.deepEqual(await rounded(folder), { base, isNew: true })
    }
  })

  it('follows weights that were replaced by others of the same size and date', async () => {
    const folder = await saved('changed')
    const { base } = await rounded(folder)
    const [weights, other] = ['model.safetensors', 'other'].map((name) => join(folder, name))
    const { atime, mtime } = statSync(weights)
    writeFileSync(other, readFileSync(weights).fill(0, statSync(weights).size - 64))
    utimesSync(other, atime, mtime)
    renameSync(other, weights)
    assert.notEqual((await rounded(folder)).base.content, base.content)
  })
})
