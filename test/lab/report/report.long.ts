// The report of a run or a lab: the data for its plots, the page and the files.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { assignmentId } from '../../../src/base/ids.js'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import { rowsOf } from '../../../src/lab/experiments/row.js'
import { readComparison } from '../../../src/lab/report/comparison.js'
import { lossLine } from '../../../src/lab/report/losses.js'
import { labelsOf, writeReport } from '../../../src/lab/report/report.js'
import { roundsOf, stalenessShares } from '../../../src/lab/report/rounds.js'
import { readSubjects } from '../../../src/lab/report/subjects.js'
import { topologyOf } from '../../../src/lab/report/topology.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { at, stepLoss } from '../../views/records.js'
import { openBrowser } from '../../views/web/browsers.js'
import { madeRun } from '../experiments/records.js'
import { writeRun } from './folders.js'

describe('The curve of a method in a plot', () => {
  const runs = [{ losses: [5, 4, 3] }, { losses: [5, 2, 1, 1] }].map((run) => measuresOf(madeRun(run)))

  it('is the mean of its seeds with their deviation, up to the end of the shortest run', () => {
    const line = lossLine(runs, 'updates')
    assert.deepEqual(
      line.map(({ x, mean }) => [x, mean]),
      [
        [0, 5],
        [20, 3],
        [40, 2],
      ],
    )
    assert.ok(Math.abs(line[1].high - line[1].low - 2 * Math.SQRT2) < 1e-12)
  })

  it('is the curve itself for a single run', () => {
    const [first] = lossLine(runs.slice(0, 1), 'seconds')
    assert.deepEqual(first, { x: 0, mean: 5, low: 5, high: 5 })
  })

  it('is empty before the first validation', () =>
    assert.deepEqual(lossLine([{ ...runs[0], curve: [] }], 'seconds'), []))

  it('has no more points than are visible, but always the last one', () => {
    const long = measuresOf(madeRun({ losses: Array.from({ length: 1_000 }, (_, i) => 1 / (1 + i)) }))
    const line = lossLine([long], 'updates')
    assert.equal(line.length, 200)
    assert.deepEqual([line[0].x, line.at(-1)?.x], [0, 999 * 20])
  })
})

describe('The labels of a plot', () => {
  const labels = (...settings: readonly Record<string, string>[]) => {
    const result = { tuned: {}, grid: {}, runs: [], measures: [measuresOf(madeRun({ losses: [5, 4] }))] }
    const rows = rowsOf(
      settings.map((setting) => ({ ...result, setting })),
      [1],
      null,
    )
    return labelsOf(rows).map(({ method, panel }) => `${method} | ${panel}`)
  }

  it('are the methods, with a panel for each combination of everything else that differs', () => {
    assert.deepEqual(
      labels(
        { devices: 'none', codec: 'fp32', method: 'sync' },
        { devices: 'very', codec: 'fp32', method: 'dn' },
      ),
      ['sync | devices none', 'dn | devices very'],
    )
  })

  it('are the values of the last axis if there is only one method', () => {
    assert.deepEqual(labels({ method: 'dn', codec: 'fp32' }, { method: 'dn', codec: 'int4' }), [
      'fp32 | ',
      'int4 | ',
    ])
  })
})

describe('The rounds of a run', () => {
  const rounds = roundsOf(madeRun({ losses: [5, 4, 3, 2] }))

  it('last from the assignment until the contribution, in seconds since the first assignment', () => {
    assert.deepEqual(rounds[1], { worker: 'branta', shard: 0, steps: 20, from: 10, to: 20, staleness: 2 })
    assert.equal(rounds.length, 3, 'the one under way at the end is none')
  })

  it('have a share for each staleness', () => {
    assert.deepEqual(
      stalenessShares(rounds).map((share) => Math.round(100 * share)),
      [33, 33, 33],
    )
  })

  it('may be more than a call can have arguments', () => {
    assert.equal(stalenessShares(new Array(500_000).fill(rounds[1])).length, 3)
  })
})

describe('The clusters of a run', () => {
  it('are drawn apart from each other, with their peers around them', () => {
    const records = madeRun({ losses: [5, 4] }).map((record) =>
      record.type === 'run-started' ? { ...record, cluster: 'north' } : record,
    )
    const joined = records.flatMap((record) =>
      record.type === 'run-started' ? [{ ...record, peer: 'branta', cluster: 'south' }] : [],
    )
    const { clusters, peers } = topologyOf([...records, ...joined])
    assert.deepEqual(
      clusters.map(({ name }) => name),
      ['north', 'south'],
    )
    assert.ok(clusters[1].x - clusters[0].x > 1)
    assert.deepEqual(
      peers.map(({ name, leads }) => [name, leads]),
      [
        ['anser', true],
        ['branta', false],
      ],
    )
  })
})

