// Nothing of a dataset is lost by default, and `skein data` foretells what `skein up` does, in real processes.
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { docxOf, pdfOf } from '../data/documents/written.js'
import { Workplace } from './processes.js'

const brief = ['run.model.preset=nano', 'run.stop={steps: 2}'].flatMap((one) => ['--set', one])
const jsonLines = (records: readonly object[]) => records.map((one) => JSON.stringify(one)).join('\n')
const short = Array.from({ length: 200 }, (_, i) => ({ question: `Where is ${i}?`, answer: `Lake ${i % 7}` }))
const withLong = (tokens: number) =>
  jsonLines([...short, { question: 'Tell me all.', answer: 'They fly. '.repeat(tokens / 10) }])

describe('A dataset', () => {
  const place = new Workplace()
  after(() => place.leave())
  const up = (out: string, ...args: string[]) =>
    place.run('up', 'solo', ...brief, '--listen', '127.0.0.1', '--threads', '1', '--out', out, ...args)
  const genesisOf = (out: string) => JSON.parse(readFileSync(join(place.folder, out, 'genesis.json'), 'utf8'))
  function write(files: Readonly<Record<string, string | Buffer>>): void {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(place.folder, name)), { recursive: true })
      writeFileSync(join(place.folder, name), content)
    }
  }

  it('has its one long conversation trained on whole', async () => {
    write({ 'long.jsonl': withLong(700) })
    assert.match((await place.run('data', 'long.jsonl')).stdout, /left out +nothing/)
    const { code, stdout } = await up('long', '--corpus', 'long.jsonl')
    assert.equal(code, 0)
    assert.doesNotMatch(stdout, /leaves out/)
    assert.ok(genesisOf('long').data.packing.row.targets > 700)
  })

  it('with a conversation beyond the context gets the same account from data and up', async () => {
    write({ 'longer.jsonl': withLong(8_400) })
    assert.equal((await up('narrow', '--corpus', place.text(), '--set', 'run.model.context=128')).code, 0)
    for (const [context, ...from] of [['96'], ['128', '--from', 'narrow']]) {
      const told = [
        await place.run('data', 'longer.jsonl', ...from),
        await up(`cut-${context}`, '--corpus', 'longer.jsonl', ...from),
      ].map(({ stdout }) => stdout.match(/1 conversation: only what.*|1 of 201 conversations.*/g))
      assert.equal(told[0]?.length, 2)
      assert.match(told[0][0], new RegExp(`context of ${context} tokens`))
      assert.deepEqual(told[0], told[1])
    }
  })

  const sentences = (what: string) => Array.from({ length: 30 }, (_, i) => `The ${what} flew to lake ${i}.`)
  const wordOf = (what: string) => docxOf(`<w:p><w:r><w:t>${sentences(what).join(' ')}</w:t></w:r></w:p>`)

  it('loses a document of the same name only if it has the same text', async () => {
    write({
      'notes/same.docx': wordOf('geese'),
      'notes/same.pdf': pdfOf([sentences('geese')]),
      'notes/other.docx': wordOf('ducks'),
      'notes/other.pdf': pdfOf([sentences('swans')]),
    })
    const { leftOut, documents } = JSON.parse((await place.run('data', 'notes', '--json')).stdout)
    assert.deepEqual([documents, leftOut.map(({ path }: { path: string }) => path)], [3, ['notes/same.pdf']])
    assert.match((await up('copies', '--corpus', 'notes')).stdout, /: 3 documents/)
  })

  it('is refused if much of it cannot be read, until it is converted', async () => {
    const old = Buffer.from('\xd0\xcf\x11\xe0'.padEnd(5_000, '\0'), 'latin1')
    const text = (what: string) => sentences(what).join('\n').repeat(3)
    write({ 'old/a.txt': text('geese'), 'old/b.doc': old, 'old/scan.pdf': pdfOf([[]]) })
    const [listed, refused] = [await place.run('data', 'old'), await up('refused', '--corpus', 'old')]
    assert.match(listed.stdout, /left out +old\/scan\.pdf.*old\/b\.doc/s)
    for (const { code, stdout, stderr } of [listed, refused]) {
      assert.notEqual(code, 0)
      assert.match(stdout + stderr, /2 of the 3 files in old cannot be read.*b\.doc.*save it as plain text/s)
    }
    write({ 'old/b.txt': text('ducks') })
    rmSync(join(place.folder, 'old/scan.pdf'))
    assert.equal((await up('refused', '--corpus', 'old')).code, 0)
  })

  it('is refused if many of its conversations need images, but not if they are filtered on purpose', async () => {
    const messages = [
      { role: 'user', content: [{ type: 'image_url', image_url: { url: 'goose.png' } }] },
      { role: 'assistant', content: 'A goose.' },
    ]
    write({
      'parts.jsonl': jsonLines([...short, ...short.map(() => ({ messages }))]),
      'column.jsonl': jsonLines([...short, ...short.map((one) => ({ ...one, image: 'goose.png' }))]),
      'rated.jsonl': jsonLines([...short, ...short.map((one) => ({ ...one, label: false }))]),
    })
    for (const corpus of ['parts.jsonl', 'column.jsonl']) {
      const { code, stdout, stderr } = await up('images', '--corpus', corpus)
      assert.notEqual(code, 0)
      assert.match(stdout + stderr, /200 of the 400 conversations in \S+ cannot be learned.*image/)
    }
    assert.equal((await place.run('data', 'rated.jsonl')).code, 0)
  })
})
