// `skein tokenizer train`: what it writes and what it prints.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openTokenizer } from '../../src/data/tokenizers/open-tokenizer.js'
import { withFiles } from '../data/files.js'
import { answer } from './answers.js'

const text = 'The goose flew low, lower, lowest; the geese flew on. '

describe('skein tokenizer train', () => {
  it('writes a tokenizer for a text, and prints how to train with it', () =>
    withFiles({ 'text.txt': text }, async (folder) => {
      const [from, out] = ['text.txt', 'own.json'].map((name) => join(folder, name))
      const told = await answer(['tokenizer', 'train', from, '--vocabulary', '262', '--out', out])
      assert.equal(told.code, 0, told.stderr)
      assert.match(told.stdout, /own\.json: 262 tokens; 1\.\d\d bytes per token on .*text\.txt\n/)
      assert.match(told.stdout, /next: .* --corpus .*text\.txt --set run\.data\.tokenizer=.*own\.json\n$/)
      assert.equal((await openTokenizer(out)).vocabulary, 262)
    }))

  it('says if the text is too short for all tokens', () =>
    withFiles({ 'text.txt': text }, async (folder) => {
      const [from, out] = ['text.txt', 'own.json'].map((name) => join(folder, name))
      const { stdout } = await answer(['tokenizer', 'train', from, '--out', out])
      assert.match(stdout, /: \d+ tokens instead of 4096, as no other pair occurs twice/)
    }))

  it('rejects too many tokens and a missing text', async () => {
    const many = await answer(['tokenizer', 'train', 'builtin', '--vocabulary', '70000'])
    assert.deepEqual([many.code, /from 258 to 65536/.test(many.stderr)], [2, true])
    const none = await answer(['tokenizer', 'train', 'nowhere.txt'])
    assert.deepEqual([none.code, /there is no corpus at nowhere\.txt/.test(none.stderr)], [4, true])
  })
})
