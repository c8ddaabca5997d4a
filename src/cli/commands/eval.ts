// `skein eval RUN-FOLDER --corpus PATH`: how well a trained model predicts a text, answers questions or classifies samples.

import { randomUUID } from 'node:crypto'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { keptOpen, TokenWriter } from '../../base/node/token-file.js'
import { confidenceInterval } from '../../base/statistics.js'
import type { TokenArray, TokenFile } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { builtinName, openTestText } from '../../data/corpus/corpus.js'
import { silentListener } from '../../data/corpus/source.js'
import { maxBytesInMemory, textCacheFolder } from '../../data/corpus/text-builder.js'
import { MissingColumn } from '../../data/data-error.js'
import { openTestSamples } from '../../data/samples/open-samples.js'
import { fullRange, inMemory, tokensOf } from '../../data/tokenizers/tokenize.js'
import { metricNames } from '../../lab/scoring/metric-names.js'
import { openTrained, type TrainedModel } from '../../peer/checkpoints/trained-model.js'
import { packingToMeasure } from '../../peer/dataset/packed-text.js'
import { allBatches } from '../../protocol/inner/batches.js'
import { accuracyAsCounts, countCorrect } from '../../protocol/inner/exact-match.js'
import type { Evaluation } from '../../protocol/ports/trainer.js'
import { type DataLayout, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { isOfLanguage, predictionsOf } from '../../training/model/config.js'
import { clean, count, loss as nats, quality, safeJson } from '../../views/format/format.js'
import { countsText } from '../../views/format/numbers.js'
import { leftOutLines } from '../../views/terminal/corpus-text.js'
import type { CommandContext } from '../context.js'
import { createNewFile } from '../eval/answer-file.js'
import type { AnswerOptions } from '../eval/evaluate-answers.js'
import { writeWrongAnswers } from '../eval/wrong-answers.js'
import { type CheckpointOption, checkpointOption } from '../options/checkpoint-option.js'
import { loadModelArgument, MODEL_ARGUMENT_HELP } from '../options/model-argument.js'
import { addEngineOptions, addLayoutOptions, threadsOption, wholeNumber } from '../options/run-options.js'
import { warningOn, withProgress } from '../output/progress.js'
import { runOf } from '../source-run.js'

interface EvalOptions extends AnswerOptions, CheckpointOption {
  readonly batches?: number
  readonly wrong?: string
}

/** An option that makes `eval` generate answers, and not measure the loss. */
const generating = (flags: string, help: string): Option =>
  new Option(flags, help).conflicts(['batches', 'wrong'])

export function addEval(program: Command, context: CommandContext): void {
  addLayoutOptions(addEngineOptions(program.command('eval')))
    .argument('<run-folder>', MODEL_ARGUMENT_HELP)
    .summary('evaluates the model of a run on a dataset')
    .description(
      'Evaluates the model of a run on a dataset: loss in nats per token, perplexity, bits per byte. For conversations it also gives the exact match: the share of answers that the model, at temperature 0, writes exactly as in the data. With --compare, --answers or --metric, it generates the answers instead, and scores them in a way that suits the data. A classifier is measured by loss and accuracy on the test set in a folder, or on the whole folder if it has no test set. Results on data that the run trained on look better than they are; the validation loss of a run comes from a part that no worker saw.',
    )
    .requiredOption(
      '--corpus <path>',
      'dataset to evaluate on: a file, a folder or a glob pattern, as for `skein up`, or builtin; for a resnet, a folder with CIFAR-10 or MNIST; example: --corpus book.txt',
    )
    .addOption(
      generating(
        '--compare [model]',
        "compares the model's answers with those of its base, or of another run or model; example: --compare runs/other",
      ),
    )
    .addOption(
      generating(
        '--answers <file>',
        "writes every question, answer and score to a new .jsonl, .csv or .tsv file; if answers are missing, the dataset's rows with a column of predictions; example: --answers answers.csv",
      ),
    )
    .addOption(
      generating(
        '--metric <name>',
        'how generated answers are scored, if not in the way that skein chooses; example: --metric chrf',
      ).choices(metricNames),
    )
    .addOption(
      generating(
        '--length <tokens>',
        'maximum number of tokens in a generated answer; example: --length 500 (default: well above the expected answers)',
      ).argParser(wholeNumber(1)),
    )
    .option(
      '--batches <n>',
      'number of batches to measure, spread evenly over the data; example: --batches 50 (default: all)',
      wholeNumber(1),
    )
    .option(
      '--wrong <file>',
      'writes the answers that do not match to a new file, as JSON Lines; example: --wrong wrong.jsonl',
    )
    .option('--json', 'prints one JSON object and nothing else; example: --json > loss.json', false)
    .addOption(checkpointOption())
    .addOption(threadsOption())
    .addHelpText(
      'after',
      '\nExamples:\n  skein eval runs/trio --corpus book.txt\n  skein eval runs/finetune --corpus test.jsonl --compare',
    )
    .action(async (place: string, options: EvalOptions) => {
      context.io.stdout.write(`${(await evaluate(context, place, options)).join('\n')}\n`)
    })
}

async function evaluate(
  { io }: CommandContext,
  place: string,
  { corpus, batches = allBatches, wrong, json, checkpoint, ...options }: EvalOptions,
): Promise<string[]> {
  const trained = await loadModelArgument(place, checkpoint, io)
  if (
    [options.compare, options.answers, options.metric, options.length].some((given) => given !== undefined)
  ) {
    const { evaluateAnswers } = await import('../eval/evaluate-answers.js')
    return evaluateAnswers(io, place, trained, { ...options, corpus, json })
  }
  const subject = isOfLanguage(trained.model)
    ? await openText(trained, { corpus, ...layoutOf(options) }, io)
    : await withProgress(io, `reading ${corpus}`, () => openSamples(trained, corpus))
  try {
    if (wrong !== undefined && subject.packed === undefined)
      throw new UserError(
        'usage',
        `--wrong lists wrong answers, but ${subject.source} has no conversations`,
        'leave it out, or name two columns with --prompt-column and --answer-column',
      )
    const trainer = await openTrained(
      { ...trained, ...subject.packed, documentEnd: subject.documentEnd },
      options,
      subject.tokens,
      warningOn(io),
    )
    try {
      if (wrong !== undefined) await createNewFile(wrong, '--wrong')
      const measured = await withProgress(io, `measuring on ${trainer.info.name}`, (progress) =>
        trainer.evaluate(trained.theta, batches, progress),
      )
      if (wrong !== undefined)
        await withProgress(io, `writing the wrong answers to ${wrong}`, (progress) =>
          writeWrongAnswers(wrong, measured.answers?.wrong ?? [], trained, trainer, progress),
        )
      if (!json && measured.answers?.wrong.length && io.stdout.isTTY)
        io.stderr.write(
          'Exact match counts only answers that agree word for word. --compare and --answers score more fairly.\n',
        )
      return json ? [safeJson(figuresOf(trained, subject, measured))] : report(trained, subject, measured)
    } finally {
      await trainer.close()
    }
  } finally {
    if ('path' in subject.tokens) await rm(subject.tokens.path, { force: true })
  }
}

/** What a model is measured on. */
interface Subject {
  readonly source: string
  readonly tokens: TokenArray | TokenFile
  readonly isText: boolean
  /** The model with rows that fit, for conversations. */
  readonly packed?: Pick<TrainedModel, 'model' | 'data'>
  /** The token at which the run's document mask separates plain text. */
  readonly documentEnd?: number
  /** Absent if only parts of the text are predicted, as in conversations. */
  readonly bytesPerToken?: number
}

async function openText(
  { path, model, tokenizer, template, data: shape }: TrainedModel,
  data: DataLayout & Pick<EvalOptions, 'corpus'>,
  io: CommandContext['io'],
): Promise<Subject> {
  const run = await runOf(path, warningOn(io))
  const { documentMask, noise, speaker, classes, column, promptColumn, answerColumn } =
    run?.genesis.run.data ?? {}
  const read = (columns: DataLayout) =>
    withProgress(io, `reading ${data.corpus}`, (reading) =>
      openTestText(
        { ...data, template: template ?? undefined },
        { ...silentListener, reading, warn: warningOn(io) },
        tokenizer,
        { noise, speaker, classes, ...columns },
      ),
    )
  const isNamed = (data.column ?? data.promptColumn ?? data.answerColumn) !== undefined
  const opened = await read(isNamed ? {} : { column, promptColumn, answerColumn }).catch((error) =>
    error instanceof MissingColumn && !isNamed ? read({}) : Promise.reject(error),
  )
  const { text, source, found, leftOut } = opened
  for (const line of leftOutLines({ ...found.account, leftOut })) warningOn(io)(`Left out: ${line}.`)
  for (const warning of found.warnings) warningOn(io)(warning)
  const tokens = await withProgress(io, `tokenizing ${source}`, (progress) =>
    keepTokens(
      text.length,
      tokensOf(opened, [fullRange(opened)], tokenizer, (bytes) => progress(bytes / text.length)),
    ),
  )
  if (opened.isApart) {
    const packing = packingToMeasure(model, tokens, source, warningOn(io))
    const packed = { model: { ...model, context: packing.context }, data: { ...shape, packing } }
    return { source, tokens, isText: true, packed }
  }
  const context = predictionsOf(model)
  if (tokens.length <= context)
    throw new UserError(
      'data',
      `${source} has only ${tokens.length} tokens; a single sequence takes ${context + 1}`,
      'use a larger dataset',
    )
  const documentEnd = typeof documentMask === 'number' ? documentMask : undefined
  return { source, tokens, isText: true, documentEnd, bytesPerToken: text.length / tokens.length }
}

/** Keeps the tokens of a long text in a temporary file. */
async function keepTokens(bytes: number, tokens: AsyncIterable<TokenArray>): Promise<TokenArray | TokenFile> {
  if (bytes <= maxBytesInMemory) return inMemory(tokens)
  const folder = textCacheFolder(process.env)
  await mkdir(folder, { recursive: true })
  const path = join(folder, `${randomUUID()}.tokens`)
  const writer = await TokenWriter.open(path)
  try {
    return { ...keptOpen(path), ...(await writer.write(tokens)) }
  } finally {
    await writer.close()
  }
}

async function openSamples({ model, data }: TrainedModel, corpus: string): Promise<Subject> {
  const { heldOut: tokens, vocabulary, sample = [] } = await openTestSamples(model, corpus)
  const source = corpus === builtinName ? 'the built-in data' : corpus
  const [here, there] = [sample, data.sample ?? []].map((shape) => shape.join(' x '))
  if (here !== there || vocabulary > data.vocabulary)
    throw new UserError(
      'data',
      `${source} has samples of ${here} in ${vocabulary} classes, but the model was trained on ${there} in ${data.vocabulary}`,
      'use samples like the ones it was trained on',
    )
  return { source, tokens, isText: false }
}

/** Nats per token to bits per byte: divide by ln 2 and by the bytes of a token. */
const bitsPerByte = (loss: number, bytesPerToken: number): number => loss / Math.LN2 / bytesPerToken

/** The figures of `report`, unrounded. */
const figuresOf = (
  { name }: TrainedModel,
  { source, isText, bytesPerToken }: Subject,
  { loss, tokens, accuracy, answers }: Evaluation,
) => ({
  model: name,
  corpus: source,
  loss,
  accuracy,
  ...(isText ? { tokens, perplexity: Math.exp(loss) } : { samples: tokens }),
  ...(answers !== undefined && {
    answers: answers.count,
    exactMatch: countCorrect(answers) / answers.count,
    confidenceInterval: confidenceInterval(countCorrect(answers), answers.count),
  }),
  ...(accuracy !== undefined && {
    confidenceInterval: confidenceInterval(Math.round(accuracy * tokens), tokens),
  }),
  ...(bytesPerToken !== undefined && { bitsPerByte: bitsPerByte(loss, bytesPerToken) }),
})

function report(
  { name }: TrainedModel,
  { source, isText, bytesPerToken }: Subject,
  { loss, tokens, accuracy, answers }: Evaluation,
): string[] {
  const what = isText ? 'token' : 'sample'
  const figures: (readonly [name: string, value: string])[] = [['loss', `${nats(loss)} nats per ${what}`]]
  const [measure, value] = quality({ loss, accuracy })
  if (isText || accuracy !== undefined)
    figures.push([measure, value + countsText(accuracyAsCounts({ accuracy, tokens }))])
  if (answers !== undefined) {
    const [right, all] = [countCorrect(answers), answers.count]
    figures.push([
      'exact match',
      `${((100 * right) / all).toFixed(1)} %${countsText({ right, of: all }, 'answers')}`,
    ])
  }
  if (bytesPerToken !== undefined)
    figures.push(['bits per byte', bitsPerByte(loss, bytesPerToken).toFixed(3)])
  return [
    `${name} on ${count(tokens)} ${what}s of ${clean(source)}`,
    ...figures.map(([figure, value]) => `${figure.padEnd(15)}${value}`),
  ]
}
