// Tokenizers: text to ids and back, with the same ids as the library with which others read their files.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Tokenizer as Library } from '@huggingface/tokenizers'
import * as fc from 'fast-check'
import { UserError } from '../../../src/base/user-error.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { openTokenizer } from '../../../src/data/tokenizers/open-tokenizer.js'
import { RankedBpe } from '../../../src/data/tokenizers/ranked-bpe.js'
import { inMemory, tokensOf } from '../../../src/data/tokenizers/tokenize.js'
import type { Tokenizer } from '../../../src/data/tokenizers/tokenizer.js'
import { trainBpe } from '../../../src/data/tokenizers/train.js'
import { anyCharacter } from '../../support/characters.js'
import { withFiles } from '../files.js'

/** Words, numbers, symbols, spaces and scripts that tokenizers split in different ways. */
const mixed = `"It's 2,048 geese," they'd say -- we'll   see!\n\n\tGänse fliegen; 雁は飛ぶ。 Гуси 🪿🪿\r\n  the end  \n`

const gpt2 = await openTokenizer('gpt2')

const byOthers = (tokenizer: Tokenizer, text: string): number[] =>
  new Library(JSON.parse(tokenizer.json()), {}).encode(text, { add_special_tokens: false }).ids

describe('The byte tokenizer', () => {
  it('restores any text', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: anyCharacter }), (text) => {
        const wellFormed = Buffer.from(text).toString()
        assert.equal(byteTokenizer.decode(byteTokenizer.encode(text)), wellFormed)
      }),
    )
  })

  it('shows half a character as a replacement character', () => {
    assert.equal(byteTokenizer.decode([0x67, 0xc3]), 'g\uFFFD')
  })

  it('refuses ids that are not bytes', () => {
    assert.throws(() => byteTokenizer.decode([256]), RangeError)
  })

  it('gives the same ids in other programs', () => {
    assert.deepEqual(byOthers(byteTokenizer, mixed), [...byteTokenizer.encode(mixed)])
  })
})

describe("GPT-2's tokenizer", () => {
  it('gives the ids that GPT-2 was trained with', () => {
    assert.equal(gpt2.vocabulary, 50_257)
    assert.deepEqual([...gpt2.encode('Hello, world')], [15496, 11, 995])
    assert.deepEqual([...gpt2.encode('<|endoftext|>')], [gpt2.endOfText])
  })

  it('restores any text', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: anyCharacter }), (text) => {
        assert.equal(gpt2.decode(gpt2.encode(text)), Buffer.from(text).toString())
      }),
    )
  })

  it('gives the same ids in other programs', () => {
    assert.deepEqual(byOthers(gpt2, mixed), [...gpt2.encode(mixed)])
  })

  it('gives a long text the same tokens piece by piece as all at once', async () => {
    const text = new TextEncoder().encode(mixed.repeat(1500))
    const whole = [...gpt2.encode(text.subarray(0, -1)), gpt2.endOfText]
    const parts = [{ begin: 0, end: text.length }]
    assert.deepEqual([...(await inMemory(tokensOf({ text, documentStarts: [0] }, parts, gpt2)))], whole)
  })

  it('ends each document with the end-of-text token instead of its final newlines', async () => {
    const text = new TextEncoder().encode('one\n\ntwo\nlines\n')
    const corpus = { text, documentStarts: [0, 5] }
    const textOf = async (begin: number, end: number) =>
      gpt2.decode(await inMemory(tokensOf(corpus, [{ begin, end }], gpt2)))
    assert.equal(await textOf(0, text.length), 'one<|endoftext|>two\nlines<|endoftext|>')
    assert.equal(await textOf(0, 8), 'one<|endoftext|>two')
  })

  it('refuses ids that it does not have', () => {
    assert.throws(() => gpt2.decode([50_257]), RangeError)
  })
})

