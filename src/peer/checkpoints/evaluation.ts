// Validates versions and generates samples from them. It uses a second engine, so that training continues meanwhile.

import { setTimeout as pause } from 'node:timers/promises'
import type { Version } from '../../base/ids.js'
import { idOf, type Tokens } from '../../base/tokens.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import { endsOf } from '../../data/tokenizers/special-tokens.js'
import type { Answered, Report } from '../../protocol/core/reports.js'
import { accuracyAsCounts, countCorrect, type ExactMatch } from '../../protocol/inner/exact-match.js'
import type { Trainer, TrainerSetup } from '../../protocol/ports/trainer.js'
import type { RecordOf } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { takesDevice } from '../../training/engine/names.js'
import { type OpenTrainer, openTrainer } from '../../training/engine/threads/thread-trainer.js'
import { type Dataset, tokensToShow } from '../dataset/dataset.js'
import { driftBetween } from './drift.js'
import { answerTo, type Question } from './questions.js'

/** Prompts and samples are long enough to judge the model, but short enough not to delay the run. */
const PROMPT_TOKENS = 24
const sample = { most: 160, least: 24, temperature: 0.8 } as const
/**
 * Above this many weights, samples get proportionally shorter. They would otherwise delay the end of a run by minutes.
 */
const LARGE_MODEL_WEIGHTS = 2e8
/** The share of time that samples may take before the run ends, because the cores are needed for training. */
const sampleShare = 0.04

/**
 * Exact match is reported up to this mean answer length in tokens. Longer answers rarely match, however good they are.
 */
const SHORT_ANSWER = 32

/** A run's best version is usually among this many of its latest validations. */
const KEPT_VALIDATIONS = 16

/** How much of the validation set to search for a question. */
const SEARCHED_TOKENS = 4_096

/** Returns the first masked prompt in the validation set, or its first few tokens if it is plain text. */
function promptIn(heldOut: Tokens): readonly number[] {
  const tokens = [...heldOut.subarray(0, SEARCHED_TOKENS)]
  const promptStart = tokens.findIndex((token) => token < 0)
  const answerStart = tokens.findIndex((token, i) => i > promptStart && token >= 0)
  const prompt =
    promptStart < 0 || answerStart < 0
      ? tokens.slice(0, PROMPT_TOKENS)
      : tokens.slice(promptStart, answerStart)
  return prompt.map(idOf)
}

export class Evaluation {
  #opened: Promise<Trainer> | null = null
  #latestSample: { readonly version: Version; readonly written: Promise<void> } | null = null
  #questions: readonly Question[] | null = null
  #hasInitialAnswers = false
  /** The results of the latest validations, which a sample of the same version need not repeat. */
  #exactMatches = new Map<Version, ExactMatch>()
  #lowestLoss = Number.POSITIVE_INFINITY
  /** When the next sample may be written, in terms of `now`. */
  #nextSampleMs = 0
  /** When the samples so far will have taken no more than their share. */
  #repaidMs = 0
  #firstSampleMs: number | null = null
  #notBeforeMs = 0
  readonly #closed = new AbortController()

  /**
   * @param trainingEngine the name of the training engine, which validation uses too
   * @param findQuestions returns the questions for samples. If there are none, a sample continues validation text.
   */
  constructor(
    private readonly run: Pick<RunConfig, 'validation' | 'data'>,
    private readonly setup: TrainerSetup,
    private readonly trainingEngine: string,
    private readonly dataset: Dataset,
    private readonly findQuestions: () => readonly Question[],
    private readonly report: (report: Report) => void,
    private readonly open: OpenTrainer = openTrainer,
    /** A monotonic clock, in ms. */
    private readonly now: () => number = () => performance.now(),
  ) {}

  /**
   * Delays opening the engine, so that training has all cores for a while. With a large model, validating version 0
   * during the first step would double the wait for the first training loss.
   */
  delayOpening(ms: number): void {
    this.#notBeforeMs = this.now() + ms
  }

  /** Returns the validation engine, which is opened on first use. */
  readonly engine = (): Promise<Trainer> => {
    this.#opened ??= this.#open()
    return this.#opened
  }

