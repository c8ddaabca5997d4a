// `skein bench peers`: options, table, and errors for missing programs and invalid files.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { peersTable } from '../../../src/cli/bench/peers-table.js'
import { peersChart } from '../../../src/lab/bench/peers/peers-chart.js'
import {
  mergeResults,
  type PeersResult,
  type PeersRow,
  peersResultSchema,
} from '../../../src/lab/bench/peers/peers-row.js'
import { thisMachine } from '../../../src/lab/bench/result.js'
import { answer } from '../answers.js'
import { realMain, run, Workplace } from '../processes.js'

const row = (contestant: string, round: number, figures: Partial<PeersRow> = {}): PeersRow => ({
  contestant,
  line: 'unlimited',
  round,
  curve: [],
  load: 0,
  seconds: 60,
  bytes: 20e6,
  afterWorker: 2,
  afterCoordinator: 3,
  failure: null,
  ...figures,
})

const report = (rows: PeersRow[], changes: Partial<PeersResult> = {}): PeersResult => ({
  bench: 'peers',
  machine: thisMachine({ onnxruntime: '1.2.3', torch: '9.9.9' }),
  loss: 1,
  job: 'the built-in stories with 8 workers',
  patienceSeconds: 60,
  settings: { torchft: 'in 8 bits' },
  rows,
  ...changes,
})