describe('A trained tokenizer', () => {
  const text = 'The goose flew low, lower, lowest; the geese flew on. '.repeat(20)

  it('repeatedly merges the most frequent pair into a token', async () => {
    const { tokens } = await trainBpe(['lower low lower lowest'], 261)
    const made = tokens.slice(256).map((token) => String.fromCharCode(...Array.from(token)))
    // These occur four times each, and ties are broken by the lowest bytes. ` low` occurs three times.
    assert.deepEqual(made, ['lo', 'low', ' low', 'er'])
  })

  it('gives the same ids in other programs, and by ranks', async () => {
    const trained = new RankedBpe('trained', await trainBpe([text, mixed], 280))
    assert.equal(trained.vocabulary, 280)
    assert(trained.encode(text).length < text.length / 3)
    for (const some of [text, mixed]) assert.deepEqual(byOthers(trained, some), [...trained.encode(some)])
    // Files as old as GPT-2's contain fewer keys.
    const { model, ...rest } = JSON.parse(trained.json())
    const { type: _, byte_fallback: __, ignore_merges: ___, ...older } = model
    const files = { 'new.json': trained.json(), 'old.json': JSON.stringify({ ...rest, model: older }) }
    await withFiles(files, async (folder) => {
      for (const name of Object.keys(files))
        assert((await openTokenizer(join(folder, name))) instanceof RankedBpe, name)
    })
  })

  it('has fewer tokens than requested once no pair occurs twice', async () => {
    assert.equal((await trainBpe(['abab cd'], 400)).tokens.length, 257)
  })
})

