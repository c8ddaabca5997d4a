// Hugging Face datasets, from a server that answers like the hub.
import assert from 'node:assert/strict'
import { gzipSync } from 'node:zlib'
import { UserError } from '../../../src/base/user-error.js'
import { openBytes } from '../../../src/data/formats/bytes.js'
import { wholeFile } from '../../../src/data/formats/file-part.js'
import { idsOfTokenFile } from '../../../src/data/formats/token-files.js'
import { blockBytes } from '../../../src/data/hub/cached-file.js'
import { type HubDataset, openHubDataset } from '../../../src/data/hub/hub.js'
import { formatReference, hubReference } from '../../../src/data/hub/reference.js'
import { splitsOf } from '../../../src/data/hub/splits.js'
import { megatronIndexOf, withFiles, zstdOf } from '../files.js'
import { HubServer, type MadeDataset, placeAt } from './hub-server.js'

const [older, newer] = ['a'.repeat(40), 'b'.repeat(40)]
const made: MadeDataset = {
  name: 'geese/stories',
  revisions: { main: newer, v1: older },
  files: {
    'README.md': '# Stories',
    'en/train-00000-of-00002.json.gz': gzipSync('{"text": "one"}\n'),
    'en/train-00001-of-00002.json.gz': gzipSync('{"text": "two"}\n'),
    'en/validation-00000-of-00001.json.gz': gzipSync('{"text": "three"}\n'),
    'de/train-00000-of-00001.json.gz': gzipSync('{"text": "eins"}\n'),
  },
}

/** Opens datasets of a server, keeping what they give in a folder of the test's own. */
async function withHub(
  dataset: MadeDataset,
  use: (
    open: (corpus: string, token?: string) => Promise<HubDataset>,
    server: HubServer,
    told: number[],
  ) => Promise<void>,
): Promise<void> {
  const server = new HubServer(dataset)
  const endpoint = await server.open()
  const told: number[] = []
  try {
    await withFiles({}, (folder) => {
      const place = placeAt(endpoint, folder)
      const open = (corpus: string, token?: string) =>
        openHubDataset(hubReference(corpus), { ...place, token }, (_, bytes) => told.push(bytes))
      return use(open, server, told)
    })
  } finally {
    await server.close()
  }
}

const contentOf = async (files: HubDataset['train']): Promise<string> => {
  const pieces: Uint8Array[] = []
  for (const file of files) for await (const piece of openBytes(file)) pieces.push(piece)
  return Buffer.concat(pieces).toString()
}

const refusal =
  (message: RegExp, remedy = /./) =>
  (error: unknown) =>
    error instanceof UserError &&
    error.kind === 'data' &&
    message.test(error.message) &&
    remedy.test(error.remedy)

describe('A reference to a dataset', () => {
  it('may include a part and a revision', () => {
    const dataset = 'allenai/c4'
    assert.deepEqual(hubReference('hf://allenai/c4'), { dataset, part: null, revision: null })
    assert.deepEqual(hubReference('hf://allenai/c4/en'), { dataset, part: 'en', revision: null })
    const whole = 'hf://allenai/c4/en/file.json@refs/convert/parquet'
    assert.deepEqual(hubReference(whole), { dataset, part: 'en/file.json', revision: 'refs/convert/parquet' })
    assert.equal(formatReference(hubReference(whole)), whole)
  })

  it('is refused if the owner or name is missing', () => {
    for (const wrong of ['hf://', 'hf://c4', 'hf://allenai/', 'hf://allenai/c4@'])
      assert.throws(() => hubReference(wrong), refusal(/is not the address of a Hugging Face dataset/), wrong)
  })
})

