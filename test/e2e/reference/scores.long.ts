// The scores of `skein eval`, against the libraries that define them.
import assert from 'node:assert/strict'
import { randomStream } from '../../../src/base/random-stream.js'
import { labelMetric, proseMetric } from '../../../src/lab/scoring/metrics.js'
import { Scoreboard } from '../../../src/lab/scoring/scoreboard.js'
import { runPython, whyNoPython } from './python.js'

const labels = ['goose', 'swan', 'duck', '雁']
const texts = [
  '',
  ' ',
  'a',
  'Geese fly south.',
  'geese  fly\nnorth',
  '雁は南へ飛ぶ。',
  '雁が南に飛ぶ',
  '🪿🪿 honk',
  'ห่านบินไปทางใต้',
]

describe('The scores of generated answers', () => {
  it('agree with scikit-learn, sacreBLEU and SciPy to 1e-6', function () {
    if (whyNoPython() !== null) this.skip()
    const uniform = randomStream(1)
    const cases = [2, 3, 10, 41, 600].flatMap((length) =>
      Object.entries({ labels, chrf: texts }).map(([metric, all]) => {
        const drawn = (from: string[]) =>
          Array.from({ length: length - 2 }, () => from[Math.floor(uniform() * from.length)])
        // The first two rows make sure that the differences vary.
        const answers = [all[3], ''].map((first) => [first, '', ...drawn([...all, '', 'heron'])])
        return { metric, expected: [all[3], all[2], ...drawn(all)], answers }
      }),
    )
    const theirs: number[][] = JSON.parse(runPython('scores.py', JSON.stringify(cases)))
    for (const [i, { metric, expected, answers }] of cases.entries()) {
      const board = new Scoreboard(metric === 'labels' ? labelMetric(labels) : proseMetric)
      for (const [at, text] of expected.entries()) board.add('', text, [answers[0][at], answers[1][at]])
      const { confidenceInterval, signTest } = board.paired.difference
      const ours = [...Object.values(board.tallies[0].summary.scores), ...confidenceInterval, signTest]
      assert.ok(
        theirs[i].every((value, at) => Math.abs(value - ours[at]) < 1e-6),
        `${metric}: ${ours}, not ${theirs[i]}`,
      )
    }
  })
})