describe('A report', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-report-'))
  after(() => rmSync(folder, { recursive: true }))
  const write = (path: string, records: readonly object[]) => {
    mkdirSync(join(folder, path), { recursive: true })
    writeFileSync(
      join(folder, path, 'events.jsonl'),
      records.map((record) => JSON.stringify(record)).join('\n'),
    )
  }

  it('on a run is a self-contained page, with its plots as files', async () => {
    write('run', madeRun({ losses: [5, 4, 3] }))
    const { page, plots, table } = await writeReport(join(folder, 'run'), join(folder, 'out'))
    const html = readFileSync(page, 'utf8')
    assert.match(html, /<h1>run<\/h1>/)
    assert.equal(html.match(/<svg /g)?.length, 7)
    assert.doesNotMatch(html, /(src|href)="|@import|url\((?!#)/, 'it loads nothing')
    const kinds = ['svg', 'png'].map(
      (kind) => readdirSync(plots).filter((name) => name.endsWith(kind)).length,
    )
    assert.deepEqual(kinds, [7, 7])
    assert.match(readFileSync(table, 'utf8'), /\| 3\.000 \|/)
  })

  it('on a lab has every row, and a panel for each setting that methods share', async () => {
    const results = ['none', 'very'].flatMap((devices) =>
      ['sync', 'a <b>'].map((method) => {
        const records = madeRun({ losses: [5, 4, 3] })
        const key = `${devices}-${method.slice(0, 1)}`
        write(`lab/trials/${key}`, records)
        const runs = [{ key }] as unknown as Parameters<typeof rowsOf>[0][number]['runs']
        return { setting: { devices, method }, tuned: {}, grid: {}, runs, measures: [measuresOf(records)] }
      }),
    )
    const rows = rowsOf(results, [1], { method: 'sync' })
    writeFileSync(join(folder, 'lab/rows.json'), JSON.stringify({ rows }))
    const { page } = await writeReport(join(folder, 'lab'), join(folder, 'lab'))
    const html = readFileSync(page, 'utf8')
    const [main, allColumns] = html.split('<details>').map((part) => part.match(/<tr>/g)?.length)
    assert.deepEqual([main, allColumns], [5, 5])
    for (const words of ['devices none', 'devices very', 'a &lt;b&gt;'])
      assert.ok(html.includes(words), words)
    assert.ok(!html.includes('<b>'))
  })

  it('can be written while a run is in progress', async () => {
    write('half', madeRun({ losses: [5, 4, 3] }).slice(0, -1))
    const { page, table } = await writeReport(join(folder, 'half'), join(folder, 'half'))
    assert.match(readFileSync(page, 'utf8'), /<dt>so far<\/dt><dd>2 versions<\/dd>/)
    assert.match(readFileSync(table, 'utf8'), /\| run \| 3\.000 \| 20\.0 \|/)
  })

  it('covers the rounds that this machine trained if it joined a run on another one', async () => {
    const [started] = madeRun({ losses: [5] })
    write('joined', [
      { ...started, peer: 'attic' },
      ...[10, 20].flatMap((second) => [
        { ...stepLoss(second, 'attic', 1), assignment: assignmentId(second), steps: 15, ms: 500 },
        // Rounds that end at a time may take fewer steps than expected.
        { ...stepLoss(second + 4, 'attic', 13), assignment: assignmentId(second), steps: 15 },
        at(second + 5, 'attic', {
          type: 'contributed',
          assignment: assignmentId(second),
          bytes: 4000,
          codec: 'int4',
          norm: 1,
          loss: 60 / second,
        }),
      ]),
    ])
    const { page, table } = await writeReport(join(folder, 'joined'), join(folder, 'joined'))
    const html = readFileSync(page, 'utf8')
    for (const words of ['Training loss against seconds', 'attic, and others', '<dd>26</dd>'])
      assert.ok(html.includes(words), words)
    assert.match(readFileSync(table, 'utf8'), /\| 3\.000 \| 15\.5 \|/)
  })

  it('counts the peers and clusters of other machines, and does not guess their bytes', async () => {
    const far = { cluster: 'far', size: 1, machines: ['olor'], voters: [], heads: [], interClusterBytes: 5e6 }
    write('labs', [...madeRun({ losses: [5, 4] }), at(1, 'anser', { type: 'clusters', clusters: [far] })])
    const html = readFileSync((await writeReport(join(folder, 'labs'), join(folder, 'labs'))).page, 'utf8')
    assert.match(html, /in the clusters [^<]*far/)
    assert.doesNotMatch(html, /<dt>received</)
  })

  it('describes a custom text and model in words, not by their hashes in the configuration', async () => {
    const run = runSchema.parse({})
    const data = { ...run.data, corpus: 'file' }
    const model = { ...run.model, kind: 'own', module: 'f'.repeat(64) }
    const [started, ...others] = madeRun({ losses: [5, 4] })
    write('own', [{ ...started, config: { ...run, data, model } }, ...others])
    const html = readFileSync((await writeReport(join(folder, 'own'), folder)).page, 'utf8')
    assert.match(html, /the founder's own data, in 8 shards/)
    assert.doesNotMatch(html, /f{64}/)
  })

  it('gives the stop rule in force, and the epochs of all sites of a federated run', async () => {
    const run = runSchema.parse({})
    const [started, ...others] = madeRun({ losses: [5, 4] })
    const stop = { minutes: 80 / 60 }
    const epochPlan = { steps: measuresOf([started, ...others]).updates / 3, auto: 4 }
    write('sites', [
      { ...started, trainTokens: 1, config: { ...run, data: { ...run.data, at: 'home' } } },
      at(1, 'anser', { type: 'stop-rule', stop }),
      at(1, 'anser', { type: 'outlook', stop, pass: epochPlan, elapsedMs: 0, leftMs: 0, isEstimate: false }),
      ...others,
    ])
    const [{ setup, measures }] = (await readSubjects(join(folder, 'sites'))).subjects
    assert.deepEqual([setup.ends, measures[0].passes], ['after 1 min 20 s', 3])
  })

  it('fits on a phone, and shows several plots side by side on a wide screen', async function () {
    const browser = await openBrowser(this)
    try {
      const page = await browser.newPage({ viewport: { width: 390, height: 844 } })
      // The reports written by the tests above: on a lab, and on a run.
      for (const written of ['lab', 'out']) {
        await page.goto(pathToFileURL(join(folder, written, 'report.html')).href)
        assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390, written)
      }
      await page.setViewportSize({ width: 1600, height: 900 })
      const tops = await page.evaluate('[...document.querySelectorAll("h2")].map((one) => one.offsetTop)')
      assert.ok(new Set((tops as number[]).slice(0, 3)).size === 1, `${tops}`)
    } finally {
      await browser.close()
    }
  })

  it('replaces the runs and plots of an earlier report, and keeps other files', async () => {
    const [a, b, c] = ['first', 'second', 'third'].map((name) =>
      writeRun(join(folder, name), { losses: [5, 4] }),
    )
    const { plots, tensorboard } = await writeReport(await readComparison([a, b]), join(folder, 'again'))
    writeFileSync(join(plots, 'timeline-mine.svg'), '')
    await writeReport(c, join(folder, 'again'))
    assert.equal(readdirSync(tensorboard).length, 1)
    assert.deepEqual(
      readdirSync(plots).filter((name) => /^timeline.*svg/.test(name)),
      ['timeline-1.svg', 'timeline-mine.svg'],
    )
  })

  it('draws several runs in one plot, and shows markup in their names and settings as text', async function () {
    const markup = '<img src=x>'
    const runs = [
      writeRun(join(folder, 'a'), { losses: [5, 4] }),
      writeRun(join(folder, markup), { losses: [5, 3] }, { data: { tokenizer: markup } }),
    ]
    const written = await writeReport(await readComparison(runs), join(folder, 'comparison'))
    const browser = await openBrowser(this)
    try {
      const page = await browser.newPage({ viewport: { width: 390, height: 844 } })
      await page.goto(pathToFileURL(written.page).href)
      const plot = page.locator('main svg').first()
      assert.equal(await plot.locator('.mark-line path').count(), 2)
      assert.deepEqual(await plot.locator('.role-legend-label').allTextContents(), ['a', markup])
      assert.deepEqual(await page.locator('.settings td').allTextContents(), [
        'run.data.tokenizer',
        'byte',
        markup,
      ])
      assert.equal(await page.locator('img').count(), 0)
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390)
    } finally {
      await browser.close()
    }
  })

  it('is refused if there is nothing to report on, with advice on what to give', async () => {
    write('begun', madeRun({ losses: [5] }).slice(0, 1))
    await assert.rejects(writeReport(join(folder, 'begun'), folder), /has nothing to report on/)
    await assert.rejects(writeReport(join(folder, 'nowhere'), folder), /the folder .*nowhere does not exist$/)
  })
})
