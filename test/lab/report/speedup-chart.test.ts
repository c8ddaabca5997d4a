// The plot of speedup against machines.
import assert from 'node:assert/strict'
import { measuresOf } from '../../../src/lab/experiments/measures.js'
import { rowsOf } from '../../../src/lab/experiments/row.js'
import { printTheme, svgOf } from '../../../src/lab/report/draw.js'
import { speedupChart, speedupsOf } from '../../../src/lab/report/speedup-chart.js'
import { madeRun } from '../experiments/records.js'

describe('The plot of speedups', () => {
  const result = (machines: string, peers: number, seconds: number, tokens: number) => ({
    ...{ setting: { machines }, tuned: {}, grid: {}, runs: [] },
    measures: [{ ...measuresOf(madeRun({ losses: [5, 4] })), peers, seconds, tokens }],
  })
  const results = [result('one', 1, 300, 1000), result('four', 4, 100, 1020), result('eight', 8, 300, 8000)]

  it('shows the rows that do the work of the single machine, beside the ideal', async () => {
    const points = speedupsOf(rowsOf(results, [1], { machines: 'one' }))
    assert.deepEqual(points, [{ name: 'four', machines: 4, speedup: 3 }])
    assert.match(await svgOf(speedupChart(points), printTheme), />ideal<.*>four</s)
  })

  it('keeps a row that ends sooner despite more epochs, but none that does less work', () => {
    const others = [results[0], result('slow links', 4, 150, 1400), result('stopped', 4, 50, 500)]
    assert.deepEqual(speedupsOf(rowsOf(others, [1], { machines: 'one' })), [
      { name: 'slow links', machines: 4, speedup: 2 },
    ])
  })

  it('needs a single machine as the baseline', () => {
    for (const baseline of [null, { machines: 'four' }])
      assert.deepEqual(speedupsOf(rowsOf(results, [1], baseline)), [])
  })
})
