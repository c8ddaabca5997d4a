// The table of features and their conflicts. Checks, notices, the planner, storms and the manual are all made from it.
import type { RunConfig } from './run-schema.js'

export interface Feature<Id extends string> {
  /** Rows without a name are minor settings, which are listed only for their conflicts. */
  readonly name?: string
  /** What to call a minor setting that has no key. */
  readonly label?: string
  /** The key of `run` that turns it on. Features of a single peer, and those that are always on, have none. */
  readonly key?: string
  /** The values of `key` that turn it on; by default all but 0 and false. */
  readonly when?: readonly unknown[] | ((value: unknown, run: Partial<RunConfig>) => boolean)
  /** Whether a run expects it although `key` is not set. A conflict then turns it off instead of refusing the run. */
  readonly isImplied?: (run: RunConfig) => boolean
  /** How to do without it, if removing `key` is not the way. */
  readonly remedy?: string
  /** Each of these gives the reason. */
  readonly needs?: Partial<Record<Id, string>>
  readonly refuses?: Partial<Record<Id, string>>
  readonly disables?: Partial<Record<Id, string>>
  /** Says what is left of the other feature. */
  readonly reduces?: Partial<Record<Id, string>>
  /** Like `reduces`, for pairs of the default runs, which get no notice. */
  readonly affects?: Partial<Record<Id, string>>
}

const table = <Id extends string>(rows: Record<Id, Feature<NoInfer<Id>>>) => rows
const unless = (usual: unknown) => (value: unknown) => value !== usual
const each = <Id extends string>(ids: readonly Id[], reason: string) =>
  Object.fromEntries(ids.map((id) => [id, reason])) as Record<Id, string>

const tunesAdapters = ({ recipe, adapter }: RunConfig) => recipe !== undefined && adapter !== undefined
const untimed = each(
  ['split', 'overlap', 'sharedSteps'],
  'rounds then end after a number of steps, not at a common time',
)
const unknownLayers = each(['adapters', 'muon'], 'skein knows the layers only of a gpt or llama')
const partialStart = each(['downlink', 'compensation'], "rounds do not start from the run's newest model")
const feedback = 'a worker needs its whole residual to continue from its own parameters'
const tabs = 'a browser cannot run PyTorch'
const plainAverage = 'models trained without a leader are merged by a plain average'
const onlyReported = 'a faulty worker is only reported, and only if it opposes the others early in the run'
const otherLimit = 'replace it with another limit, as in --set run.stop=null --set run.stop.minutes=60'

