// What the terminal, `skein status` and the live page say about training without a leader.
import type { Rejoined } from '../../protocol/core/ledger/manifest.js'
import type { MergeChoice } from '../../protocol/outer/apart.js'
import { count, loss } from './numbers.js'

interface Parted {
  readonly since: number
  readonly peers?: number
  readonly of?: number
}

export function apartText({ since, peers = 1, of }: Parted): string {
  const company = peers === 1 ? 'alone' : `with ${peers}${of === undefined ? '' : ` of ${of}`} peers`
  return `training without a leader since version ${since}, ${company}; may be merged`
}

const ways: Readonly<Record<Exclude<MergeChoice, 'run'>, string>> = {
  branch: "in place of the run's model",
  average: "averaged with the run's model",
  sum: "added to the run's model",
}

export const lossChange = (before: number, after: number): string =>
  `validation loss ${loss(before)} -> ${loss(after)}`

export function rejoinedText({ steps, measured }: Rejoined): string {
  const work = `${count(steps)} steps trained without a leader`
  if (measured === null) return `back in the run, which already has the ${work}`
  const { choice, before, after } = measured
  if (before === undefined || after === undefined)
    return choice === 'run' ? `back in the run, without the ${work}` : `merged ${work}, ${ways[choice]}`
  if (choice === 'run')
    return `back in the run; the ${work} would not improve its validation loss of ${loss(before)}`
  return `merged ${work}, ${ways[choice]}: ${lossChange(before, after)}`
}
