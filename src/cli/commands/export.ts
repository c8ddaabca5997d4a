// `skein export RUN-FOLDER`: writes a trained model in a format that other programs can load.

import { statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type Command, Option } from 'commander'
import { UserError } from '../../base/user-error.js'
import { templateOf } from '../../data/chat/template.js'
import { hubModel, isHubReference } from '../../data/hub/reference.js'
import { plainTokens } from '../../data/special-tokens.js'
import { baseModelIn, type Origin } from '../../peer/checkpoints/origin.js'
import { mergedTensors, openStoredModel, type StoredModel } from '../../peer/checkpoints/stored-model.js'
import type { TokenConventions } from '../../peer/pretrained/exported-tokens.js'
import type { GgufPrecision } from '../../peer/pretrained/gguf-file.js'
import { writePeft } from '../../peer/pretrained/peft.js'
import { decoderOf, maxContextOf, writePretrained } from '../../peer/pretrained/pretrained.js'
import { writeFileAtomically } from '../../peer/store/atomic.js'
import { namesIn } from '../../peer/store/versioned-files.js'
import { architectureOf } from '../../training/model/kinds.js'
import { type CheckpointOption, checkpointNote, checkpointOption } from '../checkpoint-option.js'
import { commandLine, quoted } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { fetchModelArgument, MODEL_ARGUMENT_HELP, withModelProgress } from '../model-argument.js'
import { modelCard } from '../output/model-card.js'
import { warningOn, withProgress } from '../output/progress.js'
import { type DescribedModel, withModel } from '../trained-model.js'

interface ExportOptions extends CheckpointOption {
  readonly out?: string
  readonly gguf?: GgufPrecision
  readonly adapter?: boolean
}

const precisions: readonly GgufPrecision[] = ['f16', 'q8_0']

/** Adds the command. */
export function addExport(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  program
    .command('export')
    .argument('<run-folder>', MODEL_ARGUMENT_HELP)
    .summary('exports the model of a run for Hugging Face transformers, or for llama.cpp and Ollama')
    .description(
      'Writes the model of a run, with its tokenizer and a model card, as a folder that Hugging Face transformers can load as a GPT-2, GPT-Neo, Llama, Qwen2 or Qwen3. Adapters are merged into their base. `skein up FILE --from FOLDER` starts from exactly the same parameters.',
    )
    .option(
      '--out <dir>',
      'new folder to write to; example: --out stories (default: the folder export in the run folder, or export-adapter, which is overwritten; NAME for hf://OWNER/NAME)',
    )
    .addOption(
      new Option(
        '--gguf [precision]',
        'writes a GGUF file for llama.cpp and Ollama instead, with 16 or 8 bits per value; example: --gguf q8_0',
      )
        .choices(precisions)
        .preset('f16'),
    )
    .option(
      '--adapter',
      'writes only the adapters of a fine-tune, for PEFT, or with --gguf for llama.cpp; example: --adapter',
    )
    .addOption(checkpointOption())
    .addHelpText('after', '\nExample:\n  skein export runs/trio --out stories')
    .action(async (place: string, options: ExportOptions) => {
      await write(context, place, options)
      exit(0)
    })
}

async function write({ io }: CommandContext, place: string, options: ExportOptions): Promise<void> {
  const { out, gguf, adapter = false, checkpoint } = options
  // Downloaded models live in a cache, so the export must go elsewhere.
  const named = out ?? (isHubReference(place) ? basename(hubModel(place).name) : undefined)
  if (named !== undefined) await checkIsEmpty(named)
  const source = await fetchModelArgument(place, io)
  const open = async (trained: DescribedModel) => ({
    trained,
    stored: await withModelProgress(io, `reading ${place}`, (listener) =>
      openStoredModel(trained.place, listener),
    ),
  })
  const { trained, stored } = await withModel(source, open, checkpoint, checkpointNote(io))
  const beside = statSync(source).isDirectory() ? source : dirname(source)
  const folder = named ?? join(beside, adapter ? 'export-adapter' : 'export')
  const origin = trained.origin ?? { base: await baseModelIn(stored.baseFolder ?? source) }
  const { tokenizer, template, name } = trained
  const speech = { tokenizer, template, learnedAnswers: origin.data?.learned !== undefined }
  const job = { trained, stored, origin, speech, folder, gguf, what: `${name} of ${place}` }
  const { lines, warnings } = await withProgress(io, `writing ${folder}`, () =>
    adapter ? writeAdapters(job) : writeWhole(job),
  )
  const parameters = architectureOf(trained.model, trained.data).layout.size
  const card = modelCard(
    { ...trained, parameters },
    origin,
    gguf !== undefined ? 'gguf' : adapter ? 'peft' : 'transformers',
  )
  await writeFileAtomically(join(folder, 'README.md'), [new TextEncoder().encode(card)])
  warnings.forEach(warningOn(io))
  io.stdout.write([...lines, ''].join('\n'))
}

interface Job {
  readonly trained: DescribedModel
  readonly stored: StoredModel
  readonly origin: Origin
  readonly speech: TokenConventions
  readonly folder: string
  readonly gguf: GgufPrecision | undefined
  /** The model's name in messages. */
  readonly what: string
}

