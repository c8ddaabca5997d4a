// The same splits are chosen in folders, archives, workbooks and on the hub.
import assert from 'node:assert/strict'
import { join, relative } from 'node:path'
import { stringify } from 'yaml'
import { openCorpus, openTestText } from '../../../src/data/corpus/corpus.js'
import { corpusSource, type NamedCorpus, silentListener } from '../../../src/data/corpus/source.js'
import type { CollectedText } from '../../../src/data/corpus/text-builder.js'
import { splitsOf } from '../../../src/data/hub/splits.js'
import type { SplitRequest } from '../../../src/data/splits/choose-splits.js'
import { xlsxOf, zipOf } from '../documents/written.js'
import { parquetOf, wholeText, withFiles } from '../files.js'

type Files = Parameters<typeof withFiles>[0]
type Names = readonly string[]

/** The paths that are trained on, held out and skipped. */
async function divided(files: Files, request: Partial<NamedCorpus> = {}): Promise<readonly Names[]> {
  let paths: readonly Names[] = []
  await withFiles(files, async (folder) => {
    const corpus = join(folder, request.corpus ?? '')
    const { train, heldOut, leftOut } = await corpusSource({ ...request, corpus }, silentListener)
    const skipped = leftOut.map(({ path }) => ({ name: path }))
    paths = [train, heldOut, skipped].map((some) => some.map(({ name }) => relative(folder, name)))
  })
  return paths
}

function onHub(paths: Names, request: SplitRequest = {}, card: unknown = {}, part: string | null = null) {
  const { train, heldOut, unused } = splitsOf(
    'geese/data',
    paths.map((path) => ({ path })),
    card,
    part,
    request,
  )
  return [train, heldOut, unused.map(({ file }) => file)].map((some) => some.map(({ path }) => path))
}

const record = '{"text": "Geese"}\n'
const filled = <Content>(paths: Names, content: Content) =>
  Object.fromEntries(paths.map((path) => [path, content]))
const sheetOf = (...cells: string[]) =>
  cells.map((cell) => `<row><c t="str"><v>${cell}</v></c></row>`).join('')
const textIn = ({ text }: CollectedText) => Buffer.from(wholeText(text)).toString().trim()

/** The splits to train on, to hold out and to skip, and the options. */
const layouts: Readonly<Record<string, readonly [string, string, string, SplitRequest?]>> = {
  'AG News, GSM8K and smoltalk': ['train', 'test', ''],
  SQuAD: ['train', 'validation', ''],
  'SNLI and ARC': ['train', 'validation', 'test'],
  IMDB: ['train', 'test', 'unsupervised'],
  MNLI: ['train', 'validation_matched validation_mismatched', 'test_matched test_mismatched'],
  MMLU: ['auxiliary_train', 'dev validation', 'test'],
  'UltraChat and UltraFeedback': ['train_sft', 'test_sft', 'test_gen test_prefs train_gen train_prefs'],
  'several languages': ['train_de train_en', 'test_de test_en', ''],
  'names without separators': ['ReviewsTrain', 'testset', ''],
  'a test set alone': ['cats dogs', 'pets_test', ''],
  'a named variant': ['train_prefs', 'test_prefs', 'test_sft train_sft', { split: 'train_prefs' }],
  'a name without its variant': ['train_sft', '', 'train_gen', { split: 'train' }],
  'several named splits': ['dev extra train', 'test', '', { split: 'Train, extra,validation' }],
  'named test data': ['test', '', 'train', { split: 'test' }],
  'a named validation split': ['spring', 'winter', 'dev', { validationSplit: 'winter' }],
}

