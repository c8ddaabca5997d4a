// The progress that is reported while a dataset is read.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openCorpus } from '../../../src/data/corpus/corpus.js'
import { silentListener } from '../../../src/data/corpus/source.js'
import { parquetOf, withFiles } from '../files.js'

describe('The progress of reading Parquet', () => {
  it('follows the rows, even if they are all in one row group', () => {
    const text = Array.from({ length: 4_000 }, (_, i) => `Goose ${i} flies ${Math.sqrt(i)} miles.`)
    return withFiles({ 'geese.parquet': parquetOf({ text }, text.length) }, async (folder) => {
      const percents = new Set<number>()
      const reading = (share: number) => percents.add(Math.round(100 * share))
      await openCorpus({ corpus: join(folder, 'geese.parquet'), heldOut: 0 }, { ...silentListener, reading })
      assert.deepEqual([...percents], [0, 25, 50, 75, 100])
    })
  })
})
