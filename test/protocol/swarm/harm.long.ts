// Faulty and honest workers, with real gradients on text.
// SKEIN_CORPUS names a dataset to use instead of the built-in stories, and SKEIN_HONEST_RUNS the number of honest runs.
import assert from 'node:assert/strict'
import { uniform } from '../../../src/base/random.js'
import { mean, sum } from '../../../src/base/statistics.js'
import { copyOf } from '../../../src/base/vectors.js'
import type { TrialOptions } from '../../../src/lab/experiments/trial.js'
import type { RunRecord } from '../../../src/protocol/records.js'
import { Trials } from '../../lab/experiments/trials.js'
import { seed as firstSeed } from '../../support/seeds.js'
import { nonsense } from './nonsense.js'

const corpus = process.env.SKEIN_CORPUS ?? 'builtin'
const honestRuns = Number(process.env.SKEIN_HONEST_RUNS ?? 4)
const trials = new Trials()

const fileOf = (seed: number, secondsPerStep: readonly number[], more: string) => `
name: harm
run:
  seed: ${seed}
  model: { kind: llama, preset: nano, width: 16, heads: 2, context: 32, layers: 1 }
  startPeers: ${secondsPerStep.length}
  validation: { batches: 24 }
  ${more}
clusters: [{ name: home }]
devices: { count: ${secondsPerStep.length}, secondsPerStep: ${JSON.stringify(secondsPerStep)} }
`
const ofType = <Type extends RunRecord['type']>(records: readonly RunRecord[], type: Type) =>
  records.filter((record): record is Extract<RunRecord, { type: Type }> => record.type === type)

type Harm =
  'its negative' | 'noise of the usual size' | 'its first update again' | 'a copy' | 'updates on other data'

/**
 * Corrupts all that the fifth worker computes: the update of a round, or the gradient and the update of each shared step.
 * All workers share a trainer, so the leader's records identify a worker's first round, and its optimizer state the rest.
 */
function harming(harm: Harm): Pick<TrialOptions, 'open' | 'record'> & { records: RunRecord[] } {
  const records: RunRecord[] = []
  const open: TrialOptions['open'] = async (setup, warn) => {
    const opened = trials.open ?? assert.fail()
    const own = await opened(setup, warn)
    const { train } = setup.tokens
    assert.ok(train instanceof Uint16Array)
    const other = await opened(
      { ...setup, tokens: { ...setup.tokens, train: train.slice().reverse() } },
      warn,
    )
    const [first, latest] = [new Map<string, Float32Array>(), new Map<string, Float32Array>()]
    let restored: string | undefined
    return {
      ...own,
      restore: async (inner) => {
        restored = (inner as { worker?: string }).worker
        for (const trainer of [own, other]) await trainer.restore(inner)
      },
      train: async (round, onStep) => {
        const isThisRound = ({ shard, position }: typeof round | Extract<RunRecord, { type: 'assigned' }>) =>
          shard === round.shard && position === round.position
        const worker = restored ?? ofType(records, 'assigned').findLast(isThisRound)?.worker ?? assert.fail()
        const isFaulty = worker === 'home-5'
        const trained = await (isFaulty && harm === 'updates on other data' ? other : own).train(
          round,
          onStep,
        )
        const result = { ...trained, inner: { ...trained.inner, worker } }
        const g = await copyOf(result.gradient)
        const { halfStep = 'round' } = round
        const kind = typeof halfStep === 'string' ? halfStep : 'step'
        if (!isFaulty) latest.set(kind, g)
        else if (!first.has(kind)) first.set(kind, g)
        if (!isFaulty || harm === 'updates on other data') return result
        const sent = { 'its first update again': first.get(kind), 'a copy': latest.get(kind) ?? g }[
          harm as string
        ]
        return { ...result, gradient: sent ?? nonsense[harm as keyof typeof nonsense](g, round.position) }
      },
    }
  }
  return { open, records, record: (record) => void records.push(record) }
}

