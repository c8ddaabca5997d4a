// The validation set represents all of the data, and shares no example with what any stage trains on.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openSplit, openTokens } from '../../../src/base/node/token-file.js'
import { confidenceInterval } from '../../../src/base/statistics.js'
import { idOf, type TokenArray, type TokenFile } from '../../../src/base/tokens.js'
import { silentListener } from '../../../src/data/corpus/source.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { withoutIdentity } from '../../../src/peer/dataset/site-dataset.js'
import { validationSize } from '../../../src/peer/dataset/validation-size.js'
import { asNextStage } from '../../../src/peer/stages/succession.js'
import { createDataLoader } from '../../../src/protocol/inner/reading.js'
import type { CorpusSummary } from '../../../src/protocol/ports/corpus-summary.js'
import { usesLastVersion } from '../../../src/protocol/recipe/choices.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { textLines } from '../../../src/views/terminal/corpus-text.js'
import { jsonLines } from '../../data/chat/marked.js'
import { withFiles } from '../../data/files.js'

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const chats = (numbers: readonly number[]) =>
  jsonLines(...numbers.map((n) => ({ prompt: `#${n}?`, completion: 'yes' })))
const rows = (numbers: readonly number[]) => jsonLines(...numbers.map((n) => ({ text: `Where is #${n}?` })))
const lines = (numbers: readonly number[]) => numbers.map((n) => `Where is the bird #${n}?\n`).join('')