describe('The tokenizer of a tokenizer.json', () => {
  /** Like SentencePiece models: spaces are a character of their own, and unknown characters become bytes. */
  const spaced = {
    normalizer: { type: 'Replace', pattern: { String: ' ' }, content: '▁' },
    pre_tokenizer: null,
    post_processor: null,
    decoder: { type: 'Replace', pattern: { String: '▁' }, content: ' ' },
    added_tokens: [{ id: 5, content: '</s>', special: true }],
    model: {
      type: 'BPE',
      vocab: { a: 0, b: 1, '▁': 2, ab: 3, '▁ab': 4, '</s>': 5 },
      merges: ['a b', '▁ ab'],
    },
  }

  it('gives the same ids as the original tokenizer, by ranks if possible', async () => {
    await withFiles({ 'tokenizer.json': gpt2.json() }, async (folder) => {
      const file = await openTokenizer(join(folder, 'tokenizer.json'))
      assert(file instanceof RankedBpe)
      assert.deepEqual(file.encode(mixed), gpt2.encode(mixed))
      assert.deepEqual([file.vocabulary, file.endOfText], [gpt2.vocabulary, gpt2.endOfText])
      assert.equal(file.json(), gpt2.json())
    })
  })

  it('follows the rules of its file, whatever they are', () =>
    withFiles({ 'tokenizer.json': JSON.stringify(spaced) }, async (folder) => {
      const file = await openTokenizer(join(folder, 'tokenizer.json'))
      assert.deepEqual([...file.encode('ab ab b')], [3, 4, 2, 1])
      assert.equal(file.decode([3, 4, 2, 1]), 'ab ab b')
      assert.deepEqual([file.vocabulary, file.endOfText], [6, 5])
    }))

  it('treats digits and whitespace the way the training code did', () => {
    const tokens = ['Â', '²', '³', 'Ċ', 'ï', '»', '¿', 'Â²', 'Â³', 'Â²Â³', 'ĊĊ']
    const byteLevel = { type: 'ByteLevel', add_prefix_space: false, trim_offsets: true, use_regex: true }
    const digits = { type: 'Digits', individual_digits: true }
    const json = {
      normalizer: null,
      pre_tokenizer: { type: 'Sequence', pretokenizers: [digits, byteLevel] },
      post_processor: null,
      decoder: byteLevel,
      added_tokens: [],
      model: {
        type: 'BPE',
        vocab: Object.fromEntries(tokens.map((token, id) => [token, id])),
        merges: ['Â ²', 'Â ³', 'Â² Â³', 'Ċ Ċ'],
      },
    }
    return withFiles({ 'tokenizer.json': JSON.stringify(json) }, async (folder) => {
      const file = await openTokenizer(join(folder, 'tokenizer.json'))
      const ids = (text: string) => [...file.encode(text)]
      assert.deepEqual(ids('²³'), [7, 8])
      assert.deepEqual(ids('\n\n'), [10])
      // U+FEFF is not whitespace, although JavaScript says so.
      assert.deepEqual(ids('\n\n\uFEFF'), [3, 3, 4, 5, 6])
    })
  })

  it('inserts the prefix for each text only before the first piece', async () => {
    const first = { type: 'Sequence', normalizers: [{ type: 'Prepend', prepend: '▁' }, spaced.normalizer] }
    const metaspace = { type: 'Metaspace', replacement: '▁', prepend_scheme: 'always' }
    const files = {
      'a.json': JSON.stringify({ ...spaced, normalizer: first }),
      'b.json': JSON.stringify({ ...spaced, normalizer: null, pre_tokenizer: metaspace }),
    }
    await withFiles(files, async (folder) => {
      const text = new TextEncoder().encode('ab b'.repeat(20_000))
      for (const name of ['a.json', 'b.json']) {
        const file = await openTokenizer(join(folder, name))
        const tokens = async (begin: number, end: number) =>
          inMemory(tokensOf({ text, documentStarts: [0] }, [{ begin, end }], file))
        const whole = [...file.encode(text), file.endOfText]
        assert.deepEqual([...(await tokens(0, text.length))], whole)
        // The same holds for two parts that different peers tokenize.
        const parts = [await tokens(0, 40_002), await tokens(40_002, text.length)]
        assert.deepEqual(
          parts.flatMap((part) => [...part]),
          whole,
        )
      }
    })
  })

  it('has a different name if anything in the file differs', () =>
    withFiles(
      { 'a.json': JSON.stringify(spaced), 'b.json': JSON.stringify(spaced, null, 1) },
      async (folder) => {
        const [a, b] = await Promise.all(
          ['a.json', 'b.json'].map((name) => openTokenizer(join(folder, name))),
        )
        assert.notEqual(a.name, b.name)
      },
    ))

  it('is the same with a byte order mark or in UTF-16', () => {
    const text = JSON.stringify(spaced)
    const files = {
      'a.json': text,
      'b.json': `\ufeff${text}`,
      'c.json': Buffer.from(`\ufeff${text}`, 'utf16le'),
    }
    return withFiles(files, async (folder) => {
      const [a, ...others] = await Promise.all(
        Object.keys(files).map((name) => openTokenizer(join(folder, name))),
      )
      for (const other of others) assert.deepEqual([other.name, other.json()], [a.name, a.json()])
    })
  })

  it('has four-byte tokens if there are more than 65,536, as in Llama 3 and Qwen', () => {
    const large = { ...spaced, added_tokens: [{ id: 70_000, content: '</s>', special: true }] }
    return withFiles({ 'large.json': JSON.stringify(large) }, async (folder) => {
      const tokenizer = await openTokenizer(join(folder, 'large.json'))
      const tokens = tokenizer.encode('</s>')
      assert.deepEqual([tokenizer.vocabulary, tokenizer.endOfText], [70_001, 70_000])
      assert.deepEqual(tokens, Int32Array.of(70_000))
      assert.equal(tokenizer.decode(tokens), '</s>')
    })
  })

  it('is refused if it is missing or invalid', () => {
    const files = { 'text.json': 'geese', 'other.json': '{"a": 1}' }
    return withFiles(files, async (folder) => {
      const refusal = (name: string, words: RegExp) =>
        assert.rejects(
          openTokenizer(join(folder, name)),
          (error) => error instanceof UserError && error.kind === 'data' && words.test(error.message),
        )
      await refusal('none.json', /there is no tokenizer at .*none\.json/)
      await refusal('text.json', /text\.json is not a usable tokenizer/)
      await refusal('other.json', /it has no `model`/)
    })
  })
})
