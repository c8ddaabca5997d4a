// `skein eval` on a run's validation file gives the run's validation loss, in real processes.
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Workplace } from './processes.js'

const nano = ['solo', '--set', 'run.model.preset=nano', '--set', 'run.stop={versions: 2}']
const local = ['--listen', '127.0.0.1', '--threads', '1']
/** Eight windows of the model's context, in bytes. Validation leaves out an incomplete batch, and `eval` does not. */
const oneBatch = 8 * 32 + 1
const lines = (from: number, count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => `${line(from + i)}\n`).join('')

describe('skein eval on the validation file of a run', () => {
  const place = new Workplace()
  after(() => place.leave())

  async function evaluated(...args: string[]) {
    const { code, stdout, stderr } = await place.run('eval', ...args, '--json', '--threads', '1')
    assert.equal(code, 0, stderr)
    return { ...JSON.parse(stdout), stderr }
  }

  async function assertSameLoss(name: string, ending: string, texts: readonly string[], ...args: string[]) {
    mkdirSync(join(place.folder, `${name}-data`))
    const files = ['train', 'validation'].map((split) => `${name}-data/${split}.${ending}`)
    for (const [i, file] of files.entries()) writeFileSync(join(place.folder, file), texts[i])
    const up = await place.run('up', ...nano, ...local, '--corpus', `${name}-data`, '--out', name, ...args)
    assert.equal(up.code, 0, up.stderr)
    const validated = readFileSync(join(place.folder, name, 'events.jsonl'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
      .findLast(({ type }) => type === 'validated')
    const { loss } = await evaluated(name, '--corpus', files[1], '--checkpoint', 'last')
    assert.ok(Math.abs(loss - validated.loss) < 1e-4, `${loss} against ${validated.loss}`)
  }

  it("uses the run's document mask", () => {
    const bird = (i: number) => `goose ${i % 97} flies to lake ${i % 13}`
    const texts = [lines(0, 600, bird), lines(600, 12, bird).slice(0, oneBatch)]
    return assertSameLoss('masked', 'txt', texts, '--set', 'run.data.documentMask=10')
  })

  it('keeps the noise that the run keeps', () => {
    const code = (i: number) => `key ${i} = ${Buffer.from(`${i}`.repeat(70)).toString('base64')}Az09`
    const texts = [lines(100, 100, code), lines(200, 1, code).slice(0, oneBatch)]
    return assertSameLoss('noisy', 'txt', texts, '--noise', 'keep')
  })

  it("reads the run's columns", () => {
    const ticket = (i: number) => `Where is bird ${i}?,lake ${i % 3}`
    const texts = [lines(0, 40, ticket), lines(40, 6, ticket)].map((rows) => `text,place\n${rows}`)
    return assertSameLoss('table', 'csv', texts, '--prompt-column', 'text', '--answer-column', 'place')
  })

  it('still reads other columns, if they are named or the only ones, and text without any', async () => {
    writeFileSync(join(place.folder, 'other.csv'), 'question,answer\nWho flies?,Geese\n')
    assert.equal((await evaluated('table', '--corpus', 'other.csv')).answers, 1)
    for (const args of [['table-data/train.csv', '--column', 'text'], [place.text()]]) {
      const { answers, stderr } = await evaluated('table', '--corpus', ...args)
      assert.equal(answers, undefined)
      assert.doesNotMatch(stderr, /was requested/)
    }
  })
})