  async #open(): Promise<Trainer> {
    const waitMs = this.#notBeforeMs - this.now()
    if (waitMs > 0) await pause(waitMs, undefined, { signal: this.#closed.signal })
    const { device } = this.setup
    const own = {
      engine: this.trainingEngine,
      device: takesDevice(this.trainingEngine, device) ? device : null,
    }
    const warn = (message: string) => this.report({ type: 'warning', message })
    return this.open({ ...this.setup, ...own, slowdown: 1, onlyReads: true }, warn)
  }

  /**
   * Generates and reports answers to validation questions, or a continuation of validation text. Consecutive calls for
   * the same version share one sample.
   */
  writeSample(version: Version, theta: Vector, seed: number): Promise<void> {
    if (this.#latestSample?.version !== version)
      this.#latestSample = {
        version,
        written: whileKept(theta, () => this.#generateSample(version, theta, seed)),
      }
    return this.#latestSample.written
  }

  async #generateSample(version: Version, theta: Vector, seed: number): Promise<void> {
    const { tokenizer, tokens } = this.dataset
    if (tokenizer === null) return
    const engine = await this.engine()
    if (this.#sampleQuestions.length > 0) {
      const answers: Answered[] = []
      for (const question of this.#sampleQuestions)
        answers.push(await answerTo(question, theta, engine, tokenizer))
      this.#hasInitialAnswers ||= version === 0
      return this.report({ type: 'answers', version, answers, ...(await this.#exactMatch(version, theta)) })
    }
    const shown = tokensToShow(tokens)
    // A streamed dataset without a validation set has no tokens at hand.
    const prompt = promptIn(shown.length > 0 ? shown : tokenizer.encode('\n'))
    const endings = endsOf(tokenizer).map((id) => [id])
    const { most, least, temperature } = sample
    const { parameters, frozen = parameters } = engine.info
    const length = Math.max(least, Math.round(most * Math.min(1, LARGE_MODEL_WEIGHTS / frozen)))
    const generated = await engine.generate(theta, { length, temperature, prompt, endings, seed })
    this.report({
      type: 'sample',
      version,
      prompt: tokenizer.decode(prompt),
      text: tokenizer.decode(generated),
    })
  }

  async #exactMatch(version: Version, theta: Vector): Promise<Pick<RecordOf<'answers'>, 'exact'>> {
    if (!this.#hasShortAnswers) return {}
    const exact =
      this.#exactMatches.get(version) ?? (await this.evaluate(theta, this.run.validation.batches)).exact
    return exact === undefined ? {} : { exact }
  }

  /** Computes the validation loss and, where it applies, the exact match from the same forward pass. */
  async evaluate(theta: Vector, batches: number) {
    const { answers, ...measured } = await (await this.engine()).evaluate(theta, batches)
    const exact =
      answers && this.#hasShortAnswers
        ? { right: countCorrect(answers), of: answers.count }
        : accuracyAsCounts(measured)
    return { ...measured, exact }
  }

  get #hasShortAnswers(): boolean {
    const { packing } = this.dataset.tokens
    return packing !== undefined && packing.heldOut > 0 && packing.answerTokens <= SHORT_ANSWER
  }

  /**
   * Reports how far a fine-tune's result has drifted from the initial model.
   *
   * @throws Error if that cannot be measured
   */
  async reportDrift(start: Vector, version: Version, theta: Vector): Promise<void> {
    const { tokenizer } = this.dataset
    if (tokenizer === null) return
    // The initial model's answers are missing if version 0 was validated by another peer, or before a restart.
    if (!this.#hasInitialAnswers && this.#sampleQuestions.length > 0) await this.#generateSample(0, start, 0)
    const drift = await driftBetween(start, theta, await this.engine(), tokenizer, this.run.data.template)
    this.report({ type: 'drift', version, ...drift })
  }

  get #sampleQuestions(): readonly Question[] {
    this.#questions ??= this.findQuestions()
    return this.#questions
  }

  /**
   * Generates a sample from a version with a new lowest loss, if the time budget for samples allows it. In a warm
   * start, version 0 answers the questions too, as a baseline.
   *
   * @param theta loads the parameters if a sample is due, or returns undefined if they are no longer held
   */
  async showProgress(
    { version, loss, exact }: Pick<RecordOf<'validated'>, 'version' | 'loss' | 'exact'>,
    theta: () => Promise<Vector | undefined>,
    { seed, isWarm }: { readonly seed: number; readonly isWarm: boolean },
  ): Promise<void> {
    if (exact)
      this.#exactMatches = new Map([...this.#exactMatches.set(version, exact)].slice(-KEPT_VALIDATIONS))
    if (version === 0 ? !isWarm || this.#sampleQuestions.length === 0 : loss >= this.#lowestLoss) return
    if (version > 0) this.#lowestLoss = loss
    const beganMs = this.now()
    if (beganMs < this.#nextSampleMs) return
    // Blocks further samples until it is known how long this one takes.
    this.#nextSampleMs = Number.POSITIVE_INFINITY
    try {
      const values = await theta()
      if (values !== undefined) await this.writeSample(version, values, seed)
    } finally {
      const endedMs = this.now()
      this.#repaidMs = Math.max(this.#repaidMs, beganMs) + (endedMs - beganMs) / sampleShare
      // The model changes most at first, so the first few samples borrow from the time of later ones.
      this.#firstSampleMs ??= beganMs
      this.#nextSampleMs = Math.min(this.#repaidMs, endedMs + 2 * (endedMs - this.#firstSampleMs))
    }
  }

  async close(): Promise<void> {
    this.#closed.abort()
    const engine = await this.#opened?.catch(() => null)
    await engine?.close()
  }
}
