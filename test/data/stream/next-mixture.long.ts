// A stream that goes on as another mixture.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { nextMixture, type ReadStream } from '../../../src/data/stream/next-mixture.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import type { Cursor } from '../../../src/protocol/inner/token-stream.js'
import { mapSources } from '../../../src/protocol/swarmfile/mixture.js'
import { datasetFolder, documents, jsonLines, namesIn, openStream } from './streams.js'

describe('The next mixture of a stream', () => {
  const write = datasetFolder()
  /** Each source has letters of its own, by which its tokens are found in a block. */
  const [web, code] = [documents('web', 12_000), documents('code', 12_000)]
  const files = {
    'web.jsonl': jsonLines(
      web.map((text) => `<${text.replace(/[< >]/g, '').replace(/\d/g, (n) => 'abcdfhijkl'[+n])}`),
    ),
    'code.jsonl': jsonLines(code.map((text) => text.toUpperCase().replaceAll(/[< >]/g, '_'))),
  }
  const webIn = (text: string) => text.replace(/[^a-z]/g, '')

  /** Reads some blocks of the only shard, and tells the next stage of a cursor that is two blocks behind. */
  async function stage(
    corpus: string,
    blocks: number,
    blockTokens: number,
    before?: ReadStream,
    heldOut = 0,
  ) {
    let cursor: Cursor = { block: 0, places: [] }
    const stream = await openStream(
      mapSources(corpus, (name) => join(write(), name)),
      {
        ...{ shards: 1, blockTokens, heldOut },
        relist: (list) => {
          const next = before && nextMixture(before, list)
          cursor = { block: 0, places: next?.places[0] ?? [] }
          return next?.list ?? list
        },
      },
    )
    const [reader, read] = [stream.newReader(), []] as [
      ReturnType<typeof stream.newReader>,
      Awaited<ReturnType<typeof stream.blocksOf>>,
    ]
    while (read.length < blocks) read.push(await reader.read(0, read.at(-1)?.next ?? cursor))
    const reading = [{ places: read.at(-3)?.next.places ?? cursor.places, tokens: 2 * blockTokens }]
    const { list } = stream
    return {
      ...stream,
      text: stream.textOf(read),
      after: { list, blockTokens, tokenizer: byteTokenizer, reading },
    }
  }

  it('reads each source on at the very token, whatever its weight and place, also after a stage without it', async () => {
    write(files)
    const first = await stage('web.jsonl=3,code.jsonl=1', 2, 2 ** 18)
    const second = await stage('code.jsonl=9,web.jsonl=1', 3, 2 ** 14, first.after)
    const third = await stage('code.jsonl', 3, 2 ** 14, second.after)
    const fourth = await stage('web.jsonl', 3, 2 ** 14, third.after)
    const read = [first, second, third, fourth].map(({ text }) => webIn(text)).join('')
    const straight = webIn((await stage('web.jsonl=3,code.jsonl=1', 3, 2 ** 18)).text)
    assert.ok(webIn(fourth.text).length > 40_000 && read.length < straight.length)
    assert.ok(straight.startsWith(read))
  })

  it('does not train on what an earlier source held out, and knows which sources came late', async () => {
    write({ 'web.jsonl': jsonLines(web.slice(0, 1_000)), 'best.jsonl': jsonLines(web.slice(0, 900)) })
    const first = await stage('web.jsonl', 2, 2 ** 12, undefined, 0.1)
    const second = await stage('best.jsonl', 20, 2 ** 12, first.after)
    const [held, read] = [namesIn(byteTokenizer.decode(first.heldOut)), new Set(namesIn(second.text))]
    assert.ok(held.length > 50 && read.size > 700)
    assert.deepEqual(
      held.filter((name) => read.has(name)),
      [],
    )
    const third = await stage('web.jsonl=1,best.jsonl=1', 2, 2 ** 12, second.after, 0.1)
    assert.deepEqual(
      third.list.sources.map(({ isLate }) => isLate),
      [undefined, true],
    )
  })
})
