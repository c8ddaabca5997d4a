// `skein tokenizer train CORPUS`: trains a tokenizer on a text.

import type { Command } from 'commander'
import { withoutMarks } from '../../data/chat/loss-mask.js'
import { builtinName, openCorpus } from '../../data/corpus/corpus.js'
import { silentListener } from '../../data/corpus/source.js'
import type { CollectedText, Text } from '../../data/corpus/text-builder.js'
import { ofArgument } from '../../data/data-error.js'
import { learnedPieces } from '../../data/tokenizers/tokenize.js'
import { asText, type Tokenizer } from '../../data/tokenizers/tokenizer.js'
import { checkOutputFile, writeOutputFile } from '../../peer/store/output.js'
import { type DataLayout, layoutArguments } from '../../protocol/swarmfile/data-layout.js'
import { clean, count } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { addLayoutOptions, wholeNumber } from '../options/run-options.js'
import { type OnProgress, warningOn, withProgress } from '../output/progress.js'

interface TrainOptions extends DataLayout {
  readonly vocabulary: number
  readonly out: string
}

/** The smallest vocabulary: all bytes, one merged pair, and the separator between documents. */
const LEAST = 258
/** Token ids have to fit 16 bits while pairs are counted. */
const MOST = 2 ** 16

export function addTokenizer(program: Command, { io }: CommandContext): void {
  const tokenizer = program
    .command('tokenizer')
    .summary('trains a tokenizer on a dataset')
    .description('Creates tokenizers for runs. A run uses the one in its key run.data.tokenizer.')
    .addHelpText('after', '\nExample:\n  skein tokenizer train ~/books --vocabulary 8192')
  addLayoutOptions(tokenizer.command('train'))
    .argument(
      '<corpus>',
      'dataset to train on: a file, a folder or a glob pattern, as for `skein up`, or builtin',
    )
    .summary('trains a byte-level BPE tokenizer and writes its tokenizer.json')
    .description(
      "Trains a byte-level BPE tokenizer on a dataset: frequent sequences become single tokens. Hugging Face's libraries can read the file, too.",
    )
    .option(
      '--vocabulary <n>',
      `number of tokens, from ${LEAST} to ${MOST}; example: --vocabulary 8192`,
      wholeNumber(LEAST, MOST),
      4096,
    )
    .option('--out <file>', 'file to write; example: --out stories.json', 'tokenizer.json')
    .addHelpText('after', '\nExample:\n  skein tokenizer train ~/books --vocabulary 8192 --out books.json')
    .action(async (corpus: string, { vocabulary, out, ...layout }: TrainOptions) => {
      await checkOutputFile(out, '--out')
      const { source, ...read } = await withProgress(io, `reading ${corpus}`, (reading) =>
        ofArgument(() =>
          openCorpus(
            { corpus, ...layout, heldOut: 0, isForTokenizer: true },
            { ...silentListener, reading, warn: warningOn(io) },
          ),
        ),
      )
      const trained = await withProgress(io, `training a tokenizer with ${vocabulary} tokens`, (progress) =>
        train(read, vocabulary, progress),
      )
      await writeOutputFile(out, '--out', trained.json())
      const few =
        trained.vocabulary < vocabulary ? ` instead of ${vocabulary}, as no other pair occurs twice` : ''
      const each = `${bytesPerToken(trained, read.text).toFixed(2)} bytes per token on ${clean(source)}`
      io.stdout.write(`${clean(out)}: ${count(trained.vocabulary)} tokens${few}; ${each}\n\n`)
      const given = corpus === builtinName ? [] : ['--corpus', corpus, ...layoutArguments(layout)]
      const next = ['up', 'peers/trio.yaml', ...given, '--set', `run.data.tokenizer=${out}`]
      io.stdout.write(`next: ${commandLine(next)}\n`)
    })
}

async function train(text: CollectedText, vocabulary: number, progress: OnProgress): Promise<Tokenizer> {
  const { trainBpe } = await import('../../data/tokenizers/train.js')
  const { RankedBpe } = await import('../../data/tokenizers/ranked-bpe.js')
  const ranks = await trainBpe(textsOf(text), vocabulary, (tokens) => progress(tokens / vocabulary))
  return new RankedBpe('trained', ranks)
}

function* textsOf({ text, isMarked = false }: CollectedText): Generator<string> {
  for (const { piece } of learnedPieces(text, 0, text.length, isMarked)) yield asText(piece)
}

/** Bytes of text that are enough to estimate the length of tokens. */
const SAMPLED = 2 ** 20

function bytesPerToken(tokenizer: Tokenizer, text: Text): number {
  const sampled = withoutMarks(text.subarray(0, SAMPLED))
  return sampled.length / tokenizer.encode(sampled).length
}