describe('A dataset of the hub', () => {
  it('takes all files from one commit, and holds out its own validation part', () =>
    withHub(made, async (open) => {
      const { revision, train, heldOut } = await open('hf://geese/stories/en')
      assert.equal(revision, newer)
      assert.equal(await contentOf(train), '{"text": "one"}\n{"text": "two"}\n')
      assert.equal(await contentOf(heldOut), '{"text": "three"}\n')
      assert.equal((await open('hf://geese/stories/de@v1')).revision, older)
    }))

  it('is fetched in parts, and only once', () => {
    const text = 'geese '.repeat(blockBytes / 6 + 9)
    return withHub({ ...made, files: { 'a.txt': text } }, async (open, server, told) => {
      const first = await open('hf://geese/stories')
      assert.deepEqual(
        Buffer.from(await first.train[0].read(blockBytes - 2, blockBytes + 2)).toString(),
        text.slice(blockBytes - 2, blockBytes + 2),
      )
      const ranges = [`0-${blockBytes - 1}`, `${blockBytes}-${text.length - 1}`]
      assert.deepEqual(server.ranges, ranges)
      assert.deepEqual(told, [blockBytes, text.length])
      await server.close()
      // A commit is known without the server.
      const again = await open(`hf://geese/stories@${newer}`)
      assert.equal(await contentOf(again.train), text)
      assert.deepEqual(server.ranges, ranges)
    })
  })

  it('names the folder if downloads cannot be stored', async () => {
    const server = new HubServer(made)
    const place = placeAt(await server.open(), '.', { cache: 'README.md/cache' })
    try {
      await assert.rejects(
        openHubDataset(hubReference('hf://geese/stories/en'), place, () => {}),
        { kind: 'storage', message: /cannot be stored in README\.md\/cache/, remedy: /XDG_CACHE_HOME/ },
      )
    } finally {
      await server.close()
    }
  })

  it('resumes an interrupted download, and reports one that keeps being interrupted', () =>
    withHub(made, async (open, server) => {
      const { train } = await open('hf://geese/stories/en')
      server.broken = 2
      assert.equal(await contentOf(train.slice(0, 1)), '{"text": "one"}\n')
      server.broken = Number.POSITIVE_INFINITY
      await assert.rejects(
        contentOf(train.slice(1)),
        refusal(
          /download of geese\/stories\/en\/train-00001.* stopped after 0 of \d+ bytes/,
          /continues from there/,
        ),
      )
      server.broken = 0
      assert.equal(await contentOf(train), '{"text": "one"}\n{"text": "two"}\n')
    }))

  it('is refused if it, its revision or its part does not exist, and opens as the message advises', () =>
    withHub(made, async (open) => {
      await assert.rejects(open('hf://geese/poems'), refusal(/no dataset geese\/poems/, /HF_TOKEN/))
      await assert.rejects(
        open('hf://geese/stories/en@v9'),
        refusal(/stories has no revision v9/, /commits for those it has, or leave out @v9$/),
      )
      await assert.rejects(
        open('hf://geese/stories/fr'),
        refusal(/no text, .* in fr$/, /as in hf:\/\/geese\/stories\/PART: en, de$/),
      )
      for (const named of ['en', 'en@v1', 'de'])
        assert.ok((await open(`hf://geese/stories/${named}`)).train.length > 0)
    }))

  it('is listed only in the folders that its card names for the subset', () => {
    const read = () => new Uint8Array(1)
    const names = (folder: string, length: number) =>
      Array.from({ length }, (_, i) => `${folder}/c4-train.${i}.json.gz`)
    const paths = [...names('en', 1_024), ...names('en.noclean', 7_168), 'held/en/c4-validation.json.gz']
    const data_files = [
      { split: 'train', path: 'en/c4-train.*.json.gz' },
      { split: 'validation', path: 'held/en/c4-validation.json.gz' },
    ]
    const card = {
      configs: [
        { config_name: 'en', data_files },
        { config_name: 'noclean', data_dir: 'en.noclean' },
      ],
    }
    const generated = new Map(paths.map((path) => [path, { bytes: 1, read }]))
    return withHub({ ...made, files: {}, card, generated }, async (open, server) => {
      await assert.rejects(
        open('hf://geese/stories'),
        refusal(/several subsets, but no default: en, noclean/),
      )
      const { train, heldOut } = await open('hf://geese/stories/en')
      assert.deepEqual([train.length, heldOut.length], [1_024, 1])
      await open(`hf://geese/stories/en@${newer}`)
      assert.deepEqual(server.listings, ['en', 'en', 'held/en'])
      assert.equal((await open(`hf://geese/stories/noclean@${newer}`)).train.length, 7_168)
    })
  })

  it('has the same files in each part as a list of all its files gives', () => {
    const paths = [
      'a.txt',
      'de/a.txt',
      'de/more/b.txt',
      'en/a.txt',
      'en/b.txt',
      'en [old]/a.txt',
      'en2/a.txt',
    ]
    const declared = {
      wide: '**/a.txt',
      both: '{de,en}/*',
      two: ['./en/*', 'de/**', 'de/more/*', 'fr/*'],
      not: '!en/*',
    }
    const configs = [
      ...Object.entries(declared).map(([config_name, data_files]) => ({ config_name, data_files })),
      { config_name: 'inside', data_dir: 'de/', data_files: 'more/b.txt' },
    ]
    const files = Object.fromEntries(paths.map((path) => [path, path]))
    return withHub({ ...made, files, card: { configs } }, async (open) => {
      const others = ['en', 'en [old]', 'de/more', 'de/more/b.txt', 'a.txt', 'en*/a.txt', 'de/**/b.txt']
      for (const part of [...configs.map(({ config_name }) => config_name), ...others]) {
        const all = paths.map((path) => ({ path }))
        assert.deepEqual(
          (await open(`hf://geese/stories/${part}`)).train.map(({ name }) => name),
          splitsOf('geese/stories', all, { configs }, part).train.map(({ path }) => `geese/stories/${path}`),
          part,
        )
      }
    })
  })

  it('names its other parts if a folder has no text', () =>
    withHub({ ...made, files: { ...made.files, 'maps/a.png': 'map' } }, (open) =>
      assert.rejects(open('hf://geese/stories/maps'), refusal(/no text, .* in maps$/, /PART: en, de, maps$/)),
    ))

  it('that is private is available with a token', () =>
    withHub({ ...made, token: 'hf_secret' }, async (open) => {
      await assert.rejects(
        open('hf://geese/stories/en'),
        refusal(/no dataset .* that you can access/, /HF_TOKEN/),
      )
      await assert.rejects(
        open('hf://geese/stories/en', 'secret'),
        refusal(/HF_TOKEN is not a Hugging Face access token/),
      )
      assert.equal((await open('hf://geese/stories/en', 'hf_secret')).train.length, 2)
    }))

  it('is reported as unavailable if no server answers', () =>
    withHub(made, async (open, server) => {
      await server.close()
      await assert.rejects(
        open('hf://geese/stories'),
        refusal(/no information about .*ECONNREFUSED/, /HF_ENDPOINT/),
      )
    }))
})

