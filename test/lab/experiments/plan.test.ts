// The runs of a sweep, their order, and the resulting rows.
import assert from 'node:assert/strict'
import { type Measures, measuresOf } from '../../../src/lab/experiments/measures.js'
import { Plan } from '../../../src/lab/experiments/plan.js'
import { type Row, rowsOf } from '../../../src/lab/experiments/row.js'
import type { Run } from '../../../src/lab/experiments/run.js'
import { legend } from '../../../src/lab/experiments/table.js'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../../src/protocol/swarmfile/parse-sweep.js'
import { small } from '../../protocol/swarmfile/swarm-files.js'
import { madeRun } from './records.js'

const parsed = (sweep: string) =>
  parseSweep(new SwarmDocument(`${small}run: { recipe: off }\nsweep:\n${sweep}`, 'test.yaml'), false)

/** Completes a sweep with made-up results, and returns what ran at each turn. */
function carriedOut(sweep: ReturnType<typeof parsed>, measure: (run: Run) => Measures) {
  const plan = new Plan(sweep, 'test')
  const done = new Map<string, Measures>()
  const turns: (readonly Run[])[] = []
  for (let next = plan.next(done); ; next = plan.next(done)) {
    if (next.wanted.length === 0) return { turns, results: next.results, later: next.later }
    turns.push(next.wanted)
    for (const run of next.wanted) done.set(run.key, measure(run))
  }
}
const ended = (...losses: (number | null)[]) => measuresOf(madeRun({ losses }))

