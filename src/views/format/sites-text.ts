// The sites of a federated run in words, for every view.
import type { SiteRow, SitesTable } from '../../protocol/core/messages.js'
import { count, loss, percent, several } from './numbers.js'

/** Said before a site's first step. */
export const whatLeaves = [
  'stays on this machine: your dataset, its tokens and the names of its files',
  'leaves this machine: its size, its losses and updates of the model, from which members can infer parts of it',
] as const

const lossText = (nats: number | null): string => (nats === null ? '' : loss(nats))

export const siteColumns: Readonly<Record<string, (site: SiteRow) => string>> = {
  tokens: ({ tokens }) => count(tokens),
  share: ({ share }) => percent(share),
  epochs: ({ passes }) => passes.toFixed(1),
  'loss before': ({ before }) => lossText(before),
  'loss now': (site) => lossText(site.loss),
}

export function remarkOn({ isPresent, before, loss: now, machines }: SiteRow): string {
  const isWorse = before !== null && now !== null && now > before
  const size = machines === undefined ? [] : [several(machines.length, 'machine')]
  return [...size, ...(isPresent ? [] : ['away']), ...(isWorse ? ['worse off'] : [])].join(', ')
}

/** Why nobody trains; null if somebody does. */
export function awaitedText({ awaited }: Pick<SitesTable, 'awaited'>): string | null {
  if (awaited === null) return null
  if (typeof awaited === 'number')
    return `waits for ${several(awaited, 'more site')} before it begins (run.startPeers)`
  return `waits for ${awaited.join(', ')} to return and finish its epochs; Ctrl-C stops with the model as it is`
}

/** `wren 2.310 -> 0.412, 50 % of the steps, 2.4 epochs`. */
export const siteText = ({ name, before, loss: now, share, passes }: SiteRow): string =>
  `${name} ${lossText(before)} -> ${lossText(now)}, ${percent(share)} of the steps, ${passes.toFixed(1)} epochs`
