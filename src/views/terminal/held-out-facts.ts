// The summary's rows about held-out data: what was never trained on, or that nothing was validated.
import { clean, count } from '../format/format.js'
import { isUnvalidated } from '../state/held-out.js'
import type { SwarmState } from '../state/swarm-state.js'

export function heldOutFacts({ config, neverTrained }: SwarmState): string[][] {
  if (isUnvalidated(config))
    return [['validation', 'off, as nothing is held out; the result is the last version']]
  const parts = Object.entries(neverTrained).map(([home, { heldOut, all, unit }], at) => [
    at === 0 ? 'never trained on' : '',
    `${count(heldOut)} of the ${count(all)} ${unit}${home && ` of ${clean(home)}`}, held out for validation`,
  ])
  return parts.length === 0
    ? []
    : [...parts, ['', 'to include them, start a new run with --set run.data.heldOut=0']]
}
