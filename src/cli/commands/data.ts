// `skein data PATH`: shows how a text is read, before anyone trains on it.

import { randomUUID } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { settledTemplate } from '../../data/chat/template-settings.js'
import { checkReadable } from '../../data/corpus/readable-share.js'
import type { CorpusListener } from '../../data/corpus/source.js'
import { textCacheFolder } from '../../data/corpus/text-builder.js'
import { ofArgument } from '../../data/data-error.js'
import { isHuggingFaceFolder } from '../../peer/checkpoints/stored-model.js'
import { type DescribedModel, describeModel, tokenizerSetting } from '../../peer/checkpoints/trained-model.js'
import { loadDataset } from '../../peer/dataset/load-dataset.js'
import { fitConversations, withTooLong } from '../../peer/dataset/packed-text.js'
import { openSwarmFile, swarmIn } from '../../peer/options/swarm-source.js'
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import { type DataLayout, layoutArguments, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { type RunConfig, runSchema } from '../../protocol/swarmfile/run-schema.js'
import { clean, cleanLines } from '../../views/format/format.js'
import { textFacts } from '../../views/terminal/corpus-text.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { fetchModelArgument } from '../options/model-argument.js'
import { addLayoutOptions, wholeNumber } from '../options/run-options.js'
import { type Variables, variableArguments, withVariable } from '../options/template-variables.js'
import { classesOf, warmStartAssignments } from '../options/warm-start-options.js'
import { exampleTokens, type ShownToken, tokenLines } from '../output/example-tokens.js'
import { warningOn, withProgress } from '../output/progress.js'

interface DataOptions extends DataLayout {
  readonly tokenizer: string
  readonly from?: string
  readonly json: boolean
  readonly tokens?: number
  readonly variable?: Variables
}

export function addData(program: Command, { io }: CommandContext): void {
  addLayoutOptions(program.command('data'))
    .argument(
      '<corpus>',
      'dataset to inspect: a file, a folder, a glob pattern or hf://OWNER/NAME, as for `skein up`',
    )
    .summary('shows how a dataset is read, before you train on it')
    .description(
      'Reads a dataset the way a run would. Shows which files are read and how, the number of tokens, what is held out for validation, what is left out and why, and the beginning as the model sees it.',
    )
    .option(
      '--tokenizer <name>',
      'tokenizer to use: byte, gpt2 or the path of a tokenizer.json; example: --tokenizer gpt2',
      'byte',
    )
    .addOption(
      new Option(
        '--from <model>',
        'uses the tokenizer and the chat template of this trained model, as `skein up --from` does; example: --from runs/trio',
      ).conflicts('tokenizer'),
    )
    .option(
      '--variable <name=value>',
      'sets a variable of the chat template, as run.data.templateVariables does; example: --variable enable_thinking=false',
      withVariable,
    )
    .addOption(
      new Option(
        '--tokens [number]',
        'shows the tokens of an example, and which of them are learned; example: --tokens 3',
      )
        .preset('1')
        .argParser(wholeNumber(1)),
    )
    .option('--json', 'prints one JSON object; example: --json', false)
    .addHelpText(
      'after',
      '\nExamples:\n  skein data stories.csv --column story\n  skein data tickets.csv --prompt-column text --answer-column category',
    )
    .action(async (corpus: string, options: DataOptions) => {
      const { tokenizer, from, json } = options
      const place = from === undefined ? null : await fetchModelArgument(from, io)
      const trained = place === null ? null : await describeModel(place)
      const tokens = trained === null ? { tokenizer } : settingsOf(trained)
      const template = settledTemplate({
        template: trained?.template ?? undefined,
        templateVariables: options.variable,
      })
      const classes = trained === null ? undefined : await classesOf(trained)
      const run = runSchema.parse({
        data: { corpus, ...layoutOf(options), ...tokens, template, classes, shards: 1 },
        model: { context: 1 },
      })
      let look = null as CorpusSummary | null
      const found = (one: CorpusSummary) => {
        look = one
      }
      // Uses a temporary cache. Runs could not share it, because the tokens that they hold out depend on their model.
      const texts = join(textCacheFolder(process.env), `look-${randomUUID()}`)
      let shown: ShownToken[] | undefined
      try {
        const dataset = await withProgress(io, `reading ${corpus}`, (progress) => {
          const listener: CorpusListener = {
            warn: warningOn(io),
            found,
            fetching: (what, bytes, total) => progress(bytes / total, `fetching ${what}`),
            reading: progress,
            tokenizing: (share) => progress(share, `tokenizing ${corpus}`),
          }
          return ofArgument(() =>
            loadDataset(run, corpus, listener, { texts, packing: 'none', mayStream: true }),
          )
        })
        if (look !== null && dataset.tokens.masksPrompts) {
          const next = await suggestedRun(trained, place)
          look = withTooLong(look, fitConversations(next, dataset.tokens, dataset.sample), next, false)
        }
        if (options.tokens !== undefined) shown = exampleTokens(dataset, options.tokens)
      } finally {
        await rm(texts, { recursive: true, force: true })
      }
      if (look === null) return
      io.stdout.write(
        json
          ? `${JSON.stringify({ ...look, tokens: shown })}\n`
          : describe(look, corpus, options, trained, shown),
      )
      checkReadable(look)
    })
}

/** The keys of `run.data` that a run takes over from a trained model. */
const settingsOf = (trained: DescribedModel) => ({
  tokenizer: tokenizerSetting(trained),
  specialTokens: trained.tokenizer.special,
})

/** The swarm file to suggest. A fully trained model continues on one peer, as three copies rarely fit in memory. */
function swarmFileFor(trained: DescribedModel | null): string {
  if (trained === null) return 'peers/trio.yaml'
  return trained.adapter !== undefined || isHuggingFaceFolder(trained.place) ? 'finetune' : 'peers/solo.yaml'
}

/** The settings of the run that is suggested, which decide how long a conversation may be. */
async function suggestedRun(trained: DescribedModel | null, from: string | null): Promise<RunConfig> {
  const document = openSwarmFile(swarmFileFor(trained))
  return swarmIn(document, from === null ? [] : await warmStartAssignments(from, { document, set: [] })).run
}

function describe(
  look: CorpusSummary,
  corpus: string,
  { from, variable, ...layout }: DataOptions,
  trained: DescribedModel | null,
  tokens?: readonly ShownToken[],
): string {
  const model = from === undefined ? [] : ['--from', from]
  const up = (columns: DataLayout) =>
    commandLine([
      'up',
      swarmFileFor(trained),
      '--corpus',
      corpus,
      ...layoutArguments(columns),
      ...model,
      ...variableArguments(variable),
    ])
  const beginning = cleanLines(look.example.trim()).split('\n')
  return [
    ...textFacts(look).map(([name, value]) => `${name.padEnd(10)}${value}`),
    ...(tokens
      ? tokenLines(tokens)
      : beginning.slice(0, maxLines).map((line, i) => `${(i === 0 ? 'begins' : '').padEnd(10)}| ${line}`)),
    ...look.warnings.map((warning) => `\nwarning: ${clean(warning)}`),
    `\nnext: ${up(layout)}`,
    ...(look.suggested === undefined
      ? []
      : [`or, to learn the answers: ${clean(up({ ...layout, column: undefined, ...look.suggested }))}`]),
    '',
  ].join('\n')
}

const maxLines = 12
