// Follows the advice in every error message about a text, and checks that the text is then read.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { tableFromArrays, tableToIPC } from '@uwdata/flechette'
import { maxBytesInMemory, TextBuilder } from '../../src/data/corpus/text-builder.js'
import { parquetOf, withFiles, zstdOf } from './files.js'
import { refusalOf, textOf } from './reading.js'

const latin = (text: string): Buffer => Buffer.from(text, 'latin1')

const record = '{"text":"geese fly"}'
const arrow = tableToIPC(tableFromArrays({ text: ['geese fly'] }), { format: 'stream' }) as Uint8Array
const parquet = parquetOf({ text: ['geese fly'] })
const packed = gzipSync('geese fly')
const fine = { 'b.txt': 'geese fly' }

type Files = Readonly<Record<string, string | Uint8Array>>

interface Trouble {
  readonly files: Files
  /** Path of the corpus within the folder. */
  readonly named: string
  readonly advice: RegExp
  /** Each entry follows one piece of the advice: the path to use then, and files to write first. */
  readonly done: readonly (readonly [named: string, written?: Files])[]
}

/** Keyed by what is wrong. */
const troubles: Readonly<Record<string, Trouble>> = {
  'a path that leads nowhere': {
    files: fine,
    named: 'a.txt',
    advice: /^check the path/,
    done: [['b.txt']],
  },
  'a path that continues after a file': {
    files: fine,
    named: 'b.txt/a.txt',
    advice: /^check the path/,
    done: [['b.txt']],
  },
  'a pattern that matches no file': {
    files: fine,
    named: '*.text',
    advice: /^check the pattern/,
    done: [['*.txt']],
  },
  'a device': {
    files: { 'texts/a.jsonl': record },
    named: '/dev/null',
    advice: /^give a text file, a folder or a pattern such as "texts\/\*\.jsonl"$/,
    done: [['texts/a.jsonl'], ['texts'], ['texts/*.jsonl']],
  },
  'a folder without text': {
    files: { 'texts/a.png': latin('\x89PNG\r\n\x1a\n\0\0\0\r'), 'others/a.txt': 'geese fly' },
    named: 'texts',
    advice:
      /^add \.txt, \.csv, \.jsonl or \.parquet files \(\.gz or \.zst will do, too\), or choose another folder$/,
    done: [
      ['others'],
      ['texts', { 'texts/a.txt': 'geese fly' }],
      ['texts', { 'texts/a.csv': 'id,text\n1,geese fly' }],
      ['texts', { 'texts/a.jsonl': record }],
      ['texts', { 'texts/a.parquet': parquet }],
      ['texts', { 'texts/a.txt.gz': packed }],
      ['texts', { 'texts/a.jsonl.zst': zstdOf(Buffer.from(record)) }],
    ],
  },
  'an empty file': {
    files: { ...fine, 'a.txt': '' },
    named: 'a.txt',
    advice: /^choose a file or folder that contains text$/,
    done: [['b.txt'], ['.']],
  },
  'a list that ends too early': {
    files: { 'a.json': `[${record}` },
    named: 'a.json',
    advice: /^download or write the file again/,
    done: [['a.json', { 'a.json': `[${record}]` }]],
  },
  'a file that continues after its list': {
    files: { 'a.json': `[${record}]\n[${record}]` },
    named: 'a.json',
    advice: /^put all documents into one list, or each on its own line as \{"text": "\.\.\."\}$/,
    done: [
      ['a.json', { 'a.json': `[${record},\n${record}]` }],
      ['a.json', { 'a.json': `${record}\n${record}` }],
    ],
  },
  'a line that is not JSON': {
    files: { 'a.jsonl': `${record}\ngeese fly` },
    named: 'a.jsonl',
    advice: /^write each document as \{"text": "\.\.\."\}, one per line or all in one list; if/,
    done: [
      ['a.jsonl', { 'a.jsonl': `${record}\n${record}` }],
      ['a.jsonl', { 'a.jsonl': `[${record},${record}]` }],
      ['a.txt', { 'a.txt': 'geese fly' }],
    ],
  },
  'a table on a single line, longer than any document': {
    files: { 'a.json': `{"text":{"0":"${'geese fly\\n'.repeat(6_200_000)}"}}` },
    named: 'a.json',
    advice:
      /^put each document on its own line, as pandas does with to_json\(PATH, orient="records", lines=True\)/,
    done: [['a.json', { 'a.json': `${record}\n${record}\n` }]],
  },
  'an Arrow file that ends too early': {
    files: { ...fine, 'a.arrow': arrow.subarray(0, -40) },
    named: 'a.arrow',
    advice: /^download or write the file again, or remove it from the corpus$/,
    done: [['a.arrow', { 'a.arrow': arrow }], ['b.txt']],
  },
  'a Parquet file that ends too early': {
    files: { ...fine, 'a.parquet': parquet.subarray(0, -9) },
    named: 'a.parquet',
    advice: /^download the file again, or remove it from the corpus$/,
    done: [['a.parquet', { 'a.parquet': parquet }], ['b.txt']],
  },
  'a Parquet file without text': {
    files: { 'a.parquet': parquetOf({ text: [1, 2] }) },
    named: 'a.parquet',
    advice: /^choose a file with a text column$/,
    done: [['a.parquet', { 'a.parquet': parquet }]],
  },
  'a compressed file that ends too early': {
    files: { 'a.txt.gz': packed.subarray(0, -9) },
    named: 'a.txt.gz',
    advice: /^download the file again \(gzip -t checks it\), or unpack it$/,
    done: [
      ['a.txt.gz', { 'a.txt.gz': packed }],
      ['a.txt', { 'a.txt': gunzipSync(packed) }],
    ],
  },
}

