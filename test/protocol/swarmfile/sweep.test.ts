// The sweep of a swarm file: the runs that it describes, and a message for
// every mistake before anything runs.
import assert from 'node:assert/strict'
import { UserError } from '../../../src/base/user-error.js'
import { unattendedChecks } from '../../../src/protocol/swarmfile/checks/unattended-checks.js'
import { secondsPerStep } from '../../../src/protocol/swarmfile/devices.js'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../../src/protocol/swarmfile/parse-sweep.js'
import { examplesOf } from '../../../src/protocol/swarmfile/sweep.js'
import { problemsWith, small } from './swarm-files.js'

const sweep = `${small}run: { localSteps: 20 }
sweep:
  seeds: [4, 5]
  tune: { seeds: [9], at: { H: long } }
  baseline: { method: plain }
  quick: { run.stop.versions: 3, sweep.vary.H.short: null }
  vary:
    H:
      short: { run.localSteps: 10 }
      long: { run.localSteps: 50 }
    method:
      plain: { run.dylu: false, run.outer.learningRate: { tune: [0.7, 1] } }
      matched: { run.dylu: false, run.localSteps: { meanStepsOf: { method: dylu } } }
      dylu: {}
`
const parsed = (text = sweep, assignments: readonly string[] = [], quick = false) =>
  parseSweep(new SwarmDocument(text, 'test.yaml', assignments), quick)

function problemsOf(text: string, assignments: readonly string[] = []): string {
  try {
    parsed(text, assignments)
  } catch (error) {
    if (error instanceof UserError && error.kind === 'config') return error.message
    throw error
  }
  throw new Error('expected the sweep to be refused')
}