describe('The splits of a dataset', () => {
  for (const [title, [train, heldOut, skipped, request]] of Object.entries(layouts))
    it(`are the same everywhere for ${title}`, async () => {
      const paths = (form: string) =>
        [train, heldOut, skipped].map((names) =>
          (names.match(/\w+/g) ?? []).map((name) => form.replace('*', name)),
        )
      const forms = {
        'data/*-00000-of-00001.parquet': parquetOf({ text: ['Geese'] }),
        '*.csv': 'text\nGeese\n',
        '*/data-00000-of-00001.jsonl': record,
      }
      for (const [form, content] of Object.entries(forms)) {
        assert.deepEqual(await divided(filled(paths(form).flat(), content), request), paths(form))
        assert.deepEqual(onHub(paths(form).flat(), request), paths(form))
      }
      const packed = {
        'a.zip': zipOf(filled(paths('*.jsonl').flat(), record)),
        'a.xlsx': xlsxOf(filled(paths('*').flat(), sheetOf('text', 'Geese'))),
      }
      assert.deepEqual(await divided(packed, { ...request, corpus: 'a.zip' }), paths('a.zip/*.jsonl'))
      assert.deepEqual(await divided(packed, { ...request, corpus: 'a.xlsx' }), paths('a.xlsx/*'))
    })

  it('may be spread over folders, as in hh-rlhf', async () => {
    const paths = [['a/train.jsonl', 'b/train.jsonl'], ['a/test.jsonl', 'b/test.jsonl'], ['c/attempts.jsonl']]
    assert.deepEqual(onHub(paths.flat()), paths)
    assert.deepEqual(await divided(filled(paths.flat(), record)), paths)
  })

  it('are told from the titles of texts and tables', async () => {
    for (const paths of [
      [['Test of time.txt', 'train.txt'], ['test_matched.txt'], []],
      [['wiki.train.raw'], ['wiki.valid.raw'], ['wiki.test.raw']],
      [['a.md', 'dev-setup.md', 'training-plan.md'], ['test/The train.txt'], []],
      [['a.md', 'b.md', 'train.csv'], [], []],
      [['faq.csv', 'staff training.csv'], [], []],
    ])
      assert.deepEqual(await divided(filled(paths.flat(), 'text\nGeese\n')), paths)
  })

  it('are read in one format only', async () => {
    const files = { 'train.csv': 'text\nGeese\n', 'train.jsonl': record }
    assert.deepEqual(await divided(files), [['train.jsonl'], [], ['train.csv']])
  })

  it('come from the card, whose subsets are chosen by name', async () => {
    const configs = ['hard', 'main'].map((name) => ({
      config_name: name,
      data_files: [
        { split: 'train', path: `${name}/*` },
        { split: 'test', path: `${name}/b*` },
      ],
    }))
    const paths = ['main/a.jsonl', 'main/b.jsonl', 'hard/a.jsonl']
    const folder = (some: Names) => ({
      ...filled(some, record),
      'README.md': `---\n${stringify({ configs })}---\n`,
    })
    const main = [[paths[0]], [paths[1]]]
    assert.deepEqual(onHub(paths, { subset: 'main' }, { configs }), [...main, []])
    assert.deepEqual(await divided(folder(paths), { subset: 'main' }), [...main, ['README.md', paths[2]]])
    assert.deepEqual(await divided(folder(main.flat())), [...main, ['README.md']])
    await assert.rejects(divided(folder(paths)), { remedy: /--subset main$/ })
    await assert.rejects(divided(folder(paths), { subset: 'easy' }), { remedy: /: hard, main$/ })
  })

  it('are refused if there is only test data, unless its path names it', async () => {
    const files = { 'test.jsonl': record }
    const refusal = { message: /has no training split/, remedy: /--split test$/ }
    await assert.rejects(divided(files), refusal)
    assert.throws(() => onHub(['test.jsonl']), refusal)
    for (const corpus of ['test.jsonl', 'test*']) {
      assert.deepEqual(await divided(files, { corpus }), [['test.jsonl'], [], []])
      assert.deepEqual(onHub(['test.jsonl', 'train.jsonl'], {}, {}, corpus), [['test.jsonl'], [], []])
    }
  })

  it('are refused if a name is unknown, or given for both purposes', () => {
    const paths = ['train.csv', 'test.csv']
    assert.throws(() => onHub(paths, { split: 'trian' }), /no split `trian`; it has train, test/)
    assert.throws(() => onHub(paths, { split: 'test', validationSplit: 'test' }), /have data in common/)
  })

  it('are skipped if they have no answers to validate on', async () => {
    const train = { 'train.csv': 'id,text,label\n1,Film,0\n', 'sample_submission.csv': 'id,label\n2,0\n' }
    for (const [name, content] of Object.entries({
      'test.csv': 'id,text\n2,Film\n',
      'test.tsv': 'text\tlabel\nFilm\t\n',
      'test.jsonl': record,
      'test.json': `[${record}]`,
      'test.parquet': parquetOf({ text: ['Film'] }),
      'test.xlsx': xlsxOf({ Sheet1: sheetOf('text', 'Film') }),
    }))
      assert.deepEqual(
        await divided({ ...train, [name]: content }, { promptColumn: 'text', answerColumn: 'label' }),
        [['train.csv'], [], ['sample_submission.csv', name]],
      )
  })

  it('give each sheet its own rows, for training and for evaluation', () => {
    const sheets = ['train', 'dev', 'test', 'old'].map((name) => [name, sheetOf('text', `In ${name}`)])
    return withFiles({ 'a.xlsx': xlsxOf(Object.fromEntries(sheets)) }, async (corpus) => {
      const read = await openCorpus({ corpus, heldOut: 0.5 })
      assert.deepEqual([read, read.heldOut!].map(textIn), ['In train', 'In dev'])
      assert.equal(textIn(await openTestText({ corpus })), 'In dev')
      assert.equal(textIn(await openTestText({ corpus, split: 'test' })), 'In test')
    })
  })

  it('are not skipped for lack of the columns if they are named', () =>
    withFiles({ 'a.xlsx': xlsxOf({ May: sheetOf('text', 'Geese'), June: sheetOf('id', '1') }) }, (corpus) =>
      assert.rejects(openCorpus({ corpus, validationSplit: 'June', heldOut: 0.5 }), /June has no column/),
    ))
})
