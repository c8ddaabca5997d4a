// A folder of notes: what `skein data` says of it, and that stored runs still get their tokens from it.
import assert from 'node:assert/strict'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { answer } from '../../cli/answers.js'
import { withFiles } from '../files.js'
import { base64Of, mail, pdfOf, xlsxOf, zipOf } from './written.js'

const note = `${'The geese flew south. '.repeat(9)}![](data:image/png;base64,${base64Of(3_000)})\n`
const notes = {
  'note.md': note,
  'backup.zip': zipOf({ 'note.md': note, 'älter.md': 'Ducks stay.', 'settings.json': '{"a": 1}' }),
  'budget.xlsx': xlsxOf({ one: '<row><c><v>1</v></c></row>' }),
  'letter.pdf': pdfOf([['Dear Bo']]),
  'letter.txt': 'Dear Bo',
  'mail.eml': mail,
  'paper.pdf': pdfOf([['On geese']]),
  'test.pdf': pdfOf([[]]),
  ...Object.fromEntries([...'abcde'].map((name) => [`${name}.svg`, '<svg><path d="M0 0"/></svg>'])),
}

describe('A folder of notes', () => {
  it('is listed by ending, with every reason for skipping, and all noise counted', () =>
    withFiles(notes, async (folder) => {
      const { stdout, stderr } = await answer(['data', folder])
      for (const line of [
        /\.md +2 files +4\.\d+ kB {2}älter\.md, note\.md\n.*skipped.*\.svg +5 files +135 B/s,
        /documents +5; 2\d\d B/,
        /test\.pdf \(it is a PDF without text, probably a scan\): make a copy/,
        /budget\.xlsx \(it has no column/,
        /letter\.pdf \(the \.txt file of the same name is read instead/,
        /backup\.zip\/note\.md \(it is a copy/,
        /c\.svg and 2 more files \(it is an image\)/,
        /1 base64 block, 4\.02 kB/,
        /1 mail attachment, 43\.0 kB/,
      ])
        assert.match(stdout + stderr, line)
    }))

  it('keeps its drawings and base64 if asked to', () =>
    withFiles(notes, async (folder) => {
      const { stdout } = await answer(['data', folder, '--noise', 'keep'])
      assert.match(stdout, /documents +10; 4\.\d+ kB.*--noise keep\n$/s)
    }))

  it('is refused if much of it cannot be read', () =>
    withFiles(
      {
        'a.txt': 'The geese flew south. '.repeat(40),
        'a.pdf': pdfOf([['On ducks']]),
        'b.pdf': pdfOf([[]]),
        'c.pdf': pdfOf([[]]),
      },
      async (corpus) => {
        const run = runSchema.parse({ model: { preset: 'nano' }, data: { corpus, shards: 1 } })
        await assert.rejects(loadDataset(run, corpus), /2 of the 4 files/)
      },
    ))
})