export const features = table({
  recipe: { name: 'the recipe', key: 'recipe', when: ['auto'] },
  private: {
    name: 'private data',
    key: 'data.at',
    when: ['home'],
    remedy: 'leave out --private (run.data.at)',
    needs: { recipe: 'only the recipe adapts to datasets that are unknown at the start' },
    refuses: {
      ...each(['split', 'overlap'], untimed.split),
      ...each(['validator', 'judgedMerge', 'autoMerge'], 'no site can validate for the others'),
      classifier: 'sites can only train language models',
      gradient: 'the data of a single batch can be recovered from its gradient',
      ahead: "rounds would be assigned before a site's share is known",
      fragments: 'fragments need every worker in every round, but sites may skip rounds',
      dataLimit: 'it would cut every dataset to the same size',
      tabs: 'each site trains on its own dataset, and a tab has none',
    },
    disables: { probes: 'a site with different data cannot be told from a faulty one' },
    reduces: { apart: plainAverage },
  },
  loop: {
    name: 'your own loop',
    key: 'model.kind',
    when: ['loop'],
    refuses: {
      ...each(['adapters', 'warmStart'], 'your program loads its own model, and may use PEFT itself'),
      ...each(['gradient', 'muon', 'pull', 'sharedSteps'], 'your program has its own optimizer'),
      ...each(['apart', 'validator'], 'skein has no data to evaluate your model on'),
      ...each(['tokens', 'epochs'], 'skein can count only the steps of your program (run.stop.steps)'),
      private: 'your program never sends its data anyway',
      corpus: 'your program reads its own data',
      tabs,
    },
    disables: {
      ...each(['split', 'overlap'], 'your program forms its own batches, and overlaps transfers itself'),
      best: "your program validates its own parameters, not the run's versions",
      probes: 'a program that reads different data cannot be told from a faulty one',
    },
  },
  transformers: {
    name: 'a transformers model',
    key: 'model.kind',
    when: ['transformers'],
    refuses: {
      ...each(
        ['split', 'overlap', 'replay', 'muon', 'baseBits'],
        "only skein's own architectures support it",
      ),
      tabs,
    },
  },
  adapters: { name: 'adapters', key: 'adapter' },
  tabs: {
    name: 'browser tabs',
    reduces: {
      apart: 'a tab waits for a leader, as it has no disk for progress made without one',
      best: 'a tab offers the newest version of the model, not the best',
    },
  },
  holders: {
    name: 'holders',
    reduces: { probes: `a holder that leads has no engine, so ${onlyReported}` },
  },
  apart: {
    name: 'training without a leader',
    key: 'apart',
    when: ['train'],
    // A command after `--` removes the key from the swarm file.
    isImplied: ({ model }) => model.kind === 'loop',
    refuses: { feedback, compensation: 'a merge is not a round that started from an old version' },
    affects: {
      recipe: 'rounds without a leader take run.localSteps steps, as only a leader tunes them',
      probes: 'a merge is judged by its validation loss instead of a probe',
    },
  },
  fragments: {
    name: 'fragments',
    key: 'fragments',
    refuses: {
      ...partialStart,
      ...each(
        ['apart', 'split', 'overlap', 'aggregate', 'sharedSteps'],
        'a contribution covers only part of the parameters',
      ),
      feedback,
    },
    disables: { probes: 'contributions to different fragments cannot be compared' },
    reduces: { recipe: 'the recipe leaves run.outer as it is, as each fragment has its own outer cycle' },
  },
  ahead: {
    name: 'rounds ahead',
    key: 'roundsAhead',
    refuses: {
      ...partialStart,
      ...untimed,
      feedback,
      aggregate: 'the machines of a cluster have to start from the same model',
    },
    reduces: { recipe: "the recipe's rounds end after a number of steps, not at a common time" },
  },
  probes: { name: 'probing for faulty workers', isImplied: () => true },
  best: { name: 'keeping the best version', isImplied: () => true },
  split: {
    name: 'batch splitting',
    key: 'inner.split',
    isImplied: tunesAdapters,
    needs: { recipe: 'the recipe chooses the shares', adapters: 'only their batches can vary in size' },
  },
  overlap: {
    name: 'overlap',
    key: 'inner.overlap',
    isImplied: tunesAdapters,
    needs: { recipe: "only the recipe's rounds end at a common time" },
  },
  sharedSteps: {
    name: 'shared steps',
    key: 'inner.shareSteps',
    needs: { recipe: "only the recipe's leader divides a batch by speed" },
    affects: { tabs: 'a tab takes its own steps, as it belongs to no cluster' },
  },
  // A fine-tune without replay gives the reason in a record of its own.
  replay: { name: 'replay', key: 'inner.replay', needs: { adapters: 'it compares with their frozen base' } },
  downlink: {
    name: 'downlink compression',
    key: 'compression.downlink',
    when: unless('fp32'),
    isImplied: ({ recipe }) => recipe !== undefined,
  },
  gradient: {
    name: 'single gradients',
    key: 'inner.method',
    when: ['gradient'],
    refuses: each(
      ['apart', 'fragments', 'ahead', 'split', 'overlap', 'pull', 'aggregate', 'sharedSteps'],
      'workers take no local steps',
    ),
    disables: { probes: 'a gradient is not an update that a probe could try' },
    reduces: { recipe: 'the recipe leaves run.outer as it is, and every round is one step' },
  },
  aggregate: {
    name: 'cluster aggregation',
    key: 'outer.aggregate',
    isImplied: ({ recipe }) => recipe !== undefined,
    affects: {
      private: 'only the machines of one site average their updates, whatever their cluster',
      tabs: 'a tab cannot tell which network it is on, so it stays ungrouped and sends its own updates',
      downlink: 'a cluster whose head is a replica gets the exact model from it',
    },
  },

  topk: {
    key: 'compression.codec',
    when: ['topk'],
    refuses: each(
      ['aggregate', 'sharedSteps'],
      "most of a cluster's update would wait in a residual that is lost with its head",
    ),
  },
  noAggregation: {
    key: 'outer.aggregate',
    when: [false],
    refuses: { sharedSteps: 'machines that share their steps send one update together' },
  },
  noValidation: {
    key: 'data.heldOut',
    when: [0],
    refuses: each(['targetLoss', 'validator', 'judgedMerge'], 'there is no validation loss'),
    disables: { best: 'there is no validation loss, so there is no early stopping either' },
    reduces: { probes: onlyReported, apart: plainAverage },
  },
  classifier: {
    key: 'model.kind',
    when: ['resnet', 'mlp'],
    refuses: unknownLayers,
    disables: { best: "a classifier's accuracy often improves while its loss rises" },
  },
  quadratic: {
    key: 'model.kind',
    when: ['quadratic'],
    refuses: unknownLayers,
    disables: { best: 'it cannot overfit' },
  },
  workerTicket: { label: 'a ticket for workers', disables: { apart: 'the run would not merge its result' } },
  customModel: {
    key: 'model.kind',
    when: ['own'],
    refuses: { ...unknownLayers, tabs: 'its model is a program' },
  },
  synchronous: {
    key: 'grace',
    when: ['all'],
    refuses: { ...untimed, ahead: 'every worker waits for the others' },
  },
  fixedGrace: { key: 'grace', when: (grace) => typeof grace === 'number', refuses: untimed },
  sharesBySpeed: {
    key: 'data.shares',
    when: ['speed'],
    refuses: { sharedSteps: 'each machine then has its own number of steps' },
  },
  noDylu: { key: 'dylu', when: [false], refuses: untimed },
  unaligned: {
    key: 'align',
    when: (on, { given }) => !on && [given].flat().includes('align'),
    refuses: untimed,
  },
  pull: {
    key: 'inner.pull',
    refuses: each(['split', 'overlap', 'sharedSteps'], 'pulls need a fixed start and skip batches'),
  },
  muon: { key: 'inner.method', when: ['muon'] },
  compensation: { key: 'outer.compensation' },
  feedback: { key: 'compression.feedback', when: unless(1) },
  baseBits: { key: 'adapter.baseBits', when: [8, 4] },
  validator: { key: 'validation.by' },
  judgedMerge: { key: 'merge', when: ['better', 'sum'] },
  autoMerge: { key: 'merge', when: ['auto'] },
  warmStart: { key: 'warmStart', remedy: 'leave out --from (run.warmStart)' },
  corpus: { key: 'data.corpus', when: unless('builtin') },
  dataLimit: { key: 'data.tokens' },
  steps: { key: 'stop.steps', remedy: otherLimit },
  tokens: { key: 'stop.tokens', remedy: otherLimit },
  epochs: { key: 'stop.epochs', remedy: otherLimit },
  targetLoss: { key: 'stop.loss', remedy: otherLimit },
})

export type FeatureId = keyof typeof features