describe('The plan of a sweep', () => {
  it('runs each setting with each seed, and identical runs only once', () => {
    const sweep = parsed(
      '  vary: { H: { usual: {}, same: { run.localSteps: 30 }, more: { run.localSteps: 40 } } }\n',
    )
    const { turns, results } = carriedOut(sweep, () => ended(5, 4))
    assert.deepEqual(
      turns.map((runs) => runs.map(({ swarm: { run } }) => [run.localSteps, run.seed])),
      [[30, 40].flatMap((H) => [1, 2, 3].map((seed) => [H, seed]))],
    )
    assert.equal(results.length, 3)
  })

  it('chooses the tuned value with the lowest loss, using the seeds, settings and changes given for tuning', () => {
    const sweep = parsed(`  seeds: [1]
  tune: { seeds: [7], at: { H: long }, changes: { run.stop.steps: 100 } }
  vary:
    H: { short: { run.localSteps: 5 }, long: { run.localSteps: 9 } }
    method: { one: { run.outer.learningRate: { tune: [0.1, 0.5, 0.9] } } }
`)
    const losses = new Map<number, (number | null)[]>([
      [0.1, [4]],
      [0.5, [3]],
      // The best of all until it diverged.
      [0.9, [2, null]],
    ])
    const { turns, results } = carriedOut(sweep, ({ swarm }) =>
      ended(5, ...(losses.get(swarm.run.outer.learningRate) ?? assert.fail())),
    )
    assert.deepEqual(
      turns.map((runs) =>
        runs.map(({ swarm: { run } }) => [run.seed, run.localSteps, run.outer.learningRate, run.stop.steps]),
      ),
      [
        [
          [7, 9, 0.1, 100],
          [7, 9, 0.5, 100],
          [7, 9, 0.9, 100],
        ],
        [
          [1, 5, 0.5, undefined],
          [1, 9, 0.5, undefined],
        ],
      ],
    )
    const [{ tuned, grid }] = results
    assert.deepEqual(
      [tuned, grid],
      [{ 'run.outer.learningRate': 0.5 }, { 'run.outer.learningRate': [0.1, 0.5, 0.9] }],
    )
  })

  it('chooses by the mean over several seeds, none of which may diverge', () => {
    const sweep = parsed(`  seeds: [1]
  tune: { seeds: [7, 8] }
  vary: { method: { one: { run.outer.learningRate: { tune: [0.1, 0.5, 0.9] } } } }
`)
    const losses: Record<string, number | null> = {
      ...{ '0.1, 7': 3, '0.1, 8': 4 },
      ...{ '0.5, 7': 3.3, '0.5, 8': 3.3 },
      ...{ '0.9, 7': 1, '0.9, 8': null },
    }
    const { results } = carriedOut(sweep, ({ swarm: { run } }) =>
      ended(5, run.seed === 1 ? 2 : losses[`${run.outer.learningRate}, ${run.seed}`]),
    )
    assert.deepEqual(results[0].tuned, { 'run.outer.learningRate': 0.5 })
  })

  it('tries further values while the best one is at the edge of the grid', () => {
    const tuned = (lossAt: (rate: number) => number | null, grid = '[0.5, 1]') => {
      const sweep = parsed(`  seeds: [1]
  tune: { seeds: [7] }
  vary: { method: { one: { run.outer.learningRate: { tune: ${grid} } } } }
`)
      const { results } = carriedOut(sweep, ({ swarm }) => ended(5, lossAt(swarm.run.outer.learningRate)))
      const key = 'run.outer.learningRate'
      return [results[0].tuned[key], results[0].grid[key]]
    }
    assert.deepEqual(
      tuned((rate) => Math.abs(rate - 4)),
      [4, [0.5, 1, 2, 4, 8]],
    )
    assert.deepEqual(
      tuned((rate) => 1 + rate),
      [0.036, [0.036, 0.068, 0.13, 0.25, 0.5, 1]],
      'four at most',
    )
    assert.deepEqual(
      tuned((rate) => (rate > 0.2 ? null : 0.1 / rate)),
      [0.13, [0.068, 0.13, 0.25, 0.5, 1]],
      'where all diverge, the smaller ones',
    )
    assert.deepEqual(
      tuned(() => 4, '[0.7]'),
      [0.7, [0.7]],
    )
  })

  it('tries smaller values if every value of the grid made the loss worse', () => {
    const sweep = parsed(`  seeds: [1]
  vary: { method: { one: { run.outer.learningRate: { tune: [0.4, 0.8] } } } }
`)
    const losses = new Map([
      [0.8, 3.1],
      [0.4, 3.3],
      [0.2, 1.9],
      [0.1, 2],
    ])
    const { results } = carriedOut(sweep, ({ swarm }) => ({
      ...ended(2.2, losses.get(swarm.run.outer.learningRate) ?? assert.fail()),
      diverged: false,
    }))
    assert.deepEqual(results[0].tuned, { 'run.outer.learningRate': 0.2 })
  })

  it('does not try values that are invalid for a run', () => {
    const sweep = parsed(`  seeds: [1]
  vary: { method: { one: { run.outer.momentum: { tune: [0.4, 0.8] } } } }
`)
    const { results } = carriedOut(sweep, ({ swarm }) => ended(5, 4 - swarm.run.outer.momentum))
    assert.deepEqual(results[0].grid, { 'run.outer.momentum': [0.4, 0.8] })
  })

  it('delays a control until the row that determines its number of steps is complete', () => {
    const sweep = parsed(`  seeds: [1, 2]
  vary:
    method:
      matched: { run.dylu: false, run.localSteps: { meanStepsOf: { method: dylu } } }
      dylu: {}
`)
    const { turns } = carriedOut(sweep, ({ swarm }) =>
      measuresOf(madeRun({ losses: [5, 4], steps: swarm.run.seed === 1 ? 16 : 19 })),
    )
    assert.deepEqual(
      turns.map((runs) => runs.map(({ swarm: { run } }) => [run.dylu, run.localSteps])),
      [
        [
          [true, 30],
          [true, 30],
        ],
        [
          [false, 18],
          [false, 18],
        ],
      ],
    )
  })

  it('identifies runs that may learn the same: those that differ only in devices, grace and the length of rounds', () => {
    const sweep = parsed(`  seeds: [1, 2]
  tune: { seeds: [7] }
  vary:
    devices: { equal: {}, unequal: { devices.count: 2, devices.secondsPerStep: [1, 2] } }
    method:
      sync: { run.grace: all, run.dylu: false, run.outer.learningRate: { tune: [0.5, 1] } }
      dylu: { run.outer.learningRate: { tune: [0.5, 1] } }
      slow: { run.outer.learningRate: 0.1 }
      same: { run.outer.learningRate: 0.1, run.localSteps: 30 }
      momentum: { run.outer: { method: momentum, learningRate: 0.1 } }
  except: [{ devices: unequal, method: [slow, same, momentum] }]
`)
    const plan = new Plan(sweep, 'test')
    const done = new Map<string, Measures>()
    const related = new Map<string, boolean>()
    for (let { wanted } = plan.next(done); wanted.length > 0; { wanted } = plan.next(done))
      for (const run of wanted) {
        const { outer, seed } = run.swarm.run
        related.set(`${outer.method} ${outer.learningRate}, seed ${seed}`, plan.hasEquivalents(run))
        done.set(run.key, ended(5, 1 + Math.abs(outer.learningRate - 1)))
      }
    const alone = [...related].flatMap(([run, has]) => (has ? [] : run))
    const [slow, momentum] = ['delayed-nesterov 0.1', 'momentum 0.1']
    assert.deepEqual(
      alone,
      [slow, momentum].flatMap((one) => [1, 2].map((seed) => `${one}, seed ${seed}`)),
    )
    assert.equal(related.get('delayed-nesterov 1, seed 2'), true)
  })

  it('starts all rows with the same seed and model from one run, which is executed first', () => {
    const sweep = parsed(`  seeds: [1, 2]
  warmStart: { run.stop: { steps: 800 } }
  vary:
    model: { small: {}, large: { run.model.width: 192 } }
    start: { warm: {}, scratch: { run.warmStart: null } }
    H: { short: { run.localSteps: 5 }, long: { run.localSteps: 9 } }
`)
    const { turns } = carriedOut(sweep, () => ended(5, 4))
    const [first, second] = turns
    const [warming, scratch] = [true, false].map((warm) =>
      first.filter(({ swarm }) => (swarm.run.stop.steps === 800) === warm),
    )
    assert.deepEqual([warming.length, scratch.length, second.length], [4, 8, 8])
    assert.ok(scratch.every(({ startsFrom }) => startsFrom === null))
    for (const { startsFrom, swarm } of second) {
      assert.equal(startsFrom?.swarm.run.seed, swarm.run.seed)
      assert.equal(startsFrom?.swarm.run.model.width, swarm.run.model.width)
    }
  })

  it('says how many runs are not known yet', () => {
    const sweep = parsed('  vary: { a: { one: { run.localSteps: { tune: [3, 4] } } } }\n')
    const { wanted, later } = new Plan(sweep, 'test').next(new Map())
    assert.deepEqual([wanted.length, later], [2, 3])
    const warm = new Plan(parsed('  warmStart: { run.stop: { steps: 8 } }\n'), 'test').next(new Map())
    assert.deepEqual([warm.wanted.length, warm.waiting.length, warm.later], [3, 3, 0])
  })
})

