// Fine-tunes a model with skein's defaults and with TRL, and scores both results with `skein eval`.
import { mkdtempDisposable, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../base/node/package-root.js'
import { loadGenesis } from '../../../peer/join/founding.js'
import { runPaths } from '../../../peer/store/run-paths.js'
import { whitensAdapters } from '../../../protocol/recipe/choices.js'
import { epochCount, epochPlanOf } from '../../../protocol/recipe/epochs.js'
import { innerRate, type ModelFacts } from '../../../protocol/recipe/plan.js'
import { type RunRecord, recordsOf } from '../../../protocol/records.js'
import { withValues } from '../../../protocol/swarmfile/fitted.js'
import { runSchema } from '../../../protocol/swarmfile/run-schema.js'
import { pythonCommand } from '../engine/commands.js'
import { type BenchResult, packageVersion, thisMachine } from '../result.js'
import { countRightAnswers, GENERAL_ANSWER_TOKENS, writeGeneralQuestions } from './general-questions.js'
import { byScore, type Score, type Settings, tune } from './rival-search.js'
import { type Cost, timedRun } from './timed-run.js'

export interface FinetuneJob {
  /** The folder of a model saved by transformers. */
  readonly model: string
  readonly corpus: string
  /** Texts to measure the loss of both results on. */
  readonly tests: readonly string[]
  /** Each trainer runs with the seeds from 1 to this. */
  readonly seeds: number
  /** Whether TRL is tuned on the first test, instead of getting the settings that skein chooses for AdamW. */
  readonly tune: boolean
  readonly python: string
  /** The program `skein`. */
  readonly script: string
}

export interface FinetuneRow extends Settings, Cost {
  readonly trainer: 'skein' | 'trl'
  readonly seed: number
  /** In nats per token, for each of the tests. */
  readonly losses: readonly number[]
  /** The share of exact answers in the first test; null if it has no answers. */
  readonly accuracy: number | null
  /** Right answers to the 100 general questions. */
  readonly general: number
}

export interface FinetuneResult extends BenchResult<FinetuneRow> {
  /** Right answers of the base model to the general questions. */
  readonly generalBefore: number
  /** TRL's runs with the first seed while it was tuned. */
  readonly trials: readonly FinetuneRow[]
}

export interface FinetuneWatcher {
  began(what: string): void
  measured(row: FinetuneRow): void
}

const scoreOf = ({ accuracy, losses }: FinetuneRow): Score => ({ accuracy, loss: losses[0] })

const trlScript = fileURLToPath(new URL('src/lab/bench/finetune/with_trl.py', packageRoot))

/** @throws UserError if a trainer fails */
export async function measureFinetune(
  job: FinetuneJob,
  watcher: FinetuneWatcher,
  stop: AbortSignal,
): Promise<FinetuneResult> {
  const [model, corpus] = [job.model, job.corpus].map((path) => resolve(path))
  const skein = (...args: string[]) =>
    timedRun(
      {
        label: `skein ${args[0]}`,
        file: process.execPath,
        arguments: [job.script, ...args],
        remedy: 'fix that, and run the bench again',
      },
      stop,
    )
  const trl = (...args: string[]) =>
    timedRun(
      {
        ...pythonCommand(job.python, [trlScript, ...args]),
        label: `TRL in ${job.python}`,
        remedy: TRL_REMEDY,
      },
      stop,
    )
  const torch = (await trl()).output.trim()
  await using folder = await mkdtempDisposable(join(tmpdir(), 'skein-bench-finetune-'))
  const [out, questions, answers] = ['model', 'general.jsonl', 'answers.jsonl'].map((name) =>
    join(folder.path, name),
  )

  async function generalOf(trained: string): Promise<number> {
    await rm(answers, { force: true })
    await skein(
      'eval',
      trained,
      '--corpus',
      questions,
      '--answers',
      answers,
      '--length',
      `${GENERAL_ANSWER_TOKENS}`,
    )
    return countRightAnswers(answers)
  }

  /** Scores the model in `out`, and deletes it. */
  async function rowOf(run: Omit<FinetuneRow, 'losses' | 'accuracy' | 'general'>): Promise<FinetuneRow> {
    const results: { loss: number; exactMatch?: number }[] = []
    for (const test of job.tests)
      results.push(JSON.parse((await skein('eval', out, '--corpus', test, '--json')).output))
    const losses = results.map(({ loss }) => loss)
    const row = { ...run, losses, accuracy: results[0]?.exactMatch ?? null, general: await generalOf(out) }
    await rm(out, { recursive: true, force: true })
    watcher.measured(row)
    return row
  }

  async function withSkein(seed: number) {
    watcher.began(`skein, seed ${seed}`)
    const options = ['--engine', 'onnx-cpu', '--seed', `${seed}`, '--out', out, '--json']
    const { output, cost } = await skein('up', 'finetune', '--from', model, '--corpus', corpus, ...options)
    const records: RunRecord[] = output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    const [{ config, pass, parameters, tokensPerStep = 0 }] = recordsOf(records, 'run-started')
    const { stop: rule, adapter } = runSchema.parse(config)
    const settings = { passes: epochCount(rule, pass) ?? 1, rate: recordsOf(records, 'tuned')[0].innerRate }
    const usual = (await settingsWithAdamw(out, { parameters, tokensPerStep })) ?? settings
    const lora = { rank: adapter?.rank, alpha: adapter?.alpha }
    return { usual, lora, row: await rowOf({ trainer: 'skein', seed, ...settings, ...cost }) }
  }

  await writeGeneralQuestions(questions)
  const generalBefore = await generalOf(model)
  const { usual, lora, row } = await withSkein(1)
  const rows = [row]
  for (let seed = 2; seed <= job.seeds; seed++) rows.push((await withSkein(seed)).row)

  const withTrl = async ({ passes, rate }: Settings, seed: number) => {
    watcher.began(`TRL, seed ${seed}`)
    const { cost } = await trl(JSON.stringify({ model, corpus, out, seed, passes, rate, ...lora }))
    return rowOf({ trainer: 'trl', seed, passes, rate, ...cost })
  }
  const trials: FinetuneRow[] = []
  const trial = async (settings: Settings) => {
    const row = await withTrl(settings, 1)
    trials.push(row)
    return { ...settings, ...scoreOf(row), row }
  }
  // TRL only has to match skein's worst seed.
  const target = rows.map(scoreOf).sort(byScore)[rows.length - 1]
  const first = job.tune ? (await tune(usual, target, trial)).row : await withTrl(usual, 1)
  rows.push(first)
  for (let seed = 2; seed <= job.seeds; seed++) rows.push(await withTrl(first, seed))
  const machine = thisMachine({ onnxruntime: packageVersion('onnxruntime-node'), torch })
  return { bench: 'finetune', machine, generalBefore, rows, trials }
}

/**
 * The settings that a run with Muon would have had with AdamW, which TRL uses; null for other runs. Muon's would give
 * TRL too few epochs at too high a rate.
 */
async function settingsWithAdamw(
  folder: string,
  sizes: Pick<ModelFacts, 'parameters' | 'tokensPerStep'>,
): Promise<Settings | null> {
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (genesis?.data.packing === undefined || !whitensAdapters(genesis.run)) return null
  const run = withValues(genesis.run, { 'inner.method': 'adamw' })
  const { packing } = genesis.data
  const { steps, auto } = epochPlanOf(run, packing.rows / run.inner.batch, packing)
  const model = { ...sizes, run, weightGain: genesis.weightGain, newData: 'answers' } as const
  return { passes: auto, rate: innerRate(model, auto * steps) }
}

const TRL_REMEDY =
  'give conversations as JSON Lines with `messages`; for TRL, run python3 -m venv trl && trl/bin/pip install trl peft, and add --python trl/bin/python'
