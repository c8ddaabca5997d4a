// `skein eval` with --compare, --answers or --metric: generates answers, and scores them or writes them as predictions.
import { resolve } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { builtinName } from '../../data/corpus/corpus.js'
import { silentListener } from '../../data/corpus/source.js'
import { openTestSet, type Question, type TestSet } from '../../data/corpus/test-set.js'
import { dataError } from '../../data/data-error.js'
import { listOf } from '../../data/formats/columns.js'
import type { Cells } from '../../data/formats/question-records.js'
import type { MetricName } from '../../lab/scoring/metric-names.js'
import { expectedText } from '../../lab/scoring/metrics.js'
import { type Results, Scoreboard } from '../../lab/scoring/scoreboard.js'
import { AnswerSurvey } from '../../lab/scoring/survey.js'
import type { ReadOptions, TrainedModel } from '../../peer/checkpoints/trained-model.js'
import { usualMode, writeFileAtomically } from '../../peer/store/atomic.js'
import { type DataLayout, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { clean, safeJson, several } from '../../views/format/format.js'
import { leftOutLines } from '../../views/terminal/corpus-text.js'
import { commandLine } from '../command-line.js'
import type { Io } from '../io.js'
import { warningOn, withProgress } from '../output/progress.js'
import { runOf, type SourceRun } from '../source-run.js'
import { checkAnswerFile, encodeRows } from './answer-file.js'
import { type Contestant, contestantsFor } from './contestants.js'
import { GeneratedAnswers } from './generated-answers.js'
import { resultLines } from './result-lines.js'
import { inspectTrainingData } from './training-data.js'

export interface AnswerOptions extends ReadOptions, DataLayout {
  readonly corpus: string
  /** True for the base model. */
  readonly compare?: string | true
  readonly answers?: string
  readonly metric?: MetricName
  readonly length?: number
  readonly json: boolean
}

interface Job extends Awaited<ReturnType<typeof inspect>> {
  readonly io: Io
  readonly options: AnswerOptions
  readonly run: SourceRun | null
  readonly testSet: TestSet
  readonly contestants: readonly Contestant[]
}

/** An answer may be this much longer than the longest expected one. A model also needs room to work a problem out. */
const answerTokens = { factor: 1.5, spare: 32, forProblems: 256, ifUnknown: 512, most: 2_048 }
const tokensFor = (longest: number): number =>
  Math.min(answerTokens.most, Math.ceil(answerTokens.factor * longest) + answerTokens.spare)

/** @returns the lines to print @throws UserError */
export async function evaluateAnswers(
  io: Io,
  place: string,
  trained: TrainedModel,
  options: AnswerOptions,
): Promise<string[]> {
  const { corpus, compare, answers, metric } = options
  if (answers !== undefined) await checkAnswerFile(answers)
  const warn = warningOn(io)
  const run = await runOf(trained.path, warn)
  const contestants = await contestantsFor(place, trained, run, compare, io)
  if (corpus === builtinName) throw withoutQuestions('the built-in corpus')
  const job = await withProgress(io, `reading ${corpus}`, async (): Promise<Job> => {
    const [named, learned] = [{ corpus, ...layoutOf(options) }, run?.genesis.run.data ?? {}]
    const testSet = await openTestSet(named, learned, { ...silentListener, warn })
    return { io, options, run, testSet, contestants, ...(await inspect(testSet, trained)) }
  })
  const { survey, unanswered, columns } = job
  for (const line of leftOutLines({ leftOut: job.testSet.leftOut, blank: 0 })) warn(`Left out: ${line}.`)
  if (survey.count + unanswered === 0) throw withoutQuestions(corpus)
  if (trained.template === null)
    warn(`${place} was not trained on conversations, so its answers will make little sense.`)
  if (answers !== undefined && !compare && !metric && unanswered > 0) return predict(job, answers)
  if (survey.count === 0)
    throw new UserError(
      'data',
      `${corpus} has no expected answers to score against; it has ${listOf(columns)}`,
      'name two columns with --prompt-column and --answer-column; for predictions, use --answers FILE without --compare and --metric',
    )
  if (unanswered > 0) warn(`Not scored: ${several(unanswered, 'question')} without an expected answer.`)
  return score(job)
}

const withoutQuestions = (source: string): Error =>
  dataError(
    `${source} has no questions to answer`,
    'use conversations, or a table with a column `question`; for the loss on plain text, leave out --compare, --answers and --metric',
  )

const textOf = ({ messages }: Question): string => messages.at(-1)?.content ?? ''

async function inspect(testSet: TestSet, { tokenizer }: TrainedModel) {
  const [survey, columns] = [new AnswerSurvey(), new Set<string>()]
  let [unanswered, longest] = [0, 0]
  for await (const question of testSet.questions()) {
    const { expected, problem, cells = [] } = question
    for (const [name] of cells) columns.add(name)
    if (expected === undefined) {
      if (problem === undefined) unanswered++
      continue
    }
    survey.add(textOf(question), expected, question.accepted)
    const { reasoning_content: reasoning = '', content, tool_calls: calls } = expected
    longest = Math.max(longest, tokenizer.encode(reasoning + content + (JSON.stringify(calls) ?? '')).length)
  }
  return { survey, unanswered, longest, columns: [...columns] }
}

/** Generates the answers of one model after another, so that only one engine is in memory. */
async function generate(
  { io, options, testSet, contestants }: Job,
  length: number,
): Promise<GeneratedAnswers[]> {
  const sides = contestants.map((one) => new GeneratedAnswers(one, testSet, options.length ?? length, io))
  const problems = new Set<string>()
  for (const [at, side] of sides.entries()) {
    await withProgress(io, `tokenizing ${options.corpus}`, () =>
      side.prepare(String([at, options.compare, resolve(options.answers ?? '')])),
    )
    for (const [why, { count, row }] of side.problems)
      problems.add(`${why} (${count === 1 ? '' : `${count} times, first in `}row ${row})`)
    if (side.askable === 0)
      throw dataError(
        `no question of ${options.corpus} can be asked: ${[...problems].at(-1)}`,
        side.contestant.instruction
          ? 'add --metric short, which needs no instruction'
          : 'change the questions, or use another model',
      )
  }
  for (const problem of problems) warningOn(io)(`Not answered: ${problem}.`)
  const interrupted = () => {
    io.stderr.write('\nThe answers so far are saved, and the same command continues from there.\n')
    // `process.exit` would wait for the engine to finish its pass.
    process.kill(process.pid, 'SIGINT')
  }
  process.once('SIGINT', interrupted)
  try {
    for (const side of sides) await side.generate(options)
  } finally {
    process.off('SIGINT', interrupted)
  }
  return sides
}

/** Writes the user's rows with a column of predictions. If most of them have an answer, those are scored too. */
async function predict(job: Job, path: string): Promise<string[]> {
  const { io, options, run, testSet, columns, survey, unanswered } = job
  const scoring = survey.count >= unanswered ? await scoringFor(job) : null
  // A run knows only the mean length of its answers.
  const usual = run?.genesis.data.packing?.answerTokens
  const length = usual === undefined ? answerTokens.ifUnknown : tokensFor(3 * usual)
  const sides = await generate(job, Math.max(length, scoring?.length ?? 0))
  let column = 'prediction'
  for (let n = 2; columns.includes(column); n++) column = `prediction_${n}`
  let rows = 0
  async function* predictions(): AsyncGenerator<Cells> {
    for await (const { question, answers } of answered(testSet, sides, scoring)) {
      rows = question.row
      if (question.cells !== undefined) yield [...question.cells, [column, answers[0]]]
    }
  }
  await writeFileAtomically(
    path,
    encodeRows(path, predictions(), [...columns, column], testSet.separator, warningOn(io)),
    usualMode,
  )
  const [{ truncated, contestant }] = sides
  await sides[0].discard()
  const { name: model } = contestant.trained
  const { corpus, json } = options
  const results = scoring?.board.count ? resultsOf(job, scoring, sides) : null
  if (truncated > 0 && results === null)
    warningOn(io)(`${several(truncated, 'answer')} did not end within the limit; --length raises it.`)
  if (json) return [safeJson({ ...results, model, corpus, rows, truncated, file: path, column })]
  const line = `${path} has the ${several(rows, 'row')} of ${corpus}, with the answers of ${model} in \`${column}\``
  return results === null ? [clean(line)] : resultLines(results, [line], io.stdout.columns)
}

type Scoring = Awaited<ReturnType<typeof scoringFor>>

/** Chooses the metric, and tells a base what it has to know for that. */
async function scoringFor({ io, options, run, testSet, survey, contestants, longest }: Job) {
  const training =
    run && (await withProgress(io, "reading the run's dataset", () => inspectTrainingData(run, testSet)))
  const name = options.metric ?? survey.choose(run?.genesis.data.packing?.labels === true, training?.hasLists)
  const metric = survey.metric(name)
  for (const one of contestants) if (one.isBase) one.instruction = metric.instruction
  const length = Math.max(tokensFor(longest), name === 'number' ? answerTokens.forProblems : 0)
  return { name, length, trainedOn: training?.overlap, board: new Scoreboard(metric, survey.commonest) }
}

async function score(job: Job): Promise<string[]> {
  const { io, options, run, testSet } = job
  const { corpus, compare, answers: path } = options
  const scoring = await scoringFor(job)
  const sides = await generate(job, scoring.length)
  const rows = scoredRows(testSet, sides, scoring)
  if (path === undefined) for await (const _ of rows);
  else await writeFileAtomically(path, encodeRows(path, rows, undefined, testSet.separator), usualMode)
  for (const side of sides) await side.discard()
  if (scoring.board.count === 0)
    throw dataError(
      `no question of ${corpus} with an expected answer could be asked`,
      'correct what the warnings name',
    )
  const results = resultsOf(job, scoring, sides)
  const next = [
    ...(path ? [`all answers: ${path}`] : []),
    ...(compare && run ? await saveForReport(results, run, io) : []),
  ]
  return options.json ? [safeJson(results)] : resultLines(results, next, io.stdout.columns)
}

const resultsOf = (
  { options: { corpus, compare } }: Job,
  { name, board, trainedOn }: Scoring,
  sides: readonly GeneratedAnswers[],
): Results => ({
  ...{ model: sides[0].contestant.trained.name, corpus, metric: name, answers: board.count },
  models: sides.map(({ contestant, truncated }, at) => ({
    name: contestant.name,
    instruction: contestant.instruction?.('QUESTION'),
    truncated,
    ...board.tallies[at].summary,
  })),
  baseline: board.baseline,
  trainedOn: trainedOn && Math.min(trainedOn, board.count),
  ...(compare && { difference: board.difference }),
  examples: board.examples,
})

/** Any answer of a dataset's list is right, unless the metric compares whole lists. */
function expectedOf({ expected, accepted }: Question, metric?: MetricName): readonly string[] {
  if (expected === undefined) return []
  return accepted === undefined || metric === 'tags' || metric === 'json'
    ? [expectedText(expected)]
    : accepted
}

/** Yields each question with its answers, and adds it to the scoreboard. */
async function* answered(testSet: TestSet, sides: readonly GeneratedAnswers[], scoring: Scoring | null) {
  let index = 0
  for await (const question of testSet.questions()) {
    const read = await Promise.all(sides.map((side) => side.read(index)))
    index++
    const expected = expectedOf(question, scoring?.name)
    const scores =
      scoring !== null && expected.length > 0 && read.every((one) => one !== null)
        ? scoring.board.add(
            textOf(question),
            expected,
            read.map(({ text }) => text),
            read.map(({ isTruncated }) => isTruncated),
          )
        : []
    yield { question, expected, answers: read.map((one) => one?.text ?? null), scores }
  }
}

/** The rows for --answers. */
async function* scoredRows(
  testSet: TestSet,
  sides: readonly GeneratedAnswers[],
  scoring: Scoring,
): AsyncGenerator<Cells> {
  const prefixes = ['', sides[1]?.contestant.isBase ? 'base_' : 'other_']
  for await (const { question, expected, answers, scores } of answered(testSet, sides, scoring))
    yield [
      ...Object.entries({
        row: question.row,
        question: textOf(question),
        expected: expected.length > 1 ? expected : (expected[0] ?? null),
      }),
      ...answers.flatMap(
        (answer, at): Cells => [
          [`${prefixes[at]}answer`, answer],
          [`${prefixes[at]}score`, scores[at] ?? null],
        ],
      ),
    ]
}

/** @returns the line that tells how to see it. A folder that cannot be written only causes a warning. */
async function saveForReport(results: Results, { paths }: SourceRun, io: Io): Promise<string[]> {
  try {
    await writeFileAtomically(paths.comparison, [Buffer.from(safeJson(results))])
    return [`more answers side by side: ${commandLine(['report', paths.root])}`]
  } catch (error) {
    warningOn(io)(`The report will lack this comparison: ${(error as Error).message}.`)
    return []
  }
}
