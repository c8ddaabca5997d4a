// Reads corpora from real files, and checks the errors for broken ones.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { symlinkSync } from 'node:fs'
import { symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { UserError } from '../../../src/base/user-error.js'
import { type Corpus, openCorpus } from '../../../src/data/corpus/corpus.js'
import { corpusSource, silentListener } from '../../../src/data/corpus/source.js'
import { parquetOf, wholeText, withFiles, zstdOf } from '../files.js'

const open = (corpus: string, column?: string): Promise<Corpus> =>
  openCorpus({ corpus, column, heldOut: 0.05 })
const textOf = ({ text }: Corpus): string =>
  new TextDecoder('utf-8', { ignoreBOM: true }).decode(wholeText(text))
const jsonLine = (text: string): string => `${JSON.stringify({ text, url: 'https://example.org' })}\n`

async function refusal(path: string): Promise<UserError> {
  const error = await open(path).then(
    () => assert.fail(`${path} was accepted`),
    (thrown: unknown) => thrown,
  )
  assert(error instanceof UserError, String(error))
  assert.equal(error.kind, 'data')
  assert(error.remedy.length > 0)
  return error
}

async function assertRefused(path: string, ...said: RegExp[]): Promise<void> {
  const { message } = await refusal(path)
  for (const words of [...said, new RegExp(path.replaceAll('.', '\\.'))]) assert.match(message, words)
}

describe('A text file', () => {
  it('is one document', () =>
    withFiles({ 'a.txt': 'Gänse\nfliegen' }, async (folder) => {
      const corpus = await open(join(folder, 'a.txt'))
      assert.equal(textOf(corpus), 'Gänse\nfliegen')
      assert.deepEqual(corpus.documentStarts, [0])
    }))

  it('loses its byte order mark', () =>
    withFiles({ 'a.txt': '\uFEFFgeese' }, async (folder) => {
      assert.equal(textOf(await open(join(folder, 'a.txt'))), 'geese')
    }))

  it('may be shorter than a byte order mark', () =>
    withFiles({ 'a.txt': 'a' }, async (folder) => {
      assert.equal(textOf(await open(join(folder, 'a.txt'))), 'a')
    }))

  it('can be gzipped', () =>
    withFiles({ 'a.txt.gz': gzipSync('geese') }, async (folder) => {
      assert.equal(textOf(await open(join(folder, 'a.txt.gz'))), 'geese')
    }))

  it('keeps characters that span two chunks of a large file', () => {
    const text = `a${'ä'.repeat(1_500_000)}`
    return withFiles({ 'a.txt': text }, async (folder) => {
      assert(textOf(await open(join(folder, 'a.txt'))) === text)
    })
  })

  it('is refused when it is missing, empty, binary or not UTF-8', () =>
    withFiles(
      {
        'empty.txt': '',
        'zero.txt': 'abc\0def',
        'late-zero.txt': `${'geese\n'.repeat(20_000)}\0`,
        'wrong-byte.txt': Buffer.concat([Buffer.from('Gänse über Gänse'), Uint8Array.of(0xff)]),
        'cut.txt': Buffer.from('Gänse und Gä').subarray(0, -1),
      },
      async (folder) => {
        await assertRefused(join(folder, 'none.txt'), /there is no corpus/)
        await assertRefused(join(folder, 'empty.txt', 'a'), /a part of the path is a file/)
        await assertRefused(join(folder, 'empty.txt'), /is empty/)
        await assertRefused(join(folder, 'zero.txt'), /has a zero at byte 3/)
        await assertRefused(join(folder, 'late-zero.txt'), /has a zero at byte 120000/)
        await assertRefused(join(folder, 'wrong-byte.txt'), /not UTF-8 text: invalid byte at 19/)
        await assertRefused(join(folder, 'cut.txt'), /last character is incomplete/)
      },
    ))

  it('is refused if it cannot be read', () =>
    withFiles({}, async (folder) => {
      await symlink('loop.txt', join(folder, 'loop.txt'))
      await assertRefused(join(folder, 'loop.txt'), /cannot be read: ELOOP/)
      await assertRefused('/dev/null', /neither a file nor a folder/)
    }))
})

describe('A JSON file that is one list', () => {
  it('gives one document per object or string with text', () =>
    withFiles(
      {
        'a.json': JSON.stringify(
          [
            { text: 'one, "two" [\\' },
            'three\n',
            { text: null },
            { text: ' ' },
            { text: 'vier €', n: [1, { a: ']' }] },
          ],
          null,
          2,
        ),
        'b.json': '\ufeff [{"body":"one"}]\n',
      },
      async (folder) => {
        const corpus = await open(join(folder, 'a.json'))
        assert.equal(textOf(corpus), 'one, "two" [\\\n\nthree\n\nvier €\n\n')
        assert.equal(corpus.documentStarts.length, 3)
        assert.equal(textOf(await open(join(folder, 'b.json'), 'body')), 'one\n\n')
      },
    ))

  it('gives the same text as JSON Lines, gzipped or not', () => {
    const lines = Array.from({ length: 20_000 }, (_, i) => jsonLine(`goose number ${i}, ümläut`))
    const list = `[${lines.join(',')}]`
    return withFiles(
      { 'a.jsonl': lines.join(''), 'b.json': list, 'c.json.gz': gzipSync(list) },
      async (folder) => {
        const [plain, ...others] = await Promise.all(
          ['a.jsonl', 'b.json', 'c.json.gz'].map((name) => open(join(folder, name))),
        )
        for (const other of others)
          assert.deepEqual([other.text, other.documentStarts], [plain.text, plain.documentStarts])
      },
    )
  })

  it('is refused with the number of the bad element', () =>
    withFiles(
      {
        'no-text.json': '["a", {"body":"b"}]',
        'number.json': '[1]',
        'comma.json': '["a",]',
        'bracket.json': '["a", {]]',
        'cut.json': '["a", {"text":"b',
        'two.json': '["a"]\n["b"]',
        'more.json': '["a"], "b"',
        'object.json': '["a"] {"text":"b"}',
        'none.json': '[ ]',
      },
      async (folder) => {
        await assertRefused(join(folder, 'no-text.json'), /element 2 .* no `text` string/)
        await assertRefused(join(folder, 'number.json'), /element 1 .* no `text` string/)
        await assertRefused(join(folder, 'comma.json'), /element 2 .* is not JSON/)
        await assertRefused(join(folder, 'bracket.json'), /element 2 .* is not JSON/)
        await assertRefused(join(folder, 'cut.json'), /ends in the middle of its list/)
        await assertRefused(join(folder, 'two.json'), /continues after the end of its list/)
        await assertRefused(join(folder, 'more.json'), /continues after the end of its list/)
        await assertRefused(join(folder, 'object.json'), /continues after the end of its list/)
        await assertRefused(join(folder, 'none.json'), /is empty/)
      },
    ))
})

describe('JSON Lines', () => {
  it('give one document per line, each followed by an empty line', () =>
    withFiles(
      { 'a.jsonl': `${jsonLine('one\ntwo\n\n')}\n${jsonLine(' ')}{"text":"three"}` },
      async (folder) => {
        const corpus = await open(join(folder, 'a.jsonl'))
        assert.equal(textOf(corpus), 'one\ntwo\n\nthree\n\n')
        assert.deepEqual(corpus.documentStarts, [0, 9])
      },
    ))

  it('may have rows without text, which are left out', () =>
    withFiles({ 'a.jsonl': `{"text":null}\n${jsonLine('one')}` }, async (folder) => {
      assert.equal(textOf(await open(join(folder, 'a.jsonl'))), 'one\n\n')
    }))

  it('give the same text when gzipped, even in several members', () => {
    const lines = Array.from({ length: 40_000 }, (_, i) => jsonLine(`goose number ${i}, ümläut`))
    const [a, b] = [lines.slice(0, 7).join(''), lines.slice(7).join('')]
    return withFiles(
      {
        'a.jsonl': a + b,
        'b.jsonl.gz': gzipSync(a + b),
        'c.json.gz': Buffer.concat([gzipSync(a), gzipSync(b)]),
      },
      async (folder) => {
        const [plain, one, two] = await Promise.all(
          ['a.jsonl', 'b.jsonl.gz', 'c.json.gz'].map((name) => open(join(folder, name))),
        )
        assert.equal(plain.documentStarts.length, 40_000)
        assert.deepEqual([one.text, one.documentStarts], [plain.text, plain.documentStarts])
        assert.deepEqual([two.text, two.documentStarts], [plain.text, plain.documentStarts])
      },
    )
  })

  it('are refused with the number of the bad line', () =>
    withFiles(
      {
        'no-text.jsonl': `${jsonLine('a')}{"body":"b"}\n`,
        'number.jsonl': '{"text":1}',
        'array.jsonl': `\n\n["text"]\n["text"]`,
        'not-json.jsonl': `${jsonLine('a')}hello\n`,
        'wrong-byte.jsonl': Buffer.concat([
          Buffer.from(jsonLine('a')),
          Buffer.from('"Gänse'),
          Uint8Array.of(0xff, 0x22),
        ]),
        'blank.jsonl': '\n\n',
      },
      async (folder) => {
        await assertRefused(join(folder, 'no-text.jsonl'), /line 2 .* no `text` string/)
        await assertRefused(join(folder, 'number.jsonl'), /line 1 .* no `text` string/)
        await assertRefused(join(folder, 'array.jsonl'), /line 3 .* no `text` string/)
        await assertRefused(join(folder, 'not-json.jsonl'), /line 2 .* is not JSON/)
        await assertRefused(join(folder, 'wrong-byte.jsonl'), /invalid byte at/)
        await assertRefused(join(folder, 'blank.jsonl'), /is empty/)
      },
    ))

  it('are refused when their gzip is cut short or damaged', () => {
    const whole = gzipSync(Array.from({ length: 2000 }, (_, i) => jsonLine(`goose ${i}`)).join(''))
    const damaged = Buffer.from(whole)
    damaged[damaged.length >> 1] ^= 0xff
    return withFiles(
      { 'cut.jsonl.gz': whole.subarray(0, -9), 'damaged.jsonl.gz': damaged },
      async (folder) => {
        await assertRefused(join(folder, 'cut.jsonl.gz'), /not a complete gzip file/)
        await assertRefused(join(folder, 'damaged.jsonl.gz'), /not a complete gzip file|line \d+/)
      },
    )
  })
})

describe('A folder', () => {
  it('is read in the order of its paths, without hidden and binary files', () =>
    withFiles(
      {
        'b.txt': 'second',
        'a/z.txt': 'first\n',
        'c.jsonl': jsonLine('third'),
        '.hidden.txt': 'no',
        'image.png': Uint8Array.of(0x89, 0x50, 0, 0),
        'empty.txt': '',
      },
      async (folder) => {
        const corpus = await open(folder)
        assert.equal(textOf(corpus), 'first\n\nsecond\nthird\n\n\n')
        const { leftOut } = await corpusSource({ corpus: folder }, silentListener)
        assert.deepEqual(leftOut, [{ path: join(folder, 'image.png'), bytes: 4, why: 'it is a binary file' }])
        assert.equal(corpus.documentStarts.length, 3)
      },
    ))

  it('may have a folder with more entries than a call can have arguments', () =>
    withFiles({ 'a/a.txt': 'geese' }, async (folder) => {
      // Broken links are the cheapest entries. With this small a stack, a call takes fewer than 16,000 arguments.
      for (let link = 0; link < 16_000; link++) symlinkSync('missing', join(folder, 'a', String(link)))
      const program = `
        import { corpusSource, silentListener } from '${import.meta.resolve('../../../src/data/corpus/source.js')}'
        console.log((await corpusSource({ corpus: process.argv[1] }, silentListener)).leftOut.length)`
      const options = ['--stack-size=120', '--input-type=module', '--eval', program, folder]
      assert.equal(Number(execFileSync(process.execPath, options)), 16_000)
    }))

  it('may contain links that lead back to it', () =>
    withFiles({ 'a/a.txt': 'geese' }, async (folder) => {
      await symlink(folder, join(folder, 'a', 'back'))
      assert.equal(textOf(await open(folder)), 'geese\n')
    }))

  it('is refused when nothing in it is usable', () =>
    withFiles({ 'full/image.png': Uint8Array.of(0, 1), 'empty/.hidden': 'x' }, async (folder) => {
      await assertRefused(join(folder, 'full'), /image\.png was skipped because it is a binary file/)
      await assertRefused(join(folder, 'empty'), /only empty or hidden files/)
    }))

  it('is refused with the name of the broken file in it', () =>
    withFiles({ 'a.txt': 'fine', 'b.jsonl': 'broken' }, async (folder) => {
      const { message } = await refusal(folder)
      assert(message.includes(join(folder, 'b.jsonl')), message)
    }))
})

describe('A file compressed with zstd', () => {
  it('is read like any other, even in several frames', () => {
    const lines = Array.from({ length: 40_000 }, (_, i) => jsonLine(`goose number ${i}, ümläut`)).join('')
    const [a, b] = [lines.slice(0, 99), lines.slice(99)].map((part) => zstdOf(Buffer.from(part)))
    return withFiles({ 'a.jsonl': lines, 'b.jsonl.zst': Buffer.concat([a, b]) }, async (folder) => {
      const [plain, packed] = await Promise.all(
        ['a.jsonl', 'b.jsonl.zst'].map((name) => open(join(folder, name))),
      )
      assert(Buffer.from(wholeText(plain.text)).equals(wholeText(packed.text)))
    })
  })

  it('is refused when it is cut short', () => {
    const whole = zstdOf(Buffer.from('geese fly south'))
    return withFiles({ 'cut.txt.zst': whole.subarray(0, -4) }, async (folder) => {
      await assertRefused(join(folder, 'cut.txt.zst'), /not a complete zstd file/)
    })
  })
})

describe('Parquet', () => {
  const rows = { title: ['a', 'b', 'c'], story: ['one\n', ' ', 'Gänse'], year: [1, 2, 3] }

  it('gives one document per row with text in the given column, across all row groups', () =>
    withFiles({ 'a.parquet': parquetOf(rows, 2) }, async (folder) => {
      const corpus = await open(join(folder, 'a.parquet'), 'story')
      assert.equal(textOf(corpus), 'one\n\nGänse\n\n')
      assert.deepEqual(corpus.documentStarts, [0, 5])
    }))

  it('is refused if it lacks the column, with a list of those it has', () =>
    withFiles({ 'a.parquet': parquetOf(rows) }, async (folder) => {
      const { message, remedy } = await refusal(join(folder, 'a.parquet'))
      assert.match(message, /has no column `text`; it has title, story, year/)
      assert.match(remedy, /--column or run\.data\.column: title, story$/)
    }))

  it('is refused if the column contains no text, or the file is truncated or not Parquet', () =>
    withFiles(
      { 'a.parquet': parquetOf(rows), 'cut.parquet': parquetOf(rows).subarray(0, -20), 'b.parquet': 'geese' },
      async (folder) => {
        await assert.rejects(open(join(folder, 'a.parquet'), 'year'), /column `year` .* contains no text/)
        await assertRefused(join(folder, 'cut.parquet'), /not a complete Parquet file/)
        await assertRefused(join(folder, 'b.parquet'), /not a complete Parquet file/)
      },
    ))
})

describe('A pattern', () => {
  it('selects the files to read, in the order of their paths', () =>
    withFiles(
      {
        'b/2.txt': 'second',
        'a/1.txt': 'first',
        'a/1.md': 'no',
        'c.parquet': parquetOf({ text: ['third'] }),
      },
      async (folder) => {
        const corpus = await open(join(folder, '{*/*.txt,*.parquet}'))
        assert.equal(textOf(corpus), 'first\nsecond\nthird\n\n\n')
      },
    ))

  it('may be the name of a file', () =>
    withFiles({ 'a[1].txt': 'geese' }, async (folder) => {
      assert.equal(textOf(await open(join(folder, 'a[1].txt'))), 'geese')
    }))

  it('is refused if no file matches', () =>
    withFiles({}, async (folder) => {
      await assert.rejects(open(join(folder, '*.txt')), /no file matches .*\*\.txt/)
    }))
})