describe('The files of a dataset', () => {
  const files = (...paths: string[]) => paths.map((path) => ({ path }))
  const splits = (paths: string[], part: string | null = null, card: unknown = {}) => {
    const { train, heldOut } = splitsOf('geese/stories', files(...paths), card, part)
    return [train, heldOut].map((own) => own.map(({ path }) => path))
  }

  it('may be tables', () => {
    const paths = ['data/train.csv', 'data/test.csv', 'notes.txt']
    assert.deepEqual(splits(paths), [['data/train.csv'], ['data/test.csv']])
  })

  it('are those that its card names', () => {
    const card = {
      configs: [
        { config_name: 'en', data_files: [{ split: 'train', path: 'en/c4-train.*.json.gz' }] },
        { config_name: 'tiny', default: true, data_files: ['tiny/*.txt'] },
      ],
    }
    const paths = [
      'en/c4-train.00000-of-00001.json.gz',
      'en/c4-validation.00000-of-00001.json.gz',
      'tiny/a.txt',
    ]
    assert.deepEqual(splits(paths, 'en', card), [[paths[0]], []])
    assert.deepEqual(splits(paths, null, card), [[paths[2]], []])
  })

  it('that its card names are relative to the folder of their configuration, if it has one', () => {
    const configs = [
      { config_name: 'en', data_dir: './texts/en/', data_files: [{ split: 'train', path: '*.txt' }] },
      { config_name: 'de', data_dir: 'texts/de', data_files: ['a.txt', 'more/**'] },
      { config_name: 'all', data_dir: '.', data_files: '*/en/*.txt' },
    ]
    const paths = ['a.txt', 'texts/en/a.txt', 'texts/en/more/b.txt', 'texts/de/a.txt', 'texts/de/more/b.txt']
    assert.deepEqual(splits(paths, 'en', { configs }), [['texts/en/a.txt'], []])
    assert.deepEqual(splits(paths, 'de', { configs }), [['texts/de/a.txt', 'texts/de/more/b.txt'], []])
    assert.deepEqual(splits(paths, 'all', { configs }), [['texts/en/a.txt'], []])
  })

  it('are of one format, prefer numbered files, and exclude descriptions of the data', () => {
    const numbered = ['data/train-00000-of-00001-ab.parquet', 'data/validation-00000-of-00001-cd.parquet']
    assert.deepEqual(splits(['Stories-train.txt', 'Stories-valid.txt', ...numbered]), [
      [numbered[0]],
      [numbered[1]],
    ])
    assert.deepEqual(splits(['dataset_infos.json', 'a.txt', 'b.txt', 'c.jsonl']), [['a.txt', 'b.txt'], []])
  })

  it('are divided by the last word that names a part, and are for training if none does', () => {
    assert.deepEqual(splits(['test-set/train.jsonl', 'test-set/dev.jsonl', 'test-set/test.jsonl']), [
      ['test-set/train.jsonl'],
      ['test-set/dev.jsonl'],
    ])
    assert.deepEqual(splits(['test.txt'], 'test.txt'), [['test.txt'], []])
  })

  it('must be chosen by name if there are several configurations and no default', () => {
    const configs = ['wikitext-2', 'wikitext-103'].map((config_name) => ({
      config_name,
      data_files: '*.txt',
    }))
    assert.throws(
      () => splits(['a.txt'], null, { configs }),
      refusal(/several subsets, but no default: wikitext-2, wikitext-103/, /as in --subset wikitext-2$/),
    )
    assert.deepEqual(splits(['a.txt'], 'wikitext-2', { configs }), [['a.txt'], []])
  })
})

describe('A folder on the hub that no card declares', () => {
  const files = {
    'ids/a.bin': Buffer.from([1, 0, 2, 0, 3, 0]),
    'ids/a.idx': megatronIndexOf([[2], [1]], 2),
    'texts/a.jsonl.zstd': zstdOf(Buffer.from('{"text": "one"}')),
  }

  it('may have files that end with .zstd', () =>
    withHub({ ...made, files }, async (open) => {
      assert.equal(await contentOf((await open('hf://geese/stories/texts')).train), '{"text": "one"}')
    }))

  for (const part of ['ids', 'ids/a.bin', 'ids/*.bin'])
    it(`gives a file of Megatron its index: ${part}`, () =>
      withHub({ ...made, files }, async (open) => {
        const documents = []
        for (const file of (await open(`hf://geese/stories/${part}`)).train)
          for await (const ids of idsOfTokenFile(file, 9, wholeFile)) documents.push(String(ids))
        assert.deepEqual(documents, ['1,2,9', '3,9'])
      }))
})
