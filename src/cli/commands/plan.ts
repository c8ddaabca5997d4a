// `skein plan FILE`: predicts what a run needs on the devices and links in its file, and suggests better settings.

import type { Command } from 'commander'
import { quoted } from '../../base/node/shell.js'
import type { Forecast } from '../../lab/experiments/forecast.js'
import { layoutIn, layoutsOf } from '../../lab/experiments/layouts.js'
import type { Choice, Requirements, RunPlan } from '../../lab/experiments/planner.js'
import { openSwarmFile, swarmIn } from '../../peer/options/swarm-source.js'
import { maxMembers } from '../../protocol/core/ledger/crowd.js'
import { recipeChooses } from '../../protocol/recipe/choices.js'
import { virtualChecks } from '../../protocol/swarmfile/checks/virtual-checks.js'
import { notices } from '../../protocol/swarmfile/combinations.js'
import { type DataLayout, layoutAssignments } from '../../protocol/swarmfile/data-layout.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { bytes, count, duration, percent, several } from '../../views/format/format.js'
import { sharingTexts } from '../../views/format/recipe-text.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import type { CommandContext } from '../context.js'
import { assignmentsFrom, type FromOption, fromOption, warmStartIn } from '../options/from-option.js'
import { addRowOption } from '../options/row-option.js'
import { addLayoutOptions, collect } from '../options/run-options.js'
import { left, right } from '../output/columns.js'
import { withProgress } from '../output/progress.js'
import { recipeLines } from '../output/recipe-plan.js'

interface PlanOptions extends FromOption, DataLayout {
  readonly corpus?: string
  readonly set: readonly string[]
  readonly onPaper: boolean
  readonly json: boolean
}

export function addPlan(program: Command, { io }: CommandContext): void {
  addLayoutOptions(addRowOption(program.command('plan')))
    .argument('<file>', 'swarm file that describes `devices` and `links`')
    .summary('predicts how long a run would take on given devices and links')
    .description(
      'Predicts the time, utilisation, staleness and traffic of a run from the devices and links in its swarm file, without training. Also suggests the round length, codec and layout that keep those devices busy. If the run counts epochs, it also predicts the speedup with 2, 4 and 8 machines.',
    )
    .addOption(fromOption())
    .option(
      '--corpus <path>',
      'dataset instead of the one in the file, read if the run counts epochs or has adapters; example: --corpus chats.jsonl',
    )
    .option(
      '--set <key=value>',
      "sets any key of the swarm file; may be repeated; example: --set 'devices.secondsPerStep=[0.4, 1.1]'",
      collect,
      [],
    )
    .option(
      '--on-paper',
      `calculates the load on leaders instead of simulating the run, which takes minutes for 100 peers or more; always on above ${maxMembers} peers; example: --on-paper --set devices.count=500`,
      false,
    )
    .option('--json', 'prints one JSON document and nothing else; example: --json > plan.json', false)
    .addHelpText('after', '\nExample:\n  skein plan peers/two-clusters.yaml --set links.0.bytesPerSecond=1e6')
    .action(async (path: string, options: PlanOptions) => {
      const document = openSwarmFile(path)
      const { onPaper, json, corpus, from = warmStartIn(document, options.set).from } = options
      const set = [
        ...layoutAssignments(options),
        ...options.set,
        ...(await assignmentsFrom({ ...options, from }, document, io)),
      ]
      const { plannedRun } = await import('../../lab/experiments/texts.js')
      const { file, data, recipe } = await plannedRun(swarmIn(document, set, virtualChecks), corpus)
      const columns = io.stdout.columns ?? 100
      const print = (plan: object, lines: readonly string[], assumptions: readonly string[]) => {
        const text = [
          ...lines,
          ...recipeLines(recipe, file.run),
          '',
          'assumed:',
          ...assumptions.map((one) => `- ${one}`),
        ]
        io.stdout.write(
          `${json ? JSON.stringify({ ...plan, recipe, assumptions }, null, 2) : text.join('\n')}\n`,
        )
      }
      if (onPaper || file.peers.length > maxMembers) {
        const { planCrowd } = await import('../../lab/experiments/crowd-plan.js')
        const { crowdAssumptions, crowdPlanLines } = await import('../output/crowd-plan.js')
        const plan = planCrowd(file, data)
        print(plan, crowdPlanLines(file.name, plan, columns), crowdAssumptions)
      } else {
        const { planRun } = await import('../../lab/experiments/planner.js')
        const plan = await withProgress(io, 'comparing rounds, codecs and layouts', (progress) =>
          planRun(file, data, progress),
        )
        print(plan, planLines(file, plan, columns), assumptions)
      }
    })
}

const assumptions = [
  'devices are as fast as the file says, and slow down or fail only as described there',
  'the bandwidth of a link is shared by everyone who uses it; without a link in the file, transfers take no time',
  'peers join in the order of the file; the first ones hold the outer state (run.replicas), most of them near the founder unless clusters aggregate',
  'later rounds take as long as the first ones; above 32 peers, each takes its own steps',
  "devices train together if none waits longer for the others' updates than it trains in between",
  'shorter rounds learn more from each token, and codecs cost little loss; see the experiments for figures',
] as const

