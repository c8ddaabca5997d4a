// Lets a model answer a test set. Each answer goes to the user's cache at once, under a hash of the model and the prompts,
// so the same command continues after any interruption, and memory does not grow with the test set.
import { createHash } from 'node:crypto'
import { appendFileSync, existsSync } from 'node:fs'
import { mkdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { sha256 } from '../../base/node/sha256.js'
import { skeinCache } from '../../base/node/user-cache.js'
import { endTokensOf } from '../../data/chat/end-tokens.js'
import { asJson } from '../../data/chat/values.js'
import type { TestSet } from '../../data/corpus/test-set.js'
import { finalAnswer } from '../../lab/scoring/metrics.js'
import { openTrained, type ReadOptions } from '../../peer/checkpoints/trained-model.js'
import { storeError } from '../../peer/store/store-error.js'
import type { BatchProgress, Completion, ModelTrainer } from '../../protocol/ports/trainer.js'
import { digestVector } from '../../protocol/vectors/digest.js'
import { predictionsOf } from '../../training/model/config.js'
import { several } from '../../views/format/format.js'
import type { Io } from '../io.js'
import { warningOn, withProgress } from '../output/progress.js'
import type { Contestant } from './contestants.js'

/** The number of questions that an engine gets at a time. */
const CHUNK = 1_024

export class GeneratedAnswers {
  /** How many of the answers that were read did not end. */
  truncated = 0
  /** Why questions cannot be asked, with their number and the row of the first. */
  readonly problems = new Map<string, { readonly row: number; readonly count: number }>()
  askable = 0
  readonly #files: string[] = []
  #longestPrompt = 0
  #known = 0
  #loaded: { readonly chunk: number; readonly answers: ReadonlyMap<number, Completion> } | null = null

  /** @param length the most tokens of an answer */
  constructor(
    readonly contestant: Contestant,
    private readonly testSet: TestSet,
    private readonly length: number,
    private readonly io: Io,
  ) {}

  /** Finds out what can be asked, and what is answered already. @param job keeps other commands' answers apart */
  async prepare(job: string): Promise<void> {
    const { theta, path, model } = this.contestant.trained
    const identity = JSON.stringify([job, path, model, digestVector(theta, sha256), this.length])
    const folder = skeinCache(this.io.env, 'answers')
    await mkdir(folder, { recursive: true, mode: 0o700 })
    const leaveOut = (why: string, first: number) => {
      const { row, count } = this.problems.get(why) ?? { row: first, count: 0 }
      this.problems.set(why, { row, count: count + 1 })
    }
    for await (const prompts of this.#chunks(leaveOut)) {
      const hash = createHash('sha256').update(identity)
      for (const [id, prompt] of prompts) {
        hash.update(`${id}:${prompt};`)
        this.#longestPrompt = Math.max(this.#longestPrompt, prompt.length)
      }
      this.#files.push(join(folder, `${hash.digest('hex')}.jsonl`))
      this.askable += prompts.size
      this.#known += (await answersIn(this.#files.at(-1)!)).size
    }
  }

  async generate(options: ReadOptions): Promise<void> {
    const { io, length, askable } = this
    const { name, trained, template } = this.contestant
    const left = askable - this.#known
    if (this.#known > 0) io.stderr.write(`${name}: continuing after ${this.#known} of ${askable} answers\n`)
    if (left === 0) return
    const endings = endTokensOf(template, trained.tokenizer)
    await withProgress(io, `${name}: reading the first questions`, async (progress) => {
      const trainer = await this.#open(options)
      try {
        let [chunk, done] = [0, 0]
        for await (const prompts of this.#chunks()) {
          const file = this.#files[chunk++]
          for (const id of (await answersIn(file)).keys()) prompts.delete(id)
          await new Promise((resolve, reject) => {
            const save = ({ completions, underway }: BatchProgress) => {
              try {
                // The line break comes first, so that it ends a line that a crash has cut.
                for (const completion of completions) appendFileSync(file, `\n${JSON.stringify(completion)}`)
              } catch (error) {
                reject(storeError('write', file, error))
              }
              done += completions.length
              progress((done + underway) / left, `${name}: answering ${several(left, 'question')}`)
            }
            trainer.generateAll(trained.theta, { prompts, length, endings }, save).then(resolve, reject)
          })
        }
      } finally {
        await trainer.close()
      }
    })
  }

  /** The answer to the question with this index, or null if it could not be asked. They should be read in order. */
  async read(index: number): Promise<{ text: string; isTruncated: boolean } | null> {
    const chunk = Math.floor(index / CHUNK)
    if (this.#loaded?.chunk !== chunk) this.#loaded = { chunk, answers: await answersIn(this.#files[chunk]) }
    const completion = this.#loaded.answers.get(index)
    if (completion?.isTruncated) this.truncated++
    if (completion === undefined) return null
    return {
      text: finalAnswer(this.contestant.trained.tokenizer.decode(completion.tokens)),
      isTruncated: completion.isTruncated,
    }
  }

  async discard(): Promise<void> {
    for (const file of this.#files) await rm(file, { force: true })
  }

  #open(options: ReadOptions): Promise<ModelTrainer> {
    const { trained, maxContext } = this.contestant
    const context = Math.min(maxContext, this.#longestPrompt + this.length)
    const model = context > predictionsOf(trained.model) ? { ...trained.model, context } : trained.model
    return openTrained({ ...trained, model }, options, new Uint16Array(0), warningOn(this.io))
  }

  /** The prompts by the indexes of their questions. */
  async *#chunks(leaveOut?: (why: string, row: number) => void): AsyncGenerator<Map<number, number[]>> {
    let [index, prompts] = [0, new Map<number, number[]>()]
    for await (const question of this.testSet.questions()) {
      const prompt = this.contestant.promptFor(question)
      if (typeof prompt === 'string') leaveOut?.(prompt, question.row)
      else prompts.set(index, prompt)
      if (++index % CHUNK !== 0) continue
      yield prompts
      prompts = new Map()
    }
    yield prompts
  }
}

async function answersIn(file: string): Promise<Map<number, Completion>> {
  const lines = existsSync(file) ? (await readFile(file, 'utf8')).split('\n') : []
  const completions = lines.flatMap((line) => (asJson(line) as Completion | null) ?? [])
  return new Map(completions.map((one) => [one.id, one]))
}
