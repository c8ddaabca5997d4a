// A finished run of f12dc7bc, which read the classes of `imdb` as 0 and 1, where today's reader gives neg and pos.
import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { openTokens } from '../../../src/base/node/token-file.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { withClassNumbers } from '../../../src/peer/upgrade/class-numbers.js'
import { parseGenesis } from '../../../src/protocol/swarmfile/genesis.js'
import { type RunConfig, runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { Workplace } from '../../cli/processes.js'
import { withOwnCache } from '../../support/own-cache.js'

const samples = fileURLToPath(new URL('test/e2e/compat/class-numbers/', packageRoot))
const genesisIn = (folder: string) => parseGenesis(readFileSync(join(folder, 'genesis.json'), 'utf8'))

/** The different answers that a run would learn. */
async function answersIn(name: string, run: RunConfig): Promise<string[]> {
  const { tokens, sample } = await loadDataset(run, join(samples, name))
  const train = openTokens(sample ?? tokens.train)
  const text = byteTokenizer.decode(train.subarray(0, train.length).filter((token) => token >= 0))
  return [...new Set(text.split('<|im_end|>').slice(0, -1))].sort()
}

describe('A model that has learned class numbers', () => {
  const { run, data } = genesisIn(join(samples, 'run'))
  let place: Workplace
  withOwnCache()
  beforeEach(() => {
    place = new Workplace()
    cpSync(samples, place.folder, { recursive: true })
  })
  afterEach(() => place.leave())

  async function skein(...args: string[]) {
    const ended = await place.start(...args).ended
    assert.equal(ended.code, 0, ended.stderr)
    return ended
  }

  it('goes on with numbers, also in a stream and in a quiz, unlike a later one', async () => {
    const upgraded = withClassNumbers(run, data)
    assert.deepEqual(await answersIn('imdb', upgraded), ['0', '1'])
    const streamed = { ...upgraded, data: { ...upgraded.data, tokens: 5_000 } }
    assert.match((await answersIn('imdb', streamed)).join(), /^(0|1|0,1)$/)
    assert.deepEqual(await answersIn('imdb', withClassNumbers(run, { ...data, rules: 5 })), ['neg', 'pos'])
    const quiz = runSchema.parse({ data: { shards: 1 } })
    assert.deepEqual(await answersIn('mmlu.parquet', withClassNumbers(quiz, data)), ['0', '1', '2', '3'])
    assert.deepEqual(await answersIn('mmlu.parquet', quiz), ['A', 'B', 'C', 'D'])
  })

  it('has the loss and the score that its release measured, whether or not the columns are named', async () => {
    for (const columns of [[], ['--prompt-column', 'text', '--answer-column', 'label']]) {
      const { stdout } = await skein('eval', 'run', '--corpus', 'imdb', ...columns, '--json')
      const { loss, answers, exactMatch } = JSON.parse(stdout)
      assert.deepEqual([loss.toFixed(3), answers, exactMatch], ['0.844', 60, 0.5])
    }
  })

  it('answers in numbers, and is compared with numbers', async () => {
    await skein('eval', 'run', '--corpus', 'imdb', '--answers', 'answers.jsonl')
    const written = readFileSync(join(place.folder, 'answers.jsonl'), 'utf8')
    assert.match(written, /"expected":"1"/)
    assert.match(written, /"answer":"0/)
    assert.doesNotMatch(written, /"expected":"(neg|pos)"/)
  })

  it('stays as it is when its finished run is resumed without a later end', async () => {
    const before = genesisIn(join(place.folder, 'pair'))
    const { stdout } = await skein('up', '--resume', '--out', 'pair', '--corpus', 'imdb')
    assert.match(stdout, /finished: 4 versions applied/)
    assert.deepEqual(genesisIn(join(place.folder, 'pair')), before)
  })

  it('keeps its numbers in the next stage of its run, on every peer', async () => {
    const up = place.start(
      'up',
      '--resume',
      '--out',
      'pair',
      '--corpus',
      'imdb',
      '--stop-after',
      '100000',
      '--json',
    )
    await up.shows(/"type":"applied"[^\n]*"worker":"rook"/)
    up.process.kill('SIGINT')
    await up.ended
    const { run, continues } = genesisIn(join(place.folder, 'pair'))
    assert.deepEqual([continues?.stage, await answersIn('imdb', run)], [2, ['0', '1']])
  })

  it('hands its numbers on with --from, unless names are asked for', async () => {
    const next = async (from: string, out: string, ...more: string[]) => {
      const columns = ['--prompt-column', 'text', '--answer-column', 'label']
      await skein(
        'up',
        'solo',
        '--from',
        from,
        '--corpus',
        'imdb',
        ...columns,
        '--stop-after',
        '1',
        '--out',
        out,
        ...more,
      )
      return answersIn('imdb', genesisIn(join(place.folder, out)).run)
    }
    assert.deepEqual(await next('run', 'second'), ['0', '1'])
    assert.deepEqual(await next('second', 'third'), ['0', '1'])
    assert.deepEqual(await next('run', 'named', '--set', 'run.data.classes=names'), ['neg', 'pos'])
  })
})
