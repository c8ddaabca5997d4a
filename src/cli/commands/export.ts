// `skein export RUN-FOLDER`: writes a trained model in a format that other programs can load.

import { statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { nameOfFile } from '../../base/node/content-name.js'
import { sha256 } from '../../base/node/sha256.js'
import { sum } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import { hubModel, isHubReference } from '../../data/hub/reference.js'
import { baseModelIn, type Origin } from '../../peer/checkpoints/origin.js'
import { mergedTensors, openStoredModel, type StoredModel } from '../../peer/checkpoints/stored-model.js'
import { type DescribedModel, withModel } from '../../peer/checkpoints/trained-model.js'
import type { TokenConventions } from '../../peer/pretrained/exported-tokens.js'
import type { GgufPrecision } from '../../peer/pretrained/gguf-file.js'
import { multimodalPrefix, writePeft } from '../../peer/pretrained/peft.js'
import { decoderOf, writePretrained } from '../../peer/pretrained/pretrained.js'
import { writeFileAtomically } from '../../peer/store/atomic.js'
import { checkOutput, type Output, visibleNamesIn, writeOutput } from '../../peer/store/output.js'
import { elements } from '../../protocol/vectors/layout.js'
import { architectureOf } from '../../training/model/kinds.js'
import type { CommandContext } from '../context.js'
import { exportTransformers } from '../export-transformers.js'
import { type CheckpointOption, checkpointOption } from '../options/checkpoint-option.js'
import {
  fetchModelArgument,
  loadModelArgument,
  MODEL_ARGUMENT_HELP,
  withModelProgress,
} from '../options/model-argument.js'
import { adapterUsage, folderUsage, ggufUsage, multimodalAdapterUsage } from '../output/export-usage.js'
import { modelCard } from '../output/model-card.js'
import { noteOn, type OnProgress, warningOn, withProgress } from '../output/progress.js'
import { withTrainedTokens } from '../output/trained-tokens.js'

interface ExportOptions extends CheckpointOption {
  readonly out?: string
  readonly gguf?: GgufPrecision
  readonly adapter?: boolean
  readonly base?: boolean
}

const precisions: readonly GgufPrecision[] = ['f16', 'q8_0']

function precisionIn(text: string): GgufPrecision {
  const precision = precisions.find((one) => one === text.toLowerCase())
  if (precision !== undefined) return precision
  throw new InvalidArgumentError(
    `Allowed choices are ${precisions.join(', ')}. For fewer bits, as in Q4_K_M, export with --gguf alone: it prints the commands that quantize the file with llama.cpp.`,
  )
}

export function addExport(program: Command, context: CommandContext): void {
  program
    .command('export')
    .argument('<run-folder>', MODEL_ARGUMENT_HELP)
    .summary('exports a model for transformers, llama.cpp or Ollama')
    .description(
      'Writes the model of a run, with its tokenizer and a model card, as a folder that Hugging Face transformers can load. `skein up FILE --from FOLDER` starts from exactly the same parameters. Adapters are merged into their base, and the result is rounded to 16 bits.',
    )
    .option(
      '--out <dir>',
      'new folder to write to; example: --out stories (default: the folder export in the run folder, or export-adapter or export-base, where it replaces an unchanged earlier export; NAME for hf://OWNER/NAME)',
    )
    .addOption(
      new Option(
        '--gguf [precision]',
        'writes a GGUF file for llama.cpp and Ollama instead, with 16 or 8 bits per value; example: --gguf q8_0',
      )
        .choices(precisions)
        .argParser(precisionIn)
        .preset('f16'),
    )
    .option(
      '--adapter',
      'writes only the adapters of a fine-tune, for PEFT, or with --gguf for llama.cpp; example: --adapter',
    )
    .addOption(
      new Option(
        '--base',
        'writes only the frozen base model of the adapters; example: --base --gguf',
      ).conflicts('adapter'),
    )
    .addOption(checkpointOption())
    .addHelpText('after', '\nExample:\n  skein export runs/trio --out stories')
    .action((place: string, options: ExportOptions) => write(context, place, options))
}

async function write({ io }: CommandContext, place: string, options: ExportOptions): Promise<void> {
  const { out, gguf, checkpoint } = options
  const part = options.adapter ? 'adapter' : options.base ? 'base' : 'whole'
  if (out !== undefined || isHubReference(place)) await checkIsEmpty(out ?? usualFolder(place, part))
  const source = await fetchModelArgument(place, io)
  const isOfTransformers = ({ model }: DescribedModel) => model.kind === 'transformers'
  if (await withModel(source, isOfTransformers, checkpoint)) {
    const whole = await loadModelArgument(source, checkpoint, io)
    const output = await outputTo(out ?? usualFolder(place, part), await contentOf(whole.place))
    const request = { what: `${whole.name} of ${place}`, output, part } as const
    const lines = await exportTransformers(whole, { ...request, isGguf: gguf !== undefined }, io)
    return void io.stdout.write([...lines, ''].join('\n'))
  }
  const open = async (trained: DescribedModel) => ({
    trained,
    stored: await withModelProgress(io, `reading ${place}`, (listener) =>
      openStoredModel(trained.place, listener),
    ),
  })
  const { trained, stored } = await withModel(source, open, checkpoint, noteOn(io))
  const folder = out ?? usualFolder(place, part)
  const origin = trained.origin
    ? await withTrainedTokens(trained.origin, place, trained.name)
    : { base: await baseModelIn(stored.baseFolder ?? source) }
  const { tokenizer, template, name } = trained
  const speech = {
    tokenizer,
    template,
    learnedAnswers: origin.data && origin.data.learned !== undefined,
    chats: part === 'base' ? undefined : origin.data?.chats,
    sampling: origin.base?.sampling,
  }
  const what = `${name} of ${place}`
  if (part !== 'whole' && stored.adapters === undefined)
    throw new UserError(
      'usage',
      `--${part}: ${what} has no adapters, as all of its weights were trained`,
      `leave out --${part}`,
    )
  const parameters = architectureOf(trained.model, trained.data).layout.size
  const library = gguf !== undefined ? 'gguf' : part === 'adapter' ? 'peft' : 'transformers'
  const card =
    part === 'base'
      ? modelCard({ name, parameters, losses: { own: null, first: null } }, { base: origin.base }, library)
      : modelCard({ ...trained, parameters }, origin, library)
  const job = { place, trained, origin, speech, folder, gguf, what, title: titleOf(place, part) }
  // All versions of a run have the same base.
  const version = (part === 'base' && stored.frozen?.content) || (await contentOf(trained.place))
  const { lines, warnings } = await writeOutput(await outputTo(folder, version), async (draft) => {
    await writeFileAtomically(join(draft, 'README.md'), [new TextEncoder().encode(card)])
    return withProgress(io, `writing ${folder}`, (progress) =>
      writers[part]({ ...job, draft, stored: { ...stored, tensors: counted(stored.tensors, progress) } }),
    )
  })
  warnings.forEach(warningOn(io))
  io.stdout.write([...lines, ''].join('\n'))
}

/** @throws UserError if the folder has files of the user that may belong to another version */
async function outputTo(folder: string, version: string): Promise<Output> {
  const output = { folder, name: 'export', option: '--out', version }
  await checkOutput(output)
  return output
}

/** A hash of a checkpoint, or of the files in a model's folder. Exports inside that folder do not count. */
async function contentOf(place: string): Promise<string> {
  if (!statSync(place).isDirectory()) return nameOfFile(place)
  const paths = (await visibleNamesIn(place)).sort().map((name) => join(place, name))
  const files = paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
  return sha256(Buffer.from((await Promise.all(files.map(nameOfFile))).join()))
}

/** Reports the share of all values that has been read. */
function counted(tensors: StoredModel['tensors'], progress: OnProgress): StoredModel['tensors'] {
  const total = sum(tensors.map(({ shape }) => elements(shape)))
  let done = 0
  return tensors.map(({ name, shape, read }) => ({
    name,
    shape,
    read: (begin, end) => {
      done += end - begin
      progress(done / total)
      return read(begin, end)
    },
  }))
}

type Part = 'whole' | 'adapter' | 'base'

function usualFolder(place: string, part: Part): string {
  // Downloaded models live in a cache, so the export must go elsewhere.
  if (isHubReference(place)) return `${basename(hubModel(place).name)}${part === 'base' ? '-base' : ''}`
  return join(
    statSync(place).isDirectory() ? place : dirname(place),
    part === 'whole' ? 'export' : `export-${part}`,
  )
}

/** The name of the run's folder, in the characters that Ollama allows. */
function titleOf(place: string, part: Part): string {
  const folder = isHubReference(place)
    ? hubModel(place).name
    : statSync(place).isDirectory()
      ? resolve(place)
      : dirname(resolve(place)).replace(/[\\/]checkpoints$/, '')
  const words = basename(folder)
    .normalize('NFKD')
    .replace(/\p{M}/gu, '')
    .toLowerCase()
    .match(/\w[\w.]*/g) ?? ['model']
  return words.join('-').slice(0, 60) + (part === 'base' ? '-base' : '')
}

interface Job {
  /** As the user typed it. */
  readonly place: string
  readonly trained: DescribedModel
  readonly stored: StoredModel
  readonly origin: Origin
  readonly speech: TokenConventions
  readonly folder: string
  /** Where the files are written, before they move to the folder. */
  readonly draft: string
  readonly gguf: GgufPrecision | undefined
  /** The model's name in messages. */
  readonly what: string
  /** Its name in other programs. */
  readonly title: string
}

/** How to use what was written, and what will work differently there. */
interface Written {
  readonly lines: readonly string[]
  readonly warnings: readonly string[]
}

/** Loaded on demand, so that --help does not wait for it. */
const ggufWriter = () => import('../../peer/pretrained/gguf.js')

const writers: Readonly<Record<Part, (job: Job) => Promise<Written>>> = {
  whole: (job) =>
    writeModel(
      job,
      mergedTensors(job.stored),
      'They are merged into those quantized weights, so this model answers as it did in the run, but is less precise than the original, and loses more if it is quantized again.',
    ),
  base: (job) =>
    writeModel(
      { ...job, what: `the base of ${job.place}` },
      job.stored.tensors,
      'These are those quantized weights, which are less precise than the original.',
    ),
  adapter: writeAdapters,
}

/** @param ifRounded what it means for these tensors if the base has fewer than 16 bits */
async function writeModel(
  { trained, stored, origin, speech, folder, draft, gguf, what, title }: Job,
  tensors: StoredModel['tensors'],
  ifRounded: string,
): Promise<Written> {
  const content = { ...stored, tensors }
  const rounded = ofRoundedBase(trained, ifRounded)
  if (gguf === undefined) {
    // A base has at most 16 bits. Merged weights avoid bfloat16, which would round away much of what adapters add.
    const warnings = await writePretrained(draft, content, speech, stored.adapters === undefined ? 32 : 16)
    return { lines: folderUsage(what, folder, trained, origin), warnings: [...warnings, ...rounded] }
  }
  const written = await (await ggufWriter()).writeGgufModel(draft, content, speech, gguf, title)
  return {
    lines: ggufUsage(what, title, folder, written, trained),
    warnings: [...written.warnings, ...rounded],
  }
}

async function writeAdapters(job: Job): Promise<Written> {
  const { place, trained, stored, origin, speech, folder, draft, gguf, what } = job
  const { adapters, frozen, model, vocabulary } = stored
  const decoder = decoderOf(model, vocabulary)
  const own = origin.base?.isIndirect ? {} : (origin.base ?? {})
  const base = frozen?.from === undefined ? own : hubModel(frozen.from)
  const rounded = ofRoundedBase(trained, 'On the original weights they give slightly different answers.')
  const about = { what, place, baseName: base.name, trained }
  const baseFolder = usualFolder(place, 'base')
  if (gguf === undefined) {
    const warnings = await writePeft(draft, adapters!, decoder, base, speech)
    return {
      lines: multimodalPrefix(decoder)
        ? multimodalAdapterUsage(about, folder)
        : adapterUsage(about, folder, baseFolder),
      warnings: [...warnings, ...rounded],
    }
  }
  const { writeGgufAdapters, ggufName } = await ggufWriter()
  const path = join(folder, basename(await writeGgufAdapters(draft, adapters!, decoder, gguf)))
  return { lines: adapterUsage(about, path, join(baseFolder, ggufName(gguf)), gguf), warnings: rounded }
}

const ofRoundedBase = ({ adapter }: DescribedModel, consequence: string): readonly string[] =>
  adapter === undefined || adapter.baseBits === 16
    ? []
    : [`The adapters were trained on a base model quantized to ${adapter.baseBits} bits. ${consequence}`]

/** Refuses a folder that is not empty, because the export could overwrite the user's files. */
async function checkIsEmpty(folder: string): Promise<void> {
  if ((await visibleNamesIn(folder)).length > 0)
    throw new UserError(
      'usage',
      `--out ${folder}: the folder is not empty`,
      'choose a new or empty folder with --out',
    )
}