describe('A sweep', () => {
  it('describes every combination of the values of its axes, in the order of the file', () => {
    assert.deepEqual(
      parsed().settings.map(({ H, method }) => `${H} ${method}`),
      ['short plain', 'short matched', 'short dylu', 'long plain', 'long matched', 'long dylu'],
    )
  })

  it('can exclude some combinations', () => {
    const { settings } = parsed(sweep, ['sweep.except=[{ H: short, method: [plain, matched] }]'])
    assert.deepEqual(
      settings.map(({ H, method }) => `${H} ${method}`),
      ['short dylu', 'long plain', 'long matched', 'long dylu'],
    )
  })

  it('can exclude a baseline row if another row matches the baseline', () => {
    const { settings } = parsed(sweep, ['sweep.except=[{ H: short, method: plain }]'])
    assert.equal(settings.length, 5)
    const alone = ['sweep.except=[{ method: plain }]', 'sweep.baseline=null']
    assert.equal(parsed(sweep, alone).settings.length, 4)
  })

  it('can exclude values that --set has already removed, also with --quick', () => {
    const exceptions =
      'except: [{ H: short, method: plain }]\n  quick: { sweep.except: [{ H: [short, long] }] }'
    const text = sweep.replace(/quick: .*/, exceptions)
    assert.equal(parsed(text, ['sweep.vary.H.short=null']).settings.length, 3)
    assert.equal(parsed(text, ['sweep.vary.H=null', 'sweep.tune.at=null'], true).settings.length, 3)
  })

  it('lets the later axis win if two change the same key', () => {
    const { changes } = parsed()
    const H = changes({ H: 'short', method: 'matched' }).find(({ key }) => key === 'run.localSteps')
    assert.deepEqual(H?.wanted, { kind: 'mean-steps', of: { method: 'dylu' } })
  })

  it('produces the file with some keys changed and without the sweep', () => {
    const { peers, run, ...rest } = parsed().configure({ 'run.localSteps': 7, 'run.seed': 5 }).swarm
    assert.deepEqual([run.localSteps, run.seed, peers.length, 'sweep' in rest], [7, 5, 2, false])
  })

  it('times the steps of a row by its batch size, unless the row says how long they take', () => {
    const text = `${small}run: { inner: { batch: 16 } }
devices: { secondsPerStep: [2] }
sweep:
  vary:
    batch:
      same: {}
      half: { run.inner.batch: 8 }
      fourfold: { run.inner.batch: 64 }
      timed: { run.inner.batch: 64, devices.secondsPerStep: [3] }
      parallel: { run.inner.batch: 64, devices.batch: 64 }
`
    const { settings, changes, configure } = parsed(text)
    const [same, half, fourfold, ...given] = settings.map((setting) => {
      const { swarm } = configure(examplesOf(changes(setting))[0])
      return secondsPerStep(swarm, swarm.peers[0])
    })
    assert.deepEqual([same, ...given], [2, 3, 2])
    // A part of each step is the same for any batch.
    assert.ok(half > 1 && half < 1.2 && fourfold > 7 && fourfold < 8, `${half} and ${fourfold}`)
  })

  it('applies its quick changes, uses one seed and tunes nothing with --quick', () => {
    const { seeds, settings, changes, configure } = parsed(sweep, [], true)
    assert.deepEqual([seeds, settings.length], [[4], 3])
    const rate = changes({ H: 'long', method: 'plain' }).find(({ key }) => key === 'run.outer.learningRate')
    assert.deepEqual(rate?.wanted, { kind: 'value', value: 0.7 })
    assert.equal(configure({}).swarm.run.stop.versions, 3)
  })

  it('lets --set win over its quick changes, and keeps the others', () => {
    for (const assignment of ['run.stop.versions=7', 'run.stop={ versions: 7 }']) {
      const { settings, configure } = parsed(sweep, [assignment], true)
      assert.deepEqual([configure({}).swarm.run.stop.versions, settings.length], [7, 3], assignment)
    }
    assert.equal(parsed(sweep, ['sweep.vary.H.short={ run.localSteps: 5 }'], true).settings.length, 6)
  })

  it('can lose an axis, a value or all of itself through --set', () => {
    assert.equal(parsed(sweep, ['sweep.vary.H=null', 'sweep.tune.at=null']).settings.length, 3)
    assert.equal(parsed(sweep, ['sweep.vary.method.matched=null']).settings.length, 4)
    assert.deepEqual(parsed(sweep, ['sweep=null', 'run.seed=6']).seeds, [6])
  })

  it('consists of a single run with the seed of the file if the file has no sweep', () => {
    const { settings, seeds, name } = parsed(`${small}run: { seed: 8 }\n`)
    assert.deepEqual([settings, seeds, name], [[{}], [8], 'small'])
  })

  it('cannot be run as a single run, and the message says how to run it', () => {
    assert.match(problemsWith(sweep), /test\.yaml has a `sweep`: it describes many runs, not one/)
  })

  const axis = (changes: string) => `${small}sweep: { vary: { method: { one: ${changes}, two: {} } } }\n`
  const mistakes: readonly [string, string, RegExp][] = [
    ['a seed given twice', `${small}sweep: { seeds: [1, 2, 1] }`, /line 8: sweep\.seeds lists 1 twice/],
    ['an unknown key', `${small}sweep: { seed: 3 }`, /unknown key sweep\.seed; did you mean sweep\.seeds/],
    [
      'an unknown key in a value of an axis',
      axis('{ run.localStep: 3 }'),
      /line 8: unknown key run\.localStep; did you mean run\.localSteps\? \(method one\)/,
    ],
    [
      'a value out of range',
      axis('{ run.localSteps: 0 }'),
      /line 8: run\.localSteps must be more than 0, not 0 \(method one\)/,
    ],
    [
      'c above 1/N in a grid',
      axis('{ run.outer.activation: { tune: [0, 0.25, 0.3] } }'),
      /line 8: run\.outer: activation \(c\) is 0\.3, .* \(method one\)/,
    ],
    ['an empty grid', axis('{ run.localSteps: { tune: [] } }'), /run\.localSteps: tune has no values/],
    [
      'a list of values without changes',
      `${small}sweep: { vary: { method: [sync, dn] } }`,
      /sweep\.vary\.method must be a mapping of keys to values, not \["sync","dn"\]/,
    ],
    [
      'a value without changes that does not say so',
      axis(''),
      /sweep\.vary\.method\.one has no value; give a mapping of keys to values, \{\} for an empty one, or remove/,
    ],
    ['a seed to vary', axis('{ run.seed: 3 }'), /run\.seed: every row uses the seeds in sweep\.seeds/],
    ['a whole run to vary', axis('{ run: { localSteps: 3 } }'), /run: would replace all keys under it/],
    [
      'the steps of a row that does not exist',
      axis('{ run.localSteps: { meanStepsOf: { method: tow } } }'),
      /tow is not a value of sweep\.vary\.method; did you mean two\?/,
    ],
    [
      'a row that takes its steps from itself',
      axis('{ run.localSteps: { meanStepsOf: { method: one } } }'),
      /meanStepsOf refers to a row that itself uses meanStepsOf/,
    ],
    [
      'the steps of no row',
      axis('{ run.localSteps: { meanStepsOf: {} } }'),
      /run\.localSteps: meanStepsOf does not name a row; give a value of an axis/,
    ],
    [
      'steps for a key that is not a number of steps',
      axis('{ run.outer.learningRate: { meanStepsOf: { method: two } } }'),
      /run\.outer\.learningRate: meanStepsOf yields a number of local steps, .* only works for run\.localSteps/,
    ],
    [
      'every baseline row excluded',
      sweep.replace('vary:', 'except: [{ method: plain }]\n  vary:'),
      /line 14: sweep\.except excludes every row of sweep\.baseline \(method plain\), .* set sweep\.baseline to null/,
    ],
    [
      'every baseline row excluded with --quick',
      sweep.replace('sweep.vary.H.short: null', 'sweep.except: [{ method: plain }]'),
      /line 13: sweep\.except excludes every row of sweep\.baseline/,
    ],
    [
      'a baseline that does not exist',
      `${small}sweep: { baseline: { speed: slow } }`,
      /sweep\.baseline: speed is not an axis of sweep\.vary; valid here: none/,
    ],
    [
      'a run that may never end',
      `${small}run: { stop: { loss: 0.1 } }`,
      /line 8: run\.stop sets only a loss, which the run may never reach/,
    ],
    [
      'a link missing between two clusters',
      `${small.replace('  - name: b', '  - name: b\n  - name: c')}links: [{ between: [a, b], bytesPerSecond: 9 }]`,
      /line 9: links has no entry for a and c; add .*\n.*no entry for b and c/,
    ],
    [
      'a link missing between clusters that have links within them',
      `${small}links: [{ within: a, bytesPerSecond: 9 }]`,
      /line 8: links has no entry for a and b; add/,
    ],
    [
      'more peers to wait for than the file has',
      `${small}run: { startPeers: 3 }`,
      /line 8: run\.startPeers is 3, but the file has 2 peers, so the run would never start/,
    ],
    [
      'every row excluded',
      `${small}sweep: { except: [{ H: long }], vary: { H: { long: {} } } }`,
      /line 8: sweep\.except excludes every row/,
    ],
    [
      'an unknown value to exclude',
      `${small}sweep: { except: [{ H: tall }], vary: { H: { long: {}, short: {} } } }`,
      /line 8: sweep\.except\.0: tall is not a value of sweep\.vary\.H; valid here: long, short/,
    ],
    [
      'a tuning seed that the rows also use',
      sweep.replace('seeds: [9]', 'seeds: [5]'),
      /line 11: sweep\.tune\.seeds contains 5, which is also in sweep\.seeds/,
    ],
    [
      'a tuning seed given twice',
      sweep.replace('seeds: [9]', 'seeds: [9, 9]'),
      /line 11: sweep\.tune\.seeds lists 9 twice/,
    ],
    [
      'a seed among the changes for tuning runs',
      sweep.replace('seeds: [9]', 'seeds: [9], changes: { run.seed: 3 }'),
      /line 11: run\.seed: every row uses the seeds in sweep\.seeds, and is tuned on those in sweep\.tune\.seeds/,
    ],
    [
      'a change to a key that is being tuned',
      sweep.replace('seeds: [9]', 'seeds: [9], changes: { run.outer: { method: sgd } }'),
      /line 11: sweep\.tune\.changes sets run\.outer, but run\.outer\.learningRate is being tuned; remove it/,
    ],
    [
      'an invalid value for tuning runs',
      sweep.replace('seeds: [9]', 'seeds: [9], changes: { run.stop.steps: 0 }'),
      /line 11: run\.stop\.steps must be more than 0, not 0 \(H short, method plain\)/,
    ],
    [
      'an invalid value for the run that others start from',
      `${small}sweep: { warmStart: { run.stop.steps: 0 } }`,
      /line 8: run\.stop\.steps must be more than 0, not 0/,
    ],
    [
      'a value that --quick removes but still needs',
      sweep.replace('H.short: null', 'H.long: null'),
      /line 11: sweep\.tune\.at: long is not a value of sweep\.vary\.H; /,
    ],
    [
      'an invalid value for --quick',
      `${small}sweep: { quick: { run.localSteps: many } }`,
      /line 8: run\.localSteps must be a number, not "many"/,
    ],
  ]
  for (const [what, text, expected] of mistakes)
    it(`is refused with ${what}`, () => assert.match(problemsOf(text), expected))

  it('of real processes allows missing links, unlike virtual time', () => {
    const real = (more: string) =>
      parseSweep(new SwarmDocument(small + more, 'test.yaml'), false, unattendedChecks)
    const file = 'links: [{ within: a, bytesPerSecond: 9 }]'
    assert.match(problemsOf(small + file), /links has no entry for a and b/)
    assert.equal(real(file).settings.length, 1)
    assert.throws(() => real('run: { startPeers: 3 }'), /the run would never start/)
  })

  it('reports a mistake in the file itself once, without naming a row', () => {
    const message = problemsOf(sweep.replace('localSteps: 20', 'replicas: 9'))
    assert.match(message, /has a problem:\n {2}line 8: run\.replicas is 9, but the file lists 2 peers$/m)
  })
})