function planLines(
  file: SwarmFile,
  { own, needs, choices, best, speedups }: RunPlan,
  columns: number,
): string[] {
  const { compression } = file.run
  const isOfRecipe = recipeChooses(file.run, 'localSteps')
  const rounds = `H = ${own.localSteps}${isOfRecipe ? ' (chosen by its recipe)' : ''}`
  return [
    `${file.name}: ${several(file.peers.length, 'peer')}, ${count(own.tokens)} tokens`,
    ...[...factsOf(own), ...needsFacts(needs, own), ...speedupFacts(speedups)].map(
      ([label, value]) => `  ${label.padEnd(18)}${value}`,
    ),
    '',
    `shortest rounds (H local steps) that keep the devices busy; the file has ${rounds}, ${compression.codec}, ${layoutIn(file)}:`,
    ...tableLines(choices, columnsOf, columns),
    ...(layoutsOf(file).includes('aggregated')
      ? ['aggregated: each cluster sends one average of its machines (run.outer.aggregate)']
      : []),
    '',
    ...(best === null ? tooSlowLines(needs, own) : bestLines(best, file, isOfRecipe)),
    ...notices(file.run),
  ]
}

const bestLines = (best: Choice, file: SwarmFile, isOfRecipe: boolean): readonly string[] => [
  ...(best.isOwn
    ? [
        `best: the file's own settings, ${best.isBusy ? 'which keep the devices busy' : 'as no other codec or layout is faster'}`,
      ]
    : [
        `best: ${settingsOf(best, file, isOfRecipe).join(' ')}`,
        ...(best.isBusy
          ? [
              "it has the shortest rounds that keep the devices busy, and is no slower than the file's own settings",
            ]
          : []),
        ...(isOfRecipe ? ['leave H to the recipe, which also weighs what longer rounds cost in loss'] : []),
      ]),
  ...(best.isBusy || best.isOwn ? [] : [idleNote(best)]),
]

function tooSlowLines({ lines }: Requirements, { localSteps }: Forecast): readonly string[] {
  const remedy =
    lines.leader === null
      ? `the latency alone is too high for rounds of ${localSteps} steps: try longer rounds`
      : `links of ${bytes(lines.leader)}/s would be enough for rounds of ${localSteps} steps`
  return [
    `best: none. These links are too slow: updates between ${lines.between} arrive too late, or never`,
    remedy,
  ]
}

const idleNote = ({ isEnough }: Choice): string =>
  isEnough
    ? 'devices wait for each other however long the rounds are; run.grace and run.dylu decide whether they have to'
    : 'no setting keeps the devices busy on these links; this is the fastest'

const factsOf = (own: Forecast): readonly (readonly [string, string])[] => [
  ['time', duration(1000 * own.seconds)],
  ['speed', `${count(own.tokens / own.seconds)} tokens/s in all`],
  ['round', `${own.roundSeconds.toFixed(1)} s, ${own.meanSteps.toFixed(1)} steps`],
  ...sharingTexts(own.teams).map((text) => ['steps', text] as const),
  ['utilisation', percent(own.utilisation)],
  ['staleness', `mean ${own.meanStaleness.toFixed(2)}, largest ${own.maxStaleness}`],
  ['bytes sent', `${bytes(own.bytes)}, between clusters ${bytes(own.interClusterBytes)}`],
]

const speedupFacts = (speedups: RunPlan['speedups']): readonly (readonly [string, string])[] =>
  speedups.map(({ machines, seconds, speedup }) => [
    `${machines} machines`,
    `${duration(1000 * seconds)}, ${speedup.toFixed(1)} times as fast as one, if all are like the first peer`,
  ])

function needsFacts(
  { memory, lines }: Requirements,
  { localSteps }: Forecast,
): readonly (readonly [string, string])[] {
  const rate = (needed: number | null) => (needed === null ? 'an infinite rate' : `${bytes(needed)}/s`)
  return [
    [
      'memory',
      `${bytes(memory.worker)} per device plus activations; replicas need another ${bytes(memory.replica)} for the outer state`,
    ],
    [
      `${percent(lines.utilisation)} busy`,
      `needs ${rate(lines.leader)} at the leader, or ${rate(lines.ring)} per link in a ring of ${lines.between}, if devices wait for fp32 updates every ${several(localSteps, 'step')}`,
    ],
  ]
}

/** A forecast column. Its cell is empty if the devices would not train together, as that forecast is useless. */
const figure = (title: string, spare: number, text: (forecast: Forecast) => string): Column<Choice> =>
  right(title, ({ isTogether, forecast }) => (isTogether ? text(forecast) : ''), spare)

const columnsOf: readonly Column<Choice>[] = [
  left('layout', ({ layout }) => layout),
  left('codec', ({ codec, isOwn }) => (isOwn ? `${codec} (file)` : codec)),
  right('H', ({ localSteps, isEnough, isTogether, isOwn }) => {
    if (isOwn) return String(localSteps)
    if (!isTogether) return 'none'
    return isEnough ? String(localSteps) : `over ${localSteps}`
  }),
  figure('utilisation', 0, ({ utilisation }) => percent(utilisation)),
  figure('time', 0, ({ seconds }) => duration(1000 * seconds)),
  figure('staleness', 1, ({ meanStaleness }) => meanStaleness.toFixed(2)),
  figure('bytes', 1, (forecast) => bytes(forecast.bytes)),
  figure('between clusters', 2, ({ interClusterBytes }) => bytes(interClusterBytes)),
]

/** Arguments for `--set`. */
function settingsOf(
  { layout, codec, localSteps }: Choice,
  file: SwarmFile,
  isOfRecipe: boolean,
): readonly string[] {
  const settings = [
    ...(isOfRecipe ? [] : [`run.localSteps=${localSteps}`]),
    `run.compression.codec=${codec}`,
    ...(layoutsOf(file).includes('aggregated') ? [`run.outer.aggregate=${layout === 'aggregated'}`] : []),
  ]
  return settings.map((setting) => `--set ${quoted(setting)}`)
}
