// `skein data`: how a text is read, as text and as JSON.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { withFiles } from '../data/files.js'
import { answer } from './answers.js'

const rows = Array.from({ length: 40 }, (_, i) => `${i};"Goose ${i} flew south, über den See.";0,5`).join(
  '\r\n',
)
const table = Buffer.from(`Nr;Geschichte;Punkte\r\n${rows}\r\n99;;0\r\n`, 'latin1')

describe('skein data', () => {
  it('shows what is read and how, what is held out, the beginning, and how to train on it', () =>
    withFiles({ 'a.csv': table, 'README.md': '# Geese' }, async (folder) => {
      const { code, stdout, stderr } = await answer(['data', folder, '--column', 'geschichte'])
      assert.equal(code, 0, stderr)
      assert.match(stdout, /^read +CSV by `Geschichte` in windows-1252\n/)
      assert.match(stdout, /documents +40; 1\.\d+ kB\n/)
      assert.match(stdout, /tokens +\d+ to train on, \d+ held out \(\d+ %\)\n/)
      assert.match(
        stdout,
        /left out +.*README\.md \(it describes the data\)\n +1 row without text\n +`Nr`, `Punkte` in 40 rows: only `Geschichte` is read/,
      )
      assert.match(stdout, /begins +\| Goose 0 flew south, über den See\.\n/)
      assert.match(stdout, /next: .* up peers\/trio\.yaml --corpus .* --column geschichte\n$/)
    }))

  it('prints the command that learns the labels of a table', () =>
    withFiles({ 'a.csv': `text,category\n${'My card is lost,card\n'.repeat(40)}` }, async (folder) => {
      const { stdout } = await answer(['data', folder])
      const [, options] = /to learn the answers: .* up .* (--prompt-column .*)\n$/.exec(stdout)!
      const named = await answer(['data', folder, ...options.split(' ')])
      assert.match(
        named.stdout,
        /^read +CSV by `text, category` in UTF-8\n.*learned +the answers.*left out +nothing/s,
      )
    }))

  it('lists files that are held out because of their names', () =>
    withFiles({ 'a.txt': 'Geese fly south. '.repeat(9), 'valid.txt': 'Ducks stay.' }, async (folder) => {
      const { stdout } = await answer(['data', folder])
      assert.match(stdout, /held out \(7 %\): .*valid\.txt\n/)
    }))

  it('counts what is left out of held-out files too', () => {
    const lines = (output: string) =>
      `{"instruction": "Who?", "output": "${output}"}\n${'{"instruction": "Who?", "output": "Geese."}\n'.repeat(9)}`
    return withFiles({ 'a.jsonl': lines('Ducks.'), 'valid.jsonl': lines('') }, async (folder) =>
      assert.match(
        (await answer(['data', folder])).stdout,
        /left out +1 conversation: the answer is empty\n/,
      ),
    )
  })

  it('prints the same as JSON', () =>
    withFiles({ 'a.csv': table }, async (folder) => {
      const path = join(folder, 'a.csv')
      const { stdout } = await answer(['data', path, '--column', 'Geschichte', '--json'])
      const { files, documents, blank, trainTokens, heldOutTokens, warnings } = JSON.parse(stdout)
      assert.deepEqual(files, [{ as: 'CSV by `Geschichte` in windows-1252', count: 1 }])
      assert.deepEqual([documents, blank, warnings], [40, 1, []])
      assert.ok(trainTokens > 10 * heldOutTokens && heldOutTokens > 0)
    }))

  it('asks which column holds the text, and names the option for it', () =>
    withFiles({ 'a.csv': table }, async (folder) => {
      const { code, stderr } = await answer(['data', join(folder, 'a.csv')])
      assert.equal(code, 4)
      assert.match(stderr, /has no column `text`; it has Nr, Geschichte, Punkte\n.*with --column/)
    }))

  it('warns about content that nobody wants to train on', () => {
    const lacking = {
      type: 'WordPiece',
      unk_token: '[UNK]',
      continuing_subword_prefix: '##',
      max_input_chars_per_word: 100,
      vocab: { '[UNK]': 0, goose: 1 },
    }
    const tokenizer = {
      added_tokens: [],
      normalizer: null,
      pre_tokenizer: { type: 'Whitespace' },
      post_processor: null,
      decoder: { type: 'WordPiece', prefix: '##', cleanup: false },
      model: lacking,
    }
    return withFiles(
      {
        'blank.txt': `geese${'\n'.repeat(20_000)}`,
        'same.txt': 'The goose flew south.\n'.repeat(5_000),
        'greek.txt': 'Η χήνα πέταξε νότια. '.repeat(20),
        'own.json': JSON.stringify(tokenizer),
      },
      async (folder) => {
        const told = async (name: string, ...options: string[]) =>
          (await answer(['data', join(folder, name), ...options])).stdout
        assert.match(
          await told('blank.txt', '--column', 'story'),
          /warning: --column story has no effect, because the dataset has no columns/,
        )
        assert.match(await told('blank.txt'), /warning: .*almost entirely spaces and blank lines/)
        assert.match(await told('same.txt'), /warning: .*almost entirely repetition:/)
        const greek = await told('greek.txt', '--tokenizer', join(folder, 'own.json'))
        assert.match(greek, /unknown +100 % of the tokens\n/)
        assert.match(greek, /warning: 100 % of the tokens are unknown: .*skein tokenizer train/)
      },
    )
  })
})

describe('A command that reads a text', () => {
  const wrong: Readonly<Record<string, string>> = {
    'nothing.txt': '',
    'other-column.csv': 'id,story\n1,Geese fly.\n',
    'blank-column.csv': 'id,text\n1,\n',
    'no-rows.csv': 'id,text\n',
    'no-text.jsonl': '{"story":"Geese fly."}\n',
    'no-json.jsonl': 'Geese fly.\n',
    'no-text.html': '<html><script>draw()</script></html>',
    'paper.pdf': '%PDF-1.7\n',
    'folder/.hidden': 'Geese fly.',
  }
  for (const reader of [['data'], ['tokenizer', 'train']])
    it(`only suggests options that it has: ${reader.join(' ')}`, () =>
      withFiles(wrong, async (folder) => {
        const { stdout: help } = await answer([...reader, '--help'])
        const names = ['folder', 'nowhere.txt', '*.none', ...Object.keys(wrong).slice(0, -1)]
        for (const name of names) {
          const { code, stderr } = await answer([...reader, join(folder, name)])
          assert.equal(code, 4, name)
          const [, remedy = assert.fail(`${name}: ${stderr}`)] = /^what to do: (.*)$/m.exec(stderr) ?? []
          for (const [option] of remedy.matchAll(/--[a-z-]+/g))
            assert.ok(help.includes(option), `${name}: ${remedy}`)
        }
      }))
})