describe('A model that five unequal workers train', () => {
  const seeds = process.env.SKEIN_CORPUS === undefined ? [1] : [1, 2, 3]
  const more = 'recipe: auto\n  stop: { minutes: 5 }'
  const honest = [1, 2, 4, 10]
  const lossIn = (records: readonly RunRecord[]) => ofType(records, 'run-finished')[0].loss ?? assert.fail()
  const without: number[] = []
  before(async () => {
    for (const seed of seeds)
      without.push(lossIn(await trials.records(fileOf(seed, honest, more), [], { corpus })))
    console.log(`      without the fifth: ${mean(without).toFixed(3)}`)
  })

  const cases: { harm: Harm; percent?: number; hasOwnSteps?: true; overlaps?: true }[] = [
    { harm: 'its negative' },
    { harm: 'noise of the usual size' },
    { harm: 'its first update again' },
    { harm: 'its negative', overlaps: true },
    { harm: 'noise of the usual size', overlaps: true },
    { harm: 'its first update again', overlaps: true },
    { harm: 'its first update again', overlaps: true, hasOwnSteps: true },
    { harm: 'a copy' },
    { harm: 'a copy', hasOwnSteps: true },
    { harm: 'updates on other data', hasOwnSteps: true },
    // The two fast workers share their steps, and two gradients cannot tell other data from convergence.
    { harm: 'updates on other data', percent: 10 },
  ]
  for (const { harm, percent = 5, hasOwnSteps, overlaps } of cases)
    it(`ends within ${percent} % of the loss of the four honest workers if a fast fifth sends ${harm}${hasOwnSteps ? ', without shared steps' : ''}${overlaps ? ', with overlap' : ''}`, async () => {
      const changes = [
        ...(hasOwnSteps ? ['run.inner.shareSteps=false'] : []),
        ...(overlaps ? ['run.inner.overlap=true'] : []),
      ]
      const losses: number[] = []
      let revocations = 0
      for (const seed of seeds) {
        const { records, ...options } = harming(harm)
        await trials.run(fileOf(seed, [...honest, 1], more), changes, { ...options, corpus })
        losses.push(lossIn(records))
        const revoked = ofType(records, 'refused').filter(({ what }) => what === 'peer')
        for (const { from } of revoked) assert.equal(from, 'home-5')
        revocations += revoked.length
      }
      console.log(`      ${harm}: ${mean(losses).toFixed(3)}, revoked in ${revocations} of ${seeds.length}`)
      for (const [at, loss] of losses.entries())
        assert.ok(loss < (1 + percent / 100) * without[at], `${loss}, not ${without[at]}`)
    })
})

describe('Honest workers with speeds of 1 to 10', () => {
  it(`are never revoked in ${honestRuns} runs`, async () => {
    const totals = { applied: 0, refused: 0, inARow: 0, probed: 0, steps: 0 }
    for (let seed = 1000 * firstSeed; seed < 1000 * firstSeed + honestRuns; seed++) {
      const pick = <Value>(what: number, values: readonly Value[]) =>
        values[Math.floor(uniform(seed, what) * values.length)]
      const others = Array.from({ length: pick(0, [1, 2, 3, 3, 6]) }, (_, at) => 10 ** uniform(seed, 9, at))
      const more = [
        pick(1, [
          'recipe: auto',
          'recipe: auto',
          'recipe: auto\n  inner: { method: adamw }',
          'localSteps: 10',
        ]),
        `compression: { codec: ${pick(2, ['fp32', 'int4', 'int4'])} }`,
        `stop: { minutes: ${pick(3, [3, 4, 6])} }`,
      ].join('\n  ')
      const open: TrialOptions['open'] = async (...asked) => {
        const trainer = await (trials.open ?? assert.fail())(...asked)
        const evaluate: typeof trainer.evaluate = (theta, batches) => {
          // A forward pass takes a third of a step.
          if (batches <= 8) totals.probed += batches / 3
          return trainer.evaluate(theta, batches)
        }
        return { ...trainer, evaluate }
      }
      const records = await trials.records(fileOf(seed, [1, 10, ...others], more), [], { corpus, open })
      const row = new Map<string | null, number>()
      for (const record of records) {
        if (record.type === 'applied') row.delete(record.worker)
        if (record.type !== 'refused') continue
        assert.notEqual(record.what, 'peer', `seed ${seed}: ${record.from} was revoked: ${record.reason}`)
        row.set(record.from, (row.get(record.from) ?? 0) + 1)
        totals.inARow = Math.max(totals.inARow, ...row.values())
        totals.refused++
      }
      const applied = ofType(records, 'applied')
      totals.applied += applied.length
      totals.steps += sum(applied.map(({ worker, steps }) => (worker === 'home-1' ? steps : 0)))
    }
    const { applied, refused, inARow, probed, steps } = totals
    const cost = `probes cost ${((100 * probed) / steps).toFixed(1)} % of the leader's steps`
    console.log(
      `      ${applied} contributions applied, ${refused} refused, at most ${inARow} in a row; ${cost}`,
    )
  })
})
