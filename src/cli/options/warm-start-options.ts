// `--from`: starts a run from a trained model, with its sizes and its tokenizer.

import { UserError } from '../../base/user-error.js'
import { openTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import { sameTokens } from '../../data/tokenizers/same-tokens.js'
import {
  type DescribedModel,
  describeModel,
  ofTransformers,
  tokenizerSetting,
} from '../../peer/checkpoints/trained-model.js'
import { modelDifference } from '../../peer/checkpoints/warm-start-checks.js'
import { canGrow } from '../../peer/dataset/packed-text.js'
import { checkCanFit } from '../../peer/preflight/least-memory.js'
import { decoderOf, isPretrained, sizesIn, whyTransformersIn } from '../../peer/pretrained/pretrained.js'
import { adapterSchema } from '../../protocol/swarmfile/adapter-schema.js'
import { assignment } from '../../protocol/swarmfile/assignments.js'
import type { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { modelSchema } from '../../protocol/swarmfile/model-schema.js'
import { requireTransformers } from '../../training/external/launches.js'
import { predictionsOf } from '../../training/model/config.js'
import { commandLine } from '../command-line.js'
import { runOf } from '../source-run.js'
import { unsetDefaultModelKeys } from './usual-model.js'

/** What the user asked for: a swarm file and the values of `--set`. */
interface SwarmArguments {
  readonly document: SwarmDocument
  readonly set: readonly string[]
}

/**
 * The assignments that `--from` is short for, in the format of `--set`.
 *
 * @throws UserError if there is no model, or if the file or `--set` ask for a different one
 */
export async function warmStartAssignments(
  from: string,
  asked: SwarmArguments,
  say?: (note: string) => void,
): Promise<readonly string[]> {
  const trained = await (wantsTransformers(asked) && isPretrained(from)
    ? ofTransformers(from)
    : describeModel(from, say))
  if (trained.model.kind === 'transformers' && !isPretrained(from))
    throw new UserError(
      'usage',
      `--from ${from}: a run of transformers continues only from a whole model`,
      `write it with ${commandLine(['export', from])}, and give that folder`,
    )
  const { model, tokenizer, template } = trained
  const { model: choice, data, adapter } = await checkAsked(trained, from, asked)
  const context = modelSchema.safeParse(choice ?? {}).data?.context
  const classes = data?.classes == null ? await classesOf(trained, say) : undefined
  return [
    assignment('run.warmStart', from),
    assignment('run.model', { ...model, context: context ?? inheritedContext(trained) }),
    assignment('run.data.tokenizer', tokenizerSetting(trained)),
    ...(template === null || typeof data?.template === 'string'
      ? []
      : [assignment('run.data.template', template)]),
    ...(tokenizer.special === undefined || data?.specialTokens != null
      ? []
      : [assignment('run.data.specialTokens', tokenizer.special)]),
    ...(classes === undefined ? [] : [assignment('run.data.classes', classes)]),
    // Adapters are trained further as they are.
    ...(adapter && trained.adapter ? [assignment('run.adapter', { ...trained.adapter, ...adapter })] : []),
  ]
}

/** The form in which a model has learned classes, if its run says so. */
export async function classesOf({ path }: DescribedModel, say: (note: string) => void = () => {}) {
  const classes = (await runOf(path, say))?.genesis.run.data.classes
  if (classes === 'numbers')
    say(
      'Classes are read as numbers, as in the run of this model. For their names, add --set run.data.classes=names.',
    )
  return classes
}

/** @param config the text of the model's config.json @throws UserError if skein cannot train it here as asked */
export function checkBeforeDownload(
  from: string,
  config: string,
  { document, set }: SwarmArguments,
  maxMemory: number | null,
): void {
  const why = whyTransformersIn(config, from)
  if (why !== null || wantsTransformers({ document, set }))
    return requireTransformers(`${from} is to be trained by transformers${why === null ? '' : `, as ${why}`}`)
  const { choice, vocabulary } = sizesIn(config, from)
  const { run } = document.with(set).value as Written
  const adapter = adapterSchema.optional().safeParse(run?.adapter ?? undefined)
  // Invalid values are reported later, when the whole file is checked.
  if (adapter.success) checkCanFit(decoderOf(choice, vocabulary), adapter.data, maxMemory)
}

const wantsTransformers = ({ document, set }: SwarmArguments): boolean =>
  (document.with(set).value as Written).run?.model?.kind === 'transformers'

/**
 * The context length that the new run keeps; undefined if it follows the new dataset. It does so if the model has its
 * preset's length, or a longer one that was needed for the conversations of an earlier run.
 */
function inheritedContext({ model: { context, ...model }, origin }: DescribedModel): number | undefined {
  if (context === undefined || !canGrow(model)) return context
  const usual = predictionsOf(model)
  return context === usual || (context > usual && origin?.data?.packing !== undefined) ? undefined : context
}

/** Checks that the request matches the model. @returns the user's own settings */
async function checkAsked(trained: DescribedModel, from: string, { document, set }: SwarmArguments) {
  const { run } = document.with([...unsetDefaultModelKeys(document.written), ...set]).value as Written
  const difference = sizesDifference(trained, run?.model ?? {})
  if (difference !== '')
    throw otherThanAsked(from, document.source, `the models differ: ${difference}`, 'run.model')
  const tokenizer = run?.data?.tokenizer
  if (typeof tokenizer === 'string' && !sameTokens(await openTokenizer(tokenizer), trained.tokenizer))
    throw otherThanAsked(from, document.source, `its tokenizer is not ${tokenizer}`, 'run.data.tokenizer')
  return run ?? {}
}

/** The relevant keys of a swarm file, not validated. */
interface Written {
  readonly run?: {
    readonly model?: { readonly kind?: unknown; readonly preset?: unknown } | null
    readonly adapter?: object | null
    readonly data?: Partial<Record<'tokenizer' | 'template' | 'specialTokens' | 'classes', unknown>> | null
  } | null
}

const otherThanAsked = (from: string, file: string, what: string, key: string): UserError =>
  new UserError(
    'config',
    `--from ${from} does not match ${file} and --set: ${what}`,
    `use the settings of that model with --set ${key}=null, or start a new model without --from`,
  )

/** Describes the difference; '' if everything requested matches the model. A preset requests all of its sizes. */
function sizesDifference(trained: DescribedModel, written: object): string {
  const { data: choice } = modelSchema.safeParse(written)
  // Invalid values are reported later, when the whole file is checked.
  if (choice === undefined) return ''
  const { model, data } = trained
  if ('kind' in written && choice.kind !== model.kind)
    return `kind is ${choice.kind} here and ${model.kind} there`
  if (model.kind === 'transformers') return ''
  const asked = 'preset' in written ? { ...choice, kind: model.kind } : { ...model, ...written }
  return modelDifference({ model: { ...asked, module: asked.module ?? model.module }, data }, trained)
}
