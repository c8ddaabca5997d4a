// What is dropped from a text as noise, and what only looks like it.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { streamWithoutNoise, withoutNoise } from '../../../src/data/formats/noise.js'
import { accountOf, jsonLines } from '../chat/marked.js'
import { base64Of, wrapped } from '../documents/written.js'

const uri = `data:image/png;base64,${base64Of(90)}`
const svg = `<svg width="9">\n<svg x="1"><g/></svg>${'<path d="M0 0"/>\n'.repeat(900)}</svg>`
const header = 'Received: from a\n\tby b\nFrom: Bo\nX-Spam-Score: 0\n'
const noise = [
  uri,
  svg,
  header,
  base64Of(9_001),
  wrapped(base64Of(9_001)),
  wrapped(base64Of(57 * 9)),
  'data:image/svg+xml,%3Csvg%3E',
]
const text = [
  'ACGTacgt'.repeat(99),
  '3141592653'.repeat(99),
  '-'.repeat(300),
  `The key is ${base64Of(64)}.`,
  `https://example.org/${'Flight-of-2-geese/'.repeat(20)}`,
  `Begin with <svg width="9"> and ${'go on, '.repeat(99)} until </svg>.`,
  'From: Bo\nTo: Ada\nReceived: on Monday\nSubject: Grüße',
  'Write data:image/png;base64,... there.',
]
const cleaned = (all: string) => withoutNoise(all, new CorpusStats())

async function streamed(all: string, size = 2 ** 20): Promise<string> {
  const bytes = Buffer.from(all)
  async function* pieces() {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
  }
  let kept = ''
  for await (const piece of streamWithoutNoise(pieces(), new CorpusStats())) kept += Buffer.from(piece)
  return kept
}

describe('Noise', () => {
  it('is dropped without the words around it', () => {
    for (const one of noise) assert.equal(cleaned(`Grüße\n${one}\nThanks\n`), 'Grüße\n\nThanks\n')
    assert.equal(cleaned(`${header}Bo: Hello`), 'Bo: Hello')
    assert.equal(cleaned("Use 'data:image/svg+xml,%3Csvg%3E%3C/svg%3E' here."), "Use '' here.")
  })

  it('is not seen in text that resembles it', () => {
    for (const one of text) assert.equal(cleaned(one), one)
  })

  it('is dropped from cells and fields, but from conversations only if it is an embedded file', async () => {
    const expected = { texts: ['«A ()\n\n»'], account: ['1 base64 block, 142 B'] }
    assert.deepEqual(await accountOf('a.csv', `id,text\n1,"A (${uri})"`), expected)
    assert.deepEqual(await accountOf('a.jsonl', jsonLines({ text: `A (${uri})` })), expected)
    const { texts } = await accountOf('a.jsonl', jsonLines({ prompt: `Draw (${uri})`, answer: svg }))
    assert.deepEqual(texts, [`user:Draw ();assistant:«${svg};»`])
  })

  it('is found wherever the pieces of a file end', () =>
    fc.assert(
      fc.property(
        fc.array(fc.constantFrom(...noise, ...text)),
        fc.nat(9_000),
        fc.integer({ min: 999, max: 2 ** 20 }),
        async (parts, short, size) => {
          const start = 'ü'.repeat(2 ** 18 - short)
          const kept = parts.map((part) => (noise.includes(part) ? '' : part))
          assert.ok((await streamed([start, ...parts].join('\n\n'), size)) === [start, ...kept].join('\n\n'))
        },
      ),
      { numRuns: 40 },
    ))

  it('may be longer than any window', async () =>
    assert.equal(await streamed(`A (${uri}${base64Of(3_000).repeat(5_000)}) B`), 'A () B'))

  it('is looked for only once in a text that keeps beginning like it', async () => {
    for (const start of ['<svg a><', 'To: a\n', 'data:', 'a', `${'A'.repeat(60)}\n`]) {
      const all = start.repeat(2 ** 21 / start.length)
      assert.ok((await streamed(all)) === all, start)
    }
  })
})