describe('The advice in an error message about a text', () => {
  for (const [what, { files, named, advice, done }] of Object.entries(troubles))
    it(`works: ${what}`, async () => {
      await withFiles(files, async (folder) =>
        assert.match((await refusalOf(resolve(folder, named))).remedy, advice),
      )
      for (const [then, written] of done)
        await withFiles({ ...files, ...written }, async (folder) =>
          assert.match(await textOf(resolve(folder, then)), /^(geese fly\n*)+$/, then),
        )
    })

  it('works: fixing a broken link, or naming the file itself', () =>
    withFiles(fine, async (folder) => {
      const path = join(folder, 'a.txt')
      symlinkSync('c.txt', path)
      assert.match((await refusalOf(path)).remedy, /^fix the link, or name the file itself$/)
      assert.equal(await textOf(join(folder, 'b.txt')), 'geese fly')
      rmSync(path)
      symlinkSync('b.txt', path)
      assert.equal(await textOf(path), 'geese fly')
    }))

  it('works: changing the permissions of a file', function () {
    if (process.platform === 'win32') return this.skip()
    return withFiles(fine, async (folder) => {
      const path = join(folder, 'b.txt')
      chmodSync(folder, 0o755)
      chmodSync(path, 0)
      // Root may read everything.
      const user = process.geteuid?.()
      if (user === 0) process.seteuid?.(65_534)
      try {
        assert.match((await refusalOf(path)).remedy, /^change its permissions, or choose another dataset$/)
      } finally {
        if (user === 0) process.seteuid?.(0)
      }
      chmodSync(path, 0o644)
      assert.equal(await textOf(path), 'geese fly')
    })
  })

  it('works: setting another folder for long texts', () =>
    withFiles(fine, async (folder) => {
      const before = process.env.XDG_CACHE_HOME
      const keep = () => {
        const long = new TextBuilder()
        long.append(new Uint8Array(maxBytesInMemory + 1))
        return long.finish().text.length
      }
      try {
        process.env.XDG_CACHE_HOME = join(folder, 'b.txt')
        assert.throws(keep, { remedy: 'set XDG_CACHE_HOME to a folder that you can write to' })
        process.env.XDG_CACHE_HOME = folder
        assert.equal(keep(), maxBytesInMemory + 1)
      } finally {
        if (before === undefined) delete process.env.XDG_CACHE_HOME
        else process.env.XDG_CACHE_HOME = before
      }
    }))

  const archives = {
    'unpacking an archive': [
      ['tar', '-cf', 'a.tar', 'a.txt'],
      'a.tar',
      ['tar', '-xf', 'a.tar', '-C', 'new'],
      'new',
    ],
    'decompressing an xz file': [['xz', 'a.txt'], 'a.txt.xz', ['xz', '-d', 'a.txt.xz'], 'a.txt'],
    'compressing a bzip2 file with gzip instead': [
      ['bzip2', 'a.txt'],
      'a.txt.bz2',
      ['sh', '-c', 'bunzip2 < a.txt.bz2 | gzip > a.txt.gz'],
      'a.txt.gz',
    ],
  } as const
  for (const [what, [pack, made, unpack, named]] of Object.entries(archives))
    it(`works: ${what}`, function () {
      return withFiles({ 'a.txt': 'geese fly\n' }, async (cwd) => {
        mkdirSync(join(cwd, 'new'))
        if (spawnSync(pack[0], pack.slice(1), { cwd }).status !== 0) return this.skip()
        assert.match((await refusalOf(join(cwd, made))).remedy, /^unpack it/)
        assert.equal(spawnSync(unpack[0], unpack.slice(1), { cwd }).status, 0)
        assert.match(await textOf(join(cwd, named)), /^geese fly\n+$/)
      })
    })

  it('works: exporting a database table as CSV', function () {
    return withFiles({}, async (cwd) => {
      const sqlite = (...args: string[]) => spawnSync('sqlite3', args, { cwd, encoding: 'utf8' })
      if (sqlite('a.db', "create table t(id, text); insert into t values (1, 'geese, south')").status !== 0)
        return this.skip()
      assert.match((await refusalOf(join(cwd, 'a.db'))).remedy, /^export its table as CSV/)
      writeFileSync(join(cwd, 'a.csv'), sqlite('-csv', '-header', 'a.db', 'select * from t').stdout)
      assert.equal(await textOf(join(cwd, 'a.csv')), 'geese, south\n\n')
    })
  })

  it('works: saving an unreadable Arrow file as Parquet', () => {
    const text = ['geese fly']
    const arrow = tableToIPC(tableFromArrays({ text }), { format: 'stream' }) as Uint8Array
    // The length of a table in the header of the schema.
    const damaged = Uint8Array.from(arrow).fill(0x7f, 8, 12)
    return withFiles(
      { 'a.arrow': Buffer.from(damaged), 'a.parquet': parquetOf({ text }) },
      async (folder) => {
        assert.match((await refusalOf(join(folder, 'a.arrow'))).remedy, /^save the dataset as Parquet/)
        assert.equal(await textOf(join(folder, 'a.parquet')), 'geese fly\n\n')
      },
    )
  })

  it('works: writing a table without a space after each separator', () =>
    withFiles({ 'a.csv': 'id, text\n1, "geese, south"\n' }, async (folder) => {
      const path = join(folder, 'a.csv')
      assert.match((await refusalOf(path)).remedy, /without a space after each separator|put quotes around/)
      writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/, (?=[t"])/g, ','))
      assert.equal(await textOf(path), 'geese, south\n\n')
    }))

  it('works: naming the column, for JSON, tables and Parquet', () =>
    withFiles(
      {
        'a.jsonl': '{"id":"1","story":"geese fly"}',
        'a.json': '[{"id":"1","story":"geese fly"}]',
        'a.csv': 'id,story\n1,geese fly',
        'a.parquet': parquetOf({ id: ['1'], story: ['geese fly'] }),
      },
      async (folder) => {
        for (const name of ['a.jsonl', 'a.json', 'a.csv', 'a.parquet']) {
          const { message, remedy } = await refusalOf(join(folder, name))
          assert.match(`${message} ${remedy}`, /story/, name)
          assert.match(remedy, /--column/, name)
          assert.equal(await textOf(join(folder, name), 'story'), 'geese fly\n\n', name)
        }
      },
    ))

  it('works: adding column names to a table without any', () =>
    withFiles({ 'a.csv': '1,geese fly\n2,south' }, async (folder) => {
      const path = join(folder, 'a.csv')
      assert.match((await refusalOf(path)).remedy, /add a line of names above them/)
      writeFileSync(path, `id,text\n${readFileSync(path, 'utf8')}`)
      assert.equal(await textOf(path), 'geese fly\n\nsouth\n\n')
    }))

  it('works: writing conversations with answers, or each as a single text', () =>
    withFiles({ 'a.jsonl': '{"messages":[{"role":"user","content":"Who flies?"}]}' }, async (folder) => {
      const path = join(folder, 'a.jsonl')
      const { message, remedy } = await refusalOf(path)
      assert.match(message, /there is no answer/)
      writeFileSync(path, (/\{"messages".*\]\}/.exec(remedy) ?? [''])[0].replaceAll('...', 'Geese.'))
      assert.match(await textOf(path), /assistant\n.*Geese/s)
      writeFileSync(path, (/\{"text".*\}/.exec(remedy) ?? [''])[0].replace('...', 'Who flies? Geese.'))
      assert.equal(await textOf(path), 'Who flies? Geese.\n\n')
    }))

  it('works: renaming a plain text file to .txt', () =>
    withFiles({ 'a.jsonl': 'geese fly' }, async (folder) => {
      assert.match(
        (await refusalOf(join(folder, 'a.jsonl'))).remedy,
        /if the file is plain text, rename it to \.txt/,
      )
      writeFileSync(join(folder, 'a.txt'), readFileSync(join(folder, 'a.jsonl')))
      assert.equal(await textOf(join(folder, 'a.txt')), 'geese fly')
    }))

  for (const [what, byte] of [
    ['an invalid byte', '\xff'],
    ['a zero', '\0'],
  ] as const)
    it(`works: removing ${what} with the given command`, function () {
      const damaged = Buffer.concat([Buffer.from('Gänse über'), latin(byte), Buffer.from(' See')])
      return withFiles({ 'a.txt': damaged }, async (folder) => {
        const path = join(folder, 'a.txt')
        const command = /`(.*)`/.exec((await refusalOf(path)).remedy)?.[1] ?? assert.fail('no command')
        // The exit code is not checked: iconv fails if it left something out.
        const { status, stdout } = spawnSync('sh', ['-c', `${command} < "$1"`, 'sh', path])
        if (status === 127) return this.skip()
        writeFileSync(path, stdout)
        assert.equal(await textOf(path), 'Gänse über See')
      })
    })
})