function numbersIn(tokens: TokenArray | TokenFile): number[] {
  const text = byteTokenizer.decode(openTokens(tokens).subarray(0, tokens.length).map(idOf))
  return [...text.matchAll(/#(\d+)\?/g)].map(([, number]) => Number(number))
}

const template = '{% for m in messages %}{{ m.content }};{% endfor %}'

async function load(files: Record<string, string>, data: object = {}) {
  const run = runSchema.parse({ model: { context: 16 }, data: { shards: 1, template, ...data } })
  const looks: CorpusSummary[] = []
  const datasets: Awaited<ReturnType<typeof loadDataset>>[] = []
  await withFiles(files, async (folder) => {
    const listener = { ...silentListener, found: (look: CorpusSummary) => looks.push(look) }
    datasets.push(await loadDataset(run, folder, listener, { texts: join(folder, '.texts') }))
  })
  const [dataset] = datasets
  return {
    run,
    dataset,
    look: looks[0],
    train: numbersIn(dataset.sample ?? dataset.tokens.train),
    held: numbersIn(dataset.tokens.heldOut),
  }
}
type Loaded = Awaited<ReturnType<typeof load>>

const inBoth = (some: readonly number[], others: readonly number[]) => some.filter((n) => others.includes(n))

describe('A validation file', () => {
  const files = (write = chats) => ({
    'train.jsonl': write(range(197, 240)),
    'test.jsonl': write(range(0, 200)),
  })

  for (const write of [chats, rows]) {
    it(`of ${write.name} is kept whole, and its overlap with the training file is counted`, async () => {
      const { held, look } = await load(files(write))
      assert.deepEqual(held, range(0, 200))
      assert.match(
        textLines(look).join('\n'),
        /holds out the 200 examples.*warning: .* 3 of the 200 validation examples/s,
      )
    })

    it(`of ${write.name} is sampled from start to end if the corpus is streamed`, async () => {
      const { held } = await load(files(write), { tokens: 8_000 })
      assert.equal(new Set(held.map((n) => Math.floor(n / 50))).size, 4)
    })
  }

  it('is sampled from start to end if it is very large', async () => {
    const long = jsonLines(...range(0, 1_200).map((n) => ({ text: `#${n}?`.padEnd(2_000, '.') })))
    const { held, look } = await load({ 'train.jsonl': rows(range(0, 9)), 'test.jsonl': long })
    assert.deepEqual(look.validationFiles, { examples: 1_200, kept: held.length, overlap: 0 })
    assert.ok(held.length < 1_100 && held[0] < 10 && held[held.length - 1] > 1_190)
  })

  it('is measured whole, or by a sample of single conversations whose size is reported', async () => {
    const { run, dataset } = await load(files())
    const measured = (batches: number) => {
      const held = createDataLoader(openSplit(dataset.tokens), 17).heldOut(2, batches)
      const numbers = range(0, held.count).flatMap((at) =>
        held.conversationsAt!(at).flat().flatMap(numbersIn),
      )
      const asked = { inner: { ...run.inner, batch: 2 }, validation: { ...run.validation, batches } }
      assert.deepEqual(validationSize(asked, dataset, 17), {
        measured: numbers.length,
        of: 200,
        unit: 'conversations',
      })
      return numbers
    }
    assert.equal(new Set(measured(100)).size, 200)
    // Two rows of neighbours would reach into four tenths at most.
    assert.ok(new Set(measured(1).map((n) => Math.floor(n / 20))).size > 5)
  })

  it("leaves no hash in a federated run's genesis", async () => {
    const { manifest } = (await load({ 'train.jsonl': chats([1, 2]), 'test.jsonl': chats([3]) })).dataset
    assert.ok(!JSON.stringify(withoutIdentity(manifest)).includes(manifest.heldOutBy!.rule))
  })
})

describe('Examples that are held out by their hash', () => {
  for (const write of [chats, rows])
    it(`stay on their side when ${write.name} are repeated, reordered and added`, async () => {
      const first = await load({ 'a.jsonl': write(range(0, 100)) })
      const second = await load({ 'a.jsonl': write([...range(0, 400).reverse(), ...range(0, 100)]) })
      assert.equal(second.train.length + second.held.length, 500)
      assert.deepEqual(inBoth(second.held, [...first.train, ...second.train]), [])
      assert.ok(inBoth(first.held, second.held).length > 0)
    })

  it('are the same passages after a long text has grown at both ends', async () => {
    const first = await load({ 'a.txt': lines(range(500, 20_000)) })
    const second = await load({ 'a.txt': lines(range(0, 25_000)) })
    assert.equal(second.train.length + second.held.length, 25_000)
    assert.ok(Math.abs(second.held.length / 25_000 - 0.05) < 0.03)
    assert.deepEqual(inBoth(second.held, first.train), [])
  })

  it('do not depend on the chat template', async () => {
    const files = { 'a.jsonl': chats(range(0, 60)) }
    assert.deepEqual((await load(files, { template: `>${template}` })).held, (await load(files)).held)
  })

  it('leave neither side of a tiny dataset empty', async () => {
    for (const heldOut of [0.001, 0.5])
      for (const first of range(0, 8)) {
        const { train, held } = await load({ 'a.jsonl': chats([first, first + 1]) }, { heldOut })
        assert.deepEqual([train.length, held.length], [1, 1])
      }
  })

  it('are copies of training examples only if there are no others, with a warning', async () => {
    const { held, look } = await load({ 'a.jsonl': chats(range(0, 40).map((n) => n % 2)) })
    assert.equal(held.length, 2)
    assert.match(look.warnings.join(), /too few different conversations/)
  })

  it('let a later stage stop early, unless an earlier one may have trained on them', async () => {
    const files = { 'a.jsonl': chats(range(0, 80)) }
    const [usual, larger] = [await load(files), await load(files, { heldOut: 0.2 })]
    const tiny = await load({ 'a.jsonl': chats(usual.train.slice(0, 3)) })
    const withFile = await load({ 'train.jsonl': chats([1, 2]), 'test.jsonl': chats([3]) })
    const stopsEarly = (...stages: Loaded[]) =>
      !usesLastVersion(
        stages
          .map(({ run, dataset }) => ({ run, data: dataset.manifest }) as Genesis)
          .reduce((previous, next) => asNextStage(next, previous, () => new Uint8Array())),
      )
    assert.ok(stopsEarly(tiny, usual, usual) && stopsEarly(withFile, withFile))
    for (const stages of [
      [usual, larger],
      [usual, tiny],
      [larger, usual, usual],
      [withFile, usual],
      [usual, withFile],
    ])
      assert.ok(!stopsEarly(...stages))
  })
})

describe('The confidence interval of an accuracy', () => {
  it("is Wilson's, which has a width even if all answers are right", () => {
    const rounded = (right: number, of: number) =>
      confidenceInterval(right, of)
        .map((end) => end.toFixed(3))
        .join(' ')
    assert.deepEqual(
      [rounded(50, 100), rounded(0, 20), rounded(22, 22)],
      ['0.404 0.596', '0.000 0.161', '0.851 1.000'],
    )
  })
})
