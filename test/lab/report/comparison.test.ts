// Several runs in one report, and their curves as files.

import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { comparisonLines } from '../../../src/cli/output/comparison-lines.js'
import { readComparison } from '../../../src/lab/report/comparison.js'
import { csvOf, writeEvents } from '../../../src/lab/report/curve-files.js'
import { differencesOf, recordedSettings } from '../../../src/lab/report/settings.js'
import { Workplace } from '../../cli/processes.js'
import { textOf } from '../../e2e/docs/pages.js'
import { at, choice, runRecords } from '../../views/records.js'
import { writeRun } from './folders.js'

describe('A comparison', () => {
  const place = new Workplace()
  after(() => place.remove())
  const path = (name: string) => join(place.folder, name)
  before(() => {
    writeRun(path('runs/a'), { losses: [5, 4, 3] })
    writeRun(
      path('runs/b'),
      { losses: [5, 2], secondsPerVersion: 5 },
      { seed: 2, data: { tokenizer: 'gpt2' } },
    )
    writeFileSync(join(writeRun(path('runs/begun'), { losses: [5] }), 'events.jsonl'), '')
  })

  it('of a parent folder has the results, the settings that differ, and what cannot be compared', async () => {
    const text = comparisonLines(await readComparison([path('runs')])).join('\n')
    assert.match(text, /at equal time\na +3\.000 .* 4\.500\nb +2\.000 .* 2\.000\n\nThe seeds differ/)
    assert.match(
      text,
      /Left out: .*begun has nothing to report on.\nThe runs differ in their data or tokenizer/,
    )
    assert.match(text, /differ +a +b\nrun.data.tokenizer +byte +gpt2\nrun.seed +1 +2\n$/)
  })

  it('has the momentum that the recipe chose, and not the default that it replaced', () => {
    const [started] = runRecords(0)
    const settingsWith = (momentum: number) =>
      recordedSettings([
        started,
        at(1, 'anser', { type: 'tuned', index: 1, ...choice, outer: { rate: 1, momentum, bufferSize: 3 } }),
      ])
    assert.deepEqual(differencesOf([0.3712, 0.5].map(settingsWith)), [
      { key: 'run.outer.momentum', values: ['0.37', '0.5'] },
    ])
  })

  it('tells apart folders with the same name, and takes a repeated one once', async () => {
    const { subjects } = await readComparison([
      path('runs/a'),
      path('runs/a/'),
      writeRun(path('old/a'), { losses: [5, 4] }),
    ])
    assert.match(subjects.map(({ name }) => name).join('\n'), /^.*runs.a\n.*old.a$/)
  })

  it('refuses a named run without results, and too many runs', async () => {
    await assert.rejects(
      readComparison([path('runs/a'), path('runs/begun')]),
      /begun has nothing to report on/,
    )
    for (let i = 0; i < 21; i++) writeRun(path(`many/${i}`), { losses: [5, 4] })
    await assert.rejects(readComparison([path('many')]), /at most 20/)
  })

  it('does not take an unknown setting for a different one', () => {
    assert.deepEqual(differencesOf([{ links: { a: 1, b: 2 } }, { links: { a: 1 } }, {}]), [
      { key: 'links.b', values: ['2', 'not set', 'unknown'] },
    ])
  })

  it('has one line for a large group that only some runs have, and one for each difference among those', () => {
    const runs = [undefined, 1, 2].map((a) => ({
      run: a === undefined ? {} : { large: { a, b: 0, c: 0, d: 0, e: 0 } },
    }))
    assert.deepEqual(differencesOf(runs), [
      { key: 'run.large', values: ['not set', 'set', 'set'] },
      { key: 'run.large.a', values: ['not set', '1', '2'] },
    ])
  })

  it('exports curves, with names that stay text and inside the folder, and replaces earlier ones', async () => {
    const [a, b] = (await readComparison([path('runs')])).subjects
    const subjects = [
      { ...a, name: '=1,"x"' },
      { ...b, name: '../b' },
      { ...b, name: '../B' },
    ]
    const tensorboard = join(place.folder, 'tensorboard')
    await writeEvents(subjects, tensorboard)
    await writeEvents(subjects, tensorboard)
    assert.deepEqual(csvOf(subjects).split('\n').slice(0, 6), [
      'run,seed,version,seconds,steps,tokens,validation_loss,accuracy,training_loss',
      `"'=1,""x""",1,0,0,0,0,5,0,`,
      `"'=1,""x""",1,1,10,20,2000,4,0.25,4`,
      `"'=1,""x""",1,2,20,40,4000,3,0.5,4`,
      '../b,2,0,0,0,0,5,0,',
      '../b,2,1,5,20,2000,2,0.25,4',
    ])
    assert.deepEqual(readdirSync(tensorboard).sort(), ['=1,_x_', '_._B~3', '_._b'])
    assert.equal(readdirSync(join(tensorboard, '_._b')).length, 1)
  })

  it('has rows whose fields are all in the manual', async () => {
    const [{ row }] = (await readComparison([path('runs')])).subjects
    assert.deepEqual(
      Object.keys(row).filter((field) => !textOf('docs/reference/rows.md').includes(`\`${field}\``)),
      [],
    )
  })
})
