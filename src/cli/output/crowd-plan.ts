// What `skein plan` prints for a run that it calculates on paper.

import { type CrowdChoice, type CrowdPlan, hops, outerNanoseconds } from '../../lab/experiments/crowd-plan.js'
import { maxMembers, maxTeam } from '../../protocol/core/ledger/crowd.js'
import { bytes, count, duration } from '../../views/format/format.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import { right } from './columns.js'

export const crowdAssumptions = [
  'calculated, not simulated: no failures, latency or disk, and all workers end their rounds together',
  'every peer has the slowest link in the file, or inside a cluster the slowest one there; without one, transfers take no time',
  `workers pass the new model on to each other, and the last one has it after ${hops} transfers`,
  `an outer step takes ${outerNanoseconds} ns per parameter`,
  'the effect of rounds this long, or of this many workers, on the loss has not been measured',
] as const

export function crowdPlanLines(name: string, plan: CrowdPlan, columns: number): string[] {
  const { peers, parameters, memory, choices } = plan
  const isAggregated = choices.some(({ layout }) => layout === 'aggregated')
  return [
    `${name}: ${peers} peers, ${count(parameters)} parameters, on paper`,
    `  memory  ${bytes(memory.worker)} per device plus activations; replicas need another ${bytes(memory.replica)} for the outer state`,
    '',
    "one leader's work in a round, and the shortest rounds (H local steps) that keep the devices 90 % busy:",
    ...tableLines(choices, columnsOf, columns),
    ...(isAggregated
      ? [
          `in the rows with clusters, up to ${maxTeam} machines of a cluster send one average (run.outer.aggregate)`,
        ]
      : []),
    ...(peers <= maxMembers
      ? []
      : [`a run admits at most ${maxMembers} members, so the others would be refused`]),
  ]
}

const time = (seconds: number): string => duration(1000 * seconds)

const columnsOf: readonly Column<CrowdChoice>[] = [
  right('clusters', ({ clusters }) => (clusters === 1 ? 'flat' : String(clusters))),
  right('codec', ({ codec }) => codec),
  right('receives', ({ bytesIn }) => bytes(bytesIn), 1),
  right('on its link', ({ lineSeconds }) => time(lineSeconds), 2),
  right('outer steps', ({ outerSeconds }) => time(outerSeconds), 2),
  right('round', ({ roundSeconds }) => time(roundSeconds)),
  right('H', ({ localSteps }) => String(localSteps)),
]
