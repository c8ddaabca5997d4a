// Fine-tunes a model with skein's defaults, and then with TRL at the epochs and the rate that skein chooses for AdamW.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../base/node/package-root.js'
import { UserError } from '../../../base/user-error.js'
import { loadGenesis } from '../../../peer/join/founding.js'
import { runPaths } from '../../../peer/store/run-paths.js'
import { whitensAdapters } from '../../../protocol/recipe/choices.js'
import { epochCount, epochPlanOf } from '../../../protocol/recipe/epochs.js'
import { innerRate, type ModelFacts } from '../../../protocol/recipe/tuning.js'
import { type RunRecord, recordsOf } from '../../../protocol/records.js'
import { withValues } from '../../../protocol/swarmfile/fitted.js'
import { runSchema } from '../../../protocol/swarmfile/run-schema.js'
import { pythonCommand } from '../engine/commands.js'
import type { Command } from '../engine/contestant.js'
import { watchMemory } from '../peak-memory.js'
import { type BenchResult, packageVersion, thisMachine } from '../result.js'

export interface FinetuneJob {
  /** The folder of a model saved by transformers. */
  readonly model: string
  readonly corpus: string
  /** Texts to measure the loss of both results on. */
  readonly tests: readonly string[]
  readonly python: string
  /** The program `skein`. */
  readonly script: string
}

export interface FinetuneRow {
  readonly trainer: 'skein' | 'trl'
  readonly passes: number
  readonly rate: number
  /** From the start of the program to its end. */
  readonly seconds: number
  /** Of all its processes; null except on Linux. */
  readonly peakBytes: number | null
  /** In nats per token, for each of the tests. */
  readonly losses: readonly number[]
}

const trlScript = fileURLToPath(new URL('src/lab/bench/finetune/with_trl.py', packageRoot))

/** @param began told what is measured next @throws UserError if a trainer fails */
export async function measureFinetune(
  job: FinetuneJob,
  began: (what: string) => void,
  stop: AbortSignal,
): Promise<BenchResult<FinetuneRow>> {
  const [model, corpus] = [job.model, job.corpus].map((path) => resolve(path))
  const skein = (...args: string[]) =>
    measured(
      {
        label: `skein ${args[0]}`,
        file: process.execPath,
        arguments: [job.script, ...args],
        environment: {},
        remedy: 'fix that, and run the bench again',
      },
      stop,
    )
  const trl = (...args: string[]) =>
    measured(
      {
        ...pythonCommand(job.python, [trlScript, ...args]),
        label: `TRL in ${job.python}`,
        remedy: TRL_REMEDY,
      },
      stop,
    )
  const lossesOf = async (trained: string) => {
    const losses: number[] = []
    for (const test of job.tests)
      losses.push(JSON.parse((await skein('eval', trained, '--corpus', test, '--json')).output).loss)
    return losses
  }
  const torch = (await trl()).output.trim()
  const folder = await mkdtemp(join(tmpdir(), 'skein-bench-finetune-'))
  try {
    const [ours, theirs] = [join(folder, 'skein'), join(folder, 'trl')]
    began('skein')
    const { output, ...own } = await skein(
      'up',
      'finetune',
      '--from',
      model,
      '--corpus',
      corpus,
      '--engine',
      'onnx-cpu',
      '--out',
      ours,
      '--json',
    )
    const records: RunRecord[] = output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    const [{ config, pass, parameters, tokensPerStep = 0 }] = recordsOf(records, 'run-started')
    const { stop: rule, adapter } = runSchema.parse(config)
    const settings = { passes: epochCount(rule, pass) ?? 1, rate: recordsOf(records, 'tuned')[0].innerRate }
    const first = { trainer: 'skein', ...settings, ...own, losses: await lossesOf(ours) } as const
    began('TRL')
    const forTrl = (await settingsWithAdamw(ours, { parameters, tokensPerStep })) ?? settings
    const { seconds, peakBytes } = await trl(
      JSON.stringify({ model, corpus, out: theirs, ...forTrl, rank: adapter?.rank, alpha: adapter?.alpha }),
    )
    return {
      bench: 'finetune',
      machine: thisMachine({ onnxruntime: packageVersion('onnxruntime-node'), torch }),
      rows: [first, { trainer: 'trl', ...forTrl, seconds, peakBytes, losses: await lossesOf(theirs) }],
    }
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/**
 * The settings that a run with Muon would have had with AdamW, which TRL uses; null for other runs. Muon's would give
 * TRL too few epochs at too high a rate.
 */
async function settingsWithAdamw(
  folder: string,
  sizes: Pick<ModelFacts, 'parameters' | 'tokensPerStep'>,
): Promise<Pick<FinetuneRow, 'passes' | 'rate'> | null> {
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

/** Runs a program to its end. */
async function measured({ label, file, arguments: args, remedy }: Command, stop: AbortSignal) {
  stop.throwIfAborted()
  const beganMs = performance.now()
  const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const interrupt = () => child.kill('SIGINT')
  stop.addEventListener('abort', interrupt)
  const peak = child.pid === undefined ? () => null : watchMemory(child.pid)
  let [output, errors] = ['', '']
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text
  })
  child.stderr.setEncoding('utf8').on('data', (text) => {
    errors = (errors + text).slice(-2_000)
  })
  const [code] = await once(child, 'close').catch((error: Error) => {
    errors = error.message
    return [null]
  })
  stop.removeEventListener('abort', interrupt)
  const figures = { output, seconds: (performance.now() - beganMs) / 1000, peakBytes: peak() }
  if (code === 0) return figures
  throw new UserError('engine', `${label} failed: ${errors.trim().split('\n').slice(-2).join(' ')}`, remedy)
}
