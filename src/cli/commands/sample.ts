// `skein sample RUN-FOLDER "prompt"`: prints text from a trained model as it is generated.

import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { openWriter, usualSampling } from '../../peer/checkpoints/generation.js'
import type { ReadOptions } from '../../peer/checkpoints/trained-model.js'
import type { Sampling } from '../../protocol/ports/trainer.js'
import { chat, continueTexts } from '../chat.js'
import type { CommandContext } from '../context.js'
import type { Io } from '../io.js'
import { type CheckpointOption, checkpointOption } from '../options/checkpoint-option.js'
import { loadModelArgument, MODEL_ARGUMENT_HELP } from '../options/model-argument.js'
import { addEngineOptions, numberIn, optionFor, threadsOption, wholeNumber } from '../options/run-options.js'
import { warningOn, withProgress } from '../output/progress.js'

interface SampleOptions extends ReadOptions, CheckpointOption, Sampling {
  readonly prompt?: string
  readonly chat: boolean
  readonly system?: string
  readonly eachLine: boolean
  readonly json: boolean
  readonly length?: number
  readonly seed: number
}

const USUAL_PROMPT = 'Once upon a time'

export function addSample(program: Command, { io }: CommandContext): void {
  addEngineOptions(program.command('sample'))
    .argument('<run-folder>', MODEL_ARGUMENT_HELP)
    .argument('[prompt]', `text to continue (default: "${USUAL_PROMPT}")`)
    .summary('generates text with the model of a run, or chats with it')
    .description(
      'Continues a text with the model of a run, and prints it as it is generated. If a text is longer than the context, the model only sees its end: at least half a context. With --chat, a model trained on conversations answers the given text, or what you type line by line.',
    )
    .option(
      '--chat',
      'answers the prompt instead of continuing it; example: --chat "Who flies south?"',
      false,
    )
    .option(
      '--system <text>',
      'instructions for the model before the first question; example: --system "Be brief." (default: the system prompt that the whole dataset had)',
    )
    .option(
      '--each-line',
      'takes each line of the input as a prompt of its own; example: --chat --each-line --temperature 0 < questions.txt',
      false,
    )
    .option(
      '--json',
      'prints one JSON object for each prompt, with prompt, text and truncated; example: --json > answers.jsonl',
      false,
    )
    .option('--prompt <text>', 'same as the second argument; example: --prompt "The goose"')
    .option(
      '--length <tokens>',
      `maximum number of tokens to generate; example: --length 500 (default: ${usualSampling.length}, with --chat ${usualSampling.answerLength})`,
      wholeNumber(1),
    )
    .option(
      '--temperature <t>',
      "0 always picks the likeliest token, 1 samples from the model's own distribution; example: --temperature 0.5",
      numberIn('of at least 0', (value) => value >= 0),
      usualSampling.temperature,
    )
    .option(
      '--top-k <k>',
      'samples only from the k likeliest tokens; example: --top-k 40 (default: all)',
      wholeNumber(1),
    )
    .option(
      '--top-p <p>',
      'samples only from the smallest set of tokens that together reach this probability; example: --top-p 0.9 (default: all)',
      numberIn('above 0 and at most 1', (value) => value > 0 && value <= 1),
    )
    .option(
      '--seed <n>',
      'the same seed gives the same text; example: --seed 7',
      wholeNumber(0),
      usualSampling.seed,
    )
    .addOption(checkpointOption())
    .addOption(threadsOption())
    .addOption(
      optionFor('int8', {
        unset: 'auto',
        help: "whether a CPU generates with the int8 copy of the adapters' base model, if training on this machine has made one; example: --int8 off",
      }),
    )
    .addHelpText(
      'after',
      '\nExample:\n  skein sample runs/trio "Once upon a time" --length 300 --temperature 0.7',
    )
    .action(async (place: string, prompt: string | undefined, options: SampleOptions) => {
      if (prompt !== undefined && options.prompt !== undefined)
        throw new UserError('usage', 'the prompt was given twice', 'leave out --prompt')
      if (options.eachLine && (prompt ?? options.prompt) !== undefined)
        throw new UserError(
          'usage',
          '--each-line reads its prompts from the input, but one was given',
          'leave out one of the two',
        )
      if (options.system !== undefined && !options.chat)
        throw new UserError('usage', '--system only works in conversations', 'add --chat')
      await write(io, place, prompt ?? options.prompt, options)
    })
}

/** Writes the prompt and the generated text to standard output, token by token. */
async function write(io: Io, place: string, given: string | undefined, options: SampleOptions) {
  const { chat: isChat, system, eachLine, json, seed, temperature, topK, topP, checkpoint } = options
  const { length = usualSampling[isChat ? 'answerLength' : 'length'] } = options
  // The trainer checks this too, but opening an engine takes a second.
  if (given === '')
    throw new UserError('usage', 'the prompt is empty', 'give at least one character to continue')
  const trained = await loadModelArgument(place, checkpoint, io)
  const writer = await withProgress(io, 'choosing the fastest engine', () =>
    openWriter(trained, options, warningOn(io)),
  )
  try {
    const session = { ...writer, order: { seed, temperature, topK, topP, length }, system, eachLine, json }
    await (isChat
      ? chat(io, session, given)
      : continueTexts(io, session, eachLine ? undefined : (given ?? USUAL_PROMPT)))
  } finally {
    await writer.close()
  }
}