describe('skein bench peers', () => {
  const place = new Workplace()
  after(() => place.remove())

  it('prints medians with their ranges, and "never" for contestants that did not recover', () => {
    const rows = [
      row('skein', 1, { seconds: 50 }),
      row('skein', 2, { seconds: 70 }),
      row('skein', 3),
      row('torchft', 1, { afterCoordinator: null, bytes: null }),
      row('opendiloco', 1, { failure: 'exited: no port', seconds: null, bytes: null }),
      row('torchft', 1, {
        line: 'slow',
        seconds: 200,
        afterWorker: undefined,
        afterCoordinator: undefined,
        load: 1,
      }),
    ]
    const text = peersTable(report(rows), 120).join('\n')
    assert.match(
      text,
      /^link +contestant +time to a loss of 1 +between clusters +worker killed +coordinator killed$/m,
    )
    assert.match(text, /^no limit +skein +60 s \(50 to 70\) +20\.0 MB +2\.0 s +3\.0 s$/m)
    assert.match(text, /^no limit +torchft +60 s +2\.0 s +never$/m)
    assert.match(text, /^10 Mbit\/s, 40 ms +torchft +200 s +20\.0 MB *$/m)
    assert.match(text, /40 ms: torchft: 200 s, 20\.0 MB, while other programs used 1\.00 cores$/m)
    assert.match(text, /^torchft: in 8 bits$/m)
    assert.match(text, /^round 1, no limit: opendiloco was not measured: exited: no port$/m)
  })

  it('counts a round that ended above the loss as the slowest', () => {
    const short = { failure: 'exited', finalLoss: 1.013, seconds: null, bytes: null }
    const rows = [row('skein', 1, { seconds: 50 }), row('skein', 2, { seconds: 70 }), row('skein', 3, short)]
    const text = peersTable(report(rows), 120).join('\n')
    assert.match(text, /^no limit +skein +70 s \(50 to never\)/m)
    assert.match(
      text,
      /skein did not reach the loss: exited; its loss was 1\.013\n.*raise --loss or --stretch$/,
    )
  })

  it('adds later rounds to earlier ones', () => {
    const later = report([row('skein', 1), row('torchft', 1), row('skein', 1, { line: 'slow' })])
    const { rows } = peersResultSchema.parse(mergeResults(report([row('skein', 1), row('skein', 2)]), later))
    assert.deepEqual(
      rows.map(({ contestant, round }) => [contestant, round]),
      [
        ['skein', 1],
        ['skein', 2],
        ['skein', 3],
        ['torchft', 1],
        ['skein', 1],
      ],
    )
  })

  it('draws the median round of each contestant up to the target, and a machine alone in every panel', () => {
    const reaching = (seconds: number, line: PeersRow['line'] = 'unlimited'): Partial<PeersRow> => ({
      line,
      seconds,
      curve: [
        [1, 3],
        [seconds + 1, 0.9],
      ],
    })
    const rows = [70, 50, 60].map((seconds, i) => row('skein', i + 1, reaching(seconds, 'slow')))
    const { spec } = peersChart(report([...rows, row('alone', 1, reaching(90))]))
    const { values } = spec.data as {
      values: { panel: string; contestant: string; seconds: number; loss: number }[]
    }
    assert.deepEqual(
      values
        .filter(({ loss }) => loss <= 1)
        .map(({ panel, contestant, seconds }) => `${panel}: ${contestant} ${seconds}`),
      [
        'no limit: the fastest worker alone 90',
        '10 Mbit/s, 40 ms: skein 60',
        '10 Mbit/s, 40 ms: the fastest worker alone 90',
      ],
    )
  })

  it('counts a stored round that fell short of the loss', async () => {
    const path = join(place.folder, 'short.json')
    const short = row('skein', 2, { failure: 'exited', finalLoss: 1.013, seconds: null, bytes: null })
    writeFileSync(path, JSON.stringify(report([row('skein', 1), short, { ...short, round: 3 }])))
    const { stdout } = await answer(['bench', 'peers', '--rounds', '0', '--into', path])
    assert.match(stdout, /^no limit +skein +never \(60 s to never\)/m)
    assert.match(stdout, /did not reach the loss: exited; its loss was 1\.013$/m)
  })

  it('explains each option with an example', async () => {
    const { code, stdout } = await answer(['bench', 'peers', '--help'])
    assert.equal(code, 0)
    const text = stdout.replace(/\s+/g, ' ')
    for (const option of [
      'only',
      'lines',
      'corpus',
      'rounds',
      'loss',
      'stretch',
      'python',
      'out',
      'into',
      'picture',
    ])
      assert.match(text, new RegExp(`--${option} <[^>]+> [^<]*example: --${option} `), option)
  })

  const mistakes: readonly [string, string[], number, RegExp][] = [
    [
      'an unknown contestant',
      ['--only', 'skein,spark'],
      2,
      /--only .*Expected one or more of skein, torchft, opendiloco/,
    ],
    ['an unknown line', ['--lines', 'modem'], 2, /--lines .*Expected one or more of unlimited, fast, slow/],
    ['no rounds and no earlier ones', ['--rounds', '0'], 2, /nothing to show\n.*--into/],
    [
      'adding rounds on another text',
      ['--corpus', 'a.txt', '--into', 'peers.json'],
      2,
      /measured on the built-in stories/,
    ],
    ['a loss of zero', ['--loss', '0'], 2, /--loss .*Expected a number above 0/],
    [
      'a file in a missing folder',
      ['--out', 'no/peers.json'],
      8,
      /cannot write no\/peers\.json: the folder no does not exist/,
    ],
    ['two output files', ['--out', 'a.json', '--into', 'b.json'], 2, /--into .*cannot be used with .*--out/],
    [
      'a missing Python',
      ['--python', 'no-python'],
      7,
      /no-python failed to start: .*\nwhat to do: .*pip install torch/,
    ],
    [
      'adding rounds with another target loss',
      ['--loss', '2', '--into', 'peers.json'],
      2,
      /measured with a target loss of 1\n.*add --loss 1/,
    ],
    [
      'adding rounds to those with other settings',
      ['--loss', '1', '--into', 'peers.json'],
      2,
      /with other settings for torchft\n.*choose a new file/,
    ],
    [
      'adding rounds to a file that is not a report',
      ['--into', 'other.json'],
      8,
      /other\.json does not contain results of this bench/,
    ],
  ]
  for (const [what, args, code, expected] of mistakes)
    it(`rejects ${what} before it measures anything`, async () => {
      writeFileSync(join(place.folder, 'peers.json'), JSON.stringify(report([row('skein', 1)])))
      writeFileSync(join(place.folder, 'other.json'), '{}')
      const ended = await run(realMain, ['bench', 'peers', ...args], place.folder)
      assert.match(ended.stderr, expected)
      assert.equal(ended.code, code)
    })
})

describe('The stored results of skein bench peers', () => {
  it('have the format that the bench prints', () => {
    const text = readFileSync('test/lab/bench/results/peers.json', 'utf8')
    assert(peersResultSchema.parse(JSON.parse(text)).rows.length > 0)
  })
})
