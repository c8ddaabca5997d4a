// The plan for training from scratch, against published optima.
import assert from 'node:assert/strict'
import { withRecipe } from '../../../src/protocol/recipe/optimizer.js'
import { innerRate } from '../../../src/protocol/recipe/plan.js'
import { plannedRecipe, planPretraining } from '../../../src/protocol/recipe/pretraining.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { scheduledSteps } from '../../../src/protocol/swarmfile/schedule.js'

interface Job {
  readonly parameters: number
  readonly tokens: number
  readonly model: { readonly context: number } & Record<string, unknown>
  readonly inner?: object
  readonly machines?: number
}

function runOf({ tokens, model, inner }: Job) {
  const written = { recipe: 'auto', model, inner, data: { tokenizer: 'gpt2' }, stop: { tokens } }
  return withRecipe(runSchema.parse(written), written)
}

function planOf(job: Job) {
  const facts = { parameters: job.parameters, machines: job.machines ?? 1 }
  const run = planPretraining(runOf(job), facts, job.tokens)
  return plannedRecipe(run, facts, scheduledSteps(run, job.model.context))!
}

const paper: Job = { parameters: 150e6, tokens: 2.9e9, model: { preset: 'paper-150m', context: 256 } }

describe('The plan for training from scratch', () => {
  // From dense_lr_bs_loss.csv of Step Law (arXiv 2503.04715). The ranges hold the runs within 0.5 % of the best loss.
  const stepLaw = [
    [215e6, 960, 7, 4e9, [1.4e-3, 2.8e-3], [131e3, 393e3]],
    [215e6, 960, 7, 20e9, [1.9e-3, 5.5e-3], [262e3, 1049e3]],
    [215e6, 960, 7, 100e9, [1.4e-3, 1.1e-2], [393e3, 2097e3]],
    [268e6, 1024, 8, 5e9, [9.8e-4, 2.8e-3], [131e3, 393e3]],
    [429e6, 1280, 10, 8e9, [6.9e-4, 2e-3], [131e3, 393e3]],
    [537e6, 1280, 13, 50e9, [9.8e-4, 3.9e-3], [393e3, 1507e3]],
    [1074e6, 2048, 16, 20e9, [4.9e-4, 2e-3], [262e3, 721e3]],
  ] as const
  for (const [parameters, width, layers, tokens, rates, batches] of stepLaw)
    it(`meets Step Law's optimum for ${parameters / 1e6}M parameters and ${tokens / 1e9}B tokens`, () => {
      const model = { width, layers, heads: 16, context: 2048 }
      const { learningRate, batchTokens } = planOf({ parameters, tokens, model, inner: { method: 'adamw' } })
      assert.ok(learningRate >= rates[0] / 1.5 && learningRate <= rates[1], `rate ${learningRate}`)
      assert.ok(batchTokens >= batches[0] && batchTokens <= batches[1], `batch ${batchTokens}`)
    })

  it("gives the paper's largest model a batch at which Muon pays, and a long warm-up", () => {
    assert.equal(runOf(paper).inner.method, 'adamw')
    assert.deepEqual(planOf(paper), {
      optimizer: 'muon',
      learningRate: 0.004,
      batchTokens: 124_928,
      warmupSteps: 929,
      weightDecay: 0.1,
      steps: 23_214,
    })
  })

  it('divides the batch among the machines, and keeps the learning rate', () => {
    const { batchTokens, learningRate } = planOf({ ...paper, machines: 4 })
    assert.deepEqual([batchTokens, learningRate], [122_880, 0.0039])
  })

  it('lowers the learning rate for a small batch, and limits it for a huge one', () =>
    assert.deepEqual(
      [8, 4096].map((batch) => planOf({ ...paper, inner: { batch, method: 'muon' } }).learningRate),
      [0.00044, 0.0053],
    ))

  it('changes nothing that the user has set', () => {
    const job = { ...paper, inner: { batch: 4, method: 'adamw', learningRate: 4e-4, warmupSteps: 7 } }
    assert.deepEqual(planPretraining(runOf(job), { ...paper, machines: 1 }, job.tokens), runOf(job))
  })

  it('leaves a small model with a small budget as it is', () => {
    const job = { parameters: 110e3, tokens: 2e6, model: { preset: 'nano', context: 64 } }
    assert.deepEqual(planPretraining(runOf(job), { ...job, machines: 1 }, job.tokens), runOf(job))
  })

  it('keeps the batch if a time limit ends the run', () =>
    assert.deepEqual(planPretraining(runOf(paper), { ...paper, machines: 1 }, undefined), runOf(paper)))

  it('follows the plan that a run has stored, whatever the table says now', () => {
    const facts = { ...paper, run: runOf(paper), tokensPerStep: 2048 }
    const plan = { learningRate: 0.008, shortRun: 100, lengthPower: 0.5, sequentialSteps: 0 }
    assert.equal(innerRate({ ...facts, plan }, 1_600, 32), 0.004)
  })
})