describe('The rows of a sweep', () => {
  const sweep = parsed(`  seeds: [1, 2]
  baseline: { method: sync }
  vary:
    speed: { even: {}, uneven: { run.localSteps: 9 } }
    method: { sync: { run.dylu: false }, async: {}, wild: { run.outer.learningRate: 2 }, lost: { run.outer.learningRate: 3 } }
`)
  const rows = (): readonly Row[] => {
    const { results } = carriedOut(sweep, ({ swarm: { run } }) => {
      const offset = run.seed / 10
      if (run.outer.learningRate === 2) return run.seed === 1 ? ended(5, 3, 4) : ended(5, 30, 40, 50)
      if (run.outer.learningRate === 3) return ended(5, null)
      if (!run.dylu)
        return measuresOf(madeRun({ losses: [5, 4 + offset, 3 + offset], secondsPerVersion: 40 }))
      return measuresOf(madeRun({ losses: [5, 4 + offset, 3 + offset, 2 + offset] }))
    })
    return rowsOf(results, sweep.seeds, sweep.baseline)
  }
  const [sync, async, wild, lost] = rows()
  const rounded = (stat: { mean: number; sd: number | null } | null) =>
    stat && [Number(stat.mean.toFixed(4)), stat.sd === null ? null : Number(stat.sd.toFixed(4))]

  it('contain mean and standard deviation over the seeds', () => {
    assert.deepEqual(rounded(async.loss), [2.15, 0.0707])
    assert.deepEqual(
      [async.method, async.settings, async.seeds],
      ['async', { speed: 'even', method: 'async' }, [1, 2]],
    )
  })

  it('are compared with the baseline seed by seed, other axes being equal', () => {
    assert.deepEqual(rounded(async.versusBaseline), [-1, 0])
    assert.deepEqual(rounded(sync.versusBaseline), [0, 0])
  })

  it('show how soon they reached the final loss of the baseline', () => {
    assert.deepEqual(rounded(async.secondsToTarget), [20, 0])
    assert.deepEqual([async.reachedTarget, rounded(async.timesSooner)], [2, [4, 0]])
  })

  it('contain the loss at equal numbers of local updates, tokens and seconds', () => {
    const { updates, tokens, seconds } = sync.lossAtEqual
    assert.deepEqual([updates?.at, tokens?.at, seconds?.at], [40, 4000, 20])
    assert.deepEqual(rounded(seconds?.loss ?? null), [4.575, 0.0354])
    assert.deepEqual(rounded(async.lossAtEqual.seconds?.loss ?? null), [3.15, 0.0707])
  })

  it('explain staleness, which synchronous rounds have too', () => {
    assert.match(legend(rows()), /"staleness" is the number of versions .*, even within a synchronous round;/)
  })

  it('count diverged runs, and exclude them from all other figures', () => {
    assert.deepEqual(
      [wild.diverged, rounded(wild.loss), rounded(wild.versusBaseline)],
      [1, [4, null], [0.9, null]],
    )
    assert.deepEqual([wild.reachedTarget, rounded(wild.seconds)], [1, [20, null]])
    assert.deepEqual([lost.diverged, lost.loss, lost.seconds, lost.maxStaleness], [2, null, null, null])
  })
})
