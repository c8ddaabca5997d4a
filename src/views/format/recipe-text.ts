// Says what the recipe of a run chose, in terminals and browsers.

import type { Tuned } from '../../protocol/core/reports.js'
import { type StepChoice, stepChoices, type TeamChoice } from '../../protocol/recipe/shared-steps.js'
import type { RecordOf } from '../../protocol/records.js'
import type { Change } from '../../protocol/swarmfile/genesis.js'
import { several } from './numbers.js'

const methods = { adamw: 'AdamW', muon: 'Muon', gradient: 'gradients for AdamW' } as const

const short = (value: number): number => Number(value.toPrecision(3))

/** `Muon at 0.012, rounds of about 30 steps; outer step 0.8 with momentum 0.5, once in 3 contributions` */
export function recipeText({ method, innerRate, localSteps, isTimed, outer }: Tuned): string {
  const optimizer =
    method === 'loop' ? "your program's optimizer" : `${methods[method]} at ${short(innerRate)}`
  const inner = `${optimizer}, rounds of ${isTimed ? 'about ' : ''}${several(localSteps, 'step')}`
  if (outer === undefined) return inner
  const { rate, momentum, bufferSize } = outer
  if (rate === 1 && momentum === 0 && bufferSize === 1)
    return `${inner}; no outer step, each round is taken as it is`
  const often = bufferSize === 1 ? '' : `, once in ${bufferSize} contributions`
  return `${inner}; outer step ${short(rate)} with momentum ${short(momentum)}${often}`
}

const separate = 'each machine takes its own steps, because'
const choices: Readonly<Record<StepChoice, string>> = {
  shared: 'the machines average their gradients in every step',
  unequal: `${separate} their speeds differ too much`,
  'short-steps': `${separate} a step is too short to exchange its gradient`,
  'slow-network': `${separate} exchanging gradients takes too long`,
  corrupt: `${separate} one of them seems to be faulty`,
  memory: `${separate} one of them lacks the memory to exchange gradients`,
  'counts-versions': `${separate} the run ends after a number of versions`,
}

const carriers = { nccl: ', with NCCL', gloo: ', with gloo', skein: ", over skein's connections" }

/** `in north and south, the machines average their gradients in every step`, for each choice that the leader has made */
export function sharingTexts(teams: readonly TeamChoice[] = []): string[] {
  const ordered = stepChoices.flatMap((choice) => teams.filter((team) => team.choice === choice))
  const byText = Map.groupBy(ordered, ({ choice, by }) => choices[choice] + (by ? carriers[by] : ''))
  return [...byText].map(
    ([text, some]) =>
      `in ${new Intl.ListFormat('en-GB').format(some.map(({ cluster }) => cluster))}, ${text}`,
  )
}

export function batchShareText({ share, conversations }: RecordOf<'batch-share'>): string {
  if (share === 0)
    return 'is on standby: this machine would not speed up the run, which has enough machines for its dataset, or ones with much faster steps or links. It is measured again regularly, and trains once it would help or others leave'
  if (conversations === 0) return 'trains again, as it would now speed up the run'
  const size = Number(conversations.toPrecision(2))
  return `trains on about ${size} conversation${size === 1 ? '' : 's'} a step, ${share === 1 ? 'a whole batch' : 'its share of the global batch'}`
}

export const changeText = ({ stage, version, what }: Change): string =>
  `stage ${stage}, after version ${version}: ${what.join('; ')}`