/** How to use what was written, and what will work differently there. */
interface Written {
  readonly lines: readonly string[]
  readonly warnings: readonly string[]
}

/** Loaded on demand, so that --help does not wait for it. */
const ggufWriter = () => import('../../peer/pretrained/gguf.js')

async function writeWhole({ trained, stored, speech, folder, gguf, what }: Job): Promise<Written> {
  const content = { ...stored, tensors: mergedTensors(stored) }
  const rounded = ofRoundedBase(
    trained,
    'They are merged into those rounded weights, so this model answers as it did in the run, but is less precise than the original, and loses more if it is quantized again.',
  )
  if (gguf === undefined) {
    const warnings = await writePretrained(folder, content, speech)
    return {
      lines: folderUsage(what, folder, trained.template !== null),
      warnings: [...warnings, ...rounded],
    }
  }
  const { path, warnings } = await (await ggufWriter()).writeGgufModel(folder, content, speech, gguf)
  return { lines: ggufUsage(what, folder, path, trained), warnings: [...warnings, ...rounded] }
}

async function writeAdapters({ trained, stored, origin, speech, folder, gguf, what }: Job): Promise<Written> {
  const { adapters, frozen, model, vocabulary } = stored
  if (adapters === undefined)
    throw new UserError(
      'usage',
      `--adapter: ${what} has no adapters, as all of its weights were trained`,
      'leave out --adapter',
    )
  const decoder = decoderOf(model, vocabulary)
  const own = origin.base?.isIndirect ? {} : (origin.base ?? {})
  const base = frozen?.from === undefined ? own : hubModel(frozen.from)
  const warnings = ofRoundedBase(trained, 'On the original weights they give slightly different answers.')
  const holds = `holds the adapters of ${what}, for ${base.name ?? 'the model that the run started from'}.`
  if (gguf !== undefined) {
    const path = await (await ggufWriter()).writeGgufAdapters(folder, adapters, decoder, gguf)
    const command = shellCommand(['llama-cli', '-m', 'BASE.gguf', '--lora', path])
    return {
      lines: [`${path} ${holds} To use them with llama.cpp and that model as BASE.gguf:`, `  ${command}`],
      warnings,
    }
  }
  const others = await writePeft(folder, adapters, decoder, base, speech)
  const lines = [
    `${folder} ${holds} To use them in Python, with that model loaded as base:`,
    '  from peft import PeftModel',
    `  model = PeftModel.from_pretrained(base, ${JSON.stringify(folder)})`,
  ]
  return { lines, warnings: [...others, ...warnings] }
}

const ofRoundedBase = ({ adapter }: DescribedModel, consequence: string): readonly string[] =>
  adapter === undefined || adapter.baseBits === 16
    ? []
    : [`The adapters were trained on a base in ${adapter.baseBits} bits. ${consequence}`]

const PROMPT = 'Once upon a time'
const QUESTION = 'Who flies south?'

const folderUsage = (what: string, folder: string, answers: boolean): readonly string[] => [
  `${folder} holds ${what}. To use it in Python:`,
  '  from transformers import pipeline',
  answers
    ? `  print(pipeline("text-generation", ${JSON.stringify(folder)})([{"role": "user", "content": "${QUESTION}"}])[0]["generated_text"][-1]["content"])`
    : `  print(pipeline("text-generation", ${JSON.stringify(folder)})("${PROMPT}")[0]["generated_text"])`,
  'To train it further:',
  `  ${commandLine(['up', 'peers/trio.yaml', '--from', folder])}`,
]

function ggufUsage(what: string, folder: string, path: string, trained: DescribedModel): readonly string[] {
  const { model, data, tokenizer, template } = trained
  const reach = maxContextOf(decoderOf(model, data.vocabulary))
  // llama.cpp would write on beyond the context, and aborts if a GPT has no more positions.
  const room = (prompt: string): number => reach - plainTokens(tokenizer, prompt).length
  const limit = (prompt: string) => ['-n', String(Math.max(1, room(prompt)))]
  const prompt = room(PROMPT) > 0 ? PROMPT : PROMPT[0]
  const llama =
    template === null
      ? ['llama-completion', '-m', path, '-no-cnv', ...limit(prompt), '-p', prompt]
      : ['llama-cli', '-m', path, ...limit(templateOf(template).ask([{ role: 'user', content: QUESTION }]))]
  return [
    `${path} holds ${what}. To use it with llama.cpp:`,
    `  ${shellCommand(llama)}`,
    'With Ollama:',
    `  ${shellCommand(['ollama', 'create', 'my-model', '-f', join(folder, 'Modelfile')])}`,
    `  ${shellCommand(['ollama', 'run', 'my-model', template === null ? prompt : QUESTION])}`,
  ]
}

/** A command line, quoted for the shell. */
const shellCommand = (words: readonly string[]): string => words.map((word) => quoted(word)).join(' ')

/** The user's own files may have the same names as the exported ones. */
async function checkIsEmpty(folder: string): Promise<void> {
  if ((await namesIn(folder)).length > 0)
    throw new UserError(
      'usage',
      `--out ${folder}: the folder is not empty`,
      'choose a new or empty folder with --out',
    )
}
