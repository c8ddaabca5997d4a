// The README.md of an export, in the form of Hugging Face's model cards. It has figures, but no text or path.

import { stringify } from 'yaml'
import { type Origin, SKEIN_TAG } from '../../peer/checkpoints/origin.js'
import type { DescribedModel } from '../../peer/checkpoints/trained-model.js'
import type { TrainingFacts } from '../../peer/checkpoints/training-facts.js'
import type { BaseModel } from '../../protocol/swarmfile/base-model.js'
import { mixtureText } from '../../protocol/swarmfile/mixture.js'
import { clean, loss, several } from '../../views/format/format.js'

const whole = (amount: number): string => amount.toLocaleString('en-US')
const isOnHub = (name: string | undefined): name is string => name?.includes('/') === true

export function modelCard(
  {
    name,
    parameters,
    adapter,
    losses,
  }: Pick<DescribedModel, 'name' | 'adapter' | 'losses'> & { readonly parameters: number },
  origin: Origin,
  library: 'gguf' | 'transformers' | 'peft',
): string {
  const { base, data, training } = origin
  const frontMatter = stringify({
    library_name: library,
    pipeline_tag: 'text-generation',
    base_model: isOnHub(base?.name) ? base.name : undefined,
    license: base?.license,
    license_name: base?.licenseName,
    license_link: base?.licenseLink,
    tags: [SKEIN_TAG],
  })
  const unit = `nats per token${data?.learned === undefined ? '' : ' of the answers'}`
  const measured = (nats: number | null) => nats !== null && `${loss(nats)} ${unit}`
  const sized = (tokens: number, conversations?: number) =>
    `${conversations === undefined ? '' : `${whole(conversations)} conversations, `}${whole(tokens)} tokens`
  const rows = Object.entries({
    'base model': base?.name !== undefined && linked(base),
    'its licence': base?.name !== undefined && licenceOf(base),
    parameters: whole(parameters),
    method: adapter !== undefined && `LoRA of rank ${adapter.rank}, on a base in ${adapter.baseBits} bits`,
    checkpoint: data !== undefined && name,
    'trained on':
      data !== undefined &&
      (data.stream === undefined
        ? sized(data.trainTokens, data.packing?.conversations)
        : 'a sample of a streamed dataset'),
    'held out':
      data !== undefined &&
      (data.heldOutTokens === 0 ? 'nothing' : sized(data.heldOutTokens, data.packing?.heldOut)),
    'validation loss before': measured(losses.first),
    'validation loss after': measured(losses.own),
    ...(losses.own === null &&
      training?.validated && {
        [`validation loss at version ${training.validated.version}`]: measured(training.validated.loss),
      }),
    ...(training && trainingRows(training)),
  }).flatMap(([fact, value]) => (value === false ? [] : [`| ${fact} | ${value} |`]))
  return [`---\n${frontMatter}---`, '', ...introduction(origin), '', '| | |', '|---|---|', ...rows, ''].join(
    '\n',
  )
}

/** Names of sources are the user's text, which must not become markup. */
const plain = (text: string): string => clean(text).replace(/[\\`*_[\]<|]/g, '\\$&')

function trainingRows(training: TrainingFacts): Record<string, string | false> {
  const { tokens, sources, inner, outer, learningRate, seed, changes = [], machines, clusters = 1 } = training
  const rate = learningRate === undefined ? '' : ` at a peak learning rate of ${learningRate}`
  return {
    'tokens in training': Boolean(tokens) && whole(tokens!),
    sources: sources !== undefined && plain(mixtureText(sources)),
    optimizer: `${inner}${rate}, and ${outer} between rounds`,
    seed: `${seed}`,
    ...Object.fromEntries(
      changes.map(({ stage, version, what }) => [
        `stage ${stage}, after version ${version}`,
        plain(what.join('; ')),
      ]),
    ),
    'trained by': Boolean(machines) && `${several(machines!, 'machine')} in ${several(clusters, 'cluster')}`,
    'version of skein': training.program,
  }
}

function introduction({ base, data }: Origin): readonly string[] {
  const named = base?.name === undefined ? null : `\`${base.name}\``
  if (data === undefined)
    return [
      `# ${named === null ? 'A language model' : `${base?.isIndirect ? 'A model based on ' : ''}${named}`}`,
      '',
      'Exported by skein.',
    ]
  const title = named === null ? '# A language model' : `# A fine-tune of ${named}`
  const what = data.learned === undefined ? 'plain text' : 'the answers in conversations'
  const earlier = base?.isIndirect
    ? ' It continues an earlier run; the figures are those of the last one.'
    : ''
  return [
    title,
    '',
    `skein trained ${base === undefined ? 'it from scratch' : 'it further'} on ${what}.${earlier}`,
  ]
}

const linked = ({ name, revision }: BaseModel): string =>
  isOnHub(name)
    ? `[${name}](https://huggingface.co/${name}${revision === undefined ? '' : `/tree/${revision}`})`
    : `\`${name}\``

function licenceOf({ license, licenseName = license, licenseLink }: BaseModel): string {
  if (licenseName === undefined) return 'unknown: look it up before you share this model'
  return licenseLink === undefined ? licenseName : `[${licenseName}](${licenseLink})`
}
