// Checks for runs in virtual time, where only what the file describes exists.
import type { Problem } from '../issues.js'
import { linkBetween } from '../links.js'
import type { SwarmFile } from '../schema.js'
import { unattendedChecks } from './unattended-checks.js'

export const virtualChecks = (file: SwarmFile): readonly Problem[] => [
  ...unattendedChecks(file),
  ...calendarTime(file),
  ...missingLinks(file),
]

function calendarTime({ run: { stop } }: SwarmFile): readonly Problem[] {
  const text = 'run.stop.until is a date, but virtual time has no calendar; use run.stop.minutes'
  return stop.until === undefined ? [] : [{ path: ['run', 'stop', 'until'], text }]
}

/** A file without links puts all peers in one place; a file with some must describe all of them. */
function missingLinks({ clusters, links }: SwarmFile): readonly Problem[] {
  if (links.length === 0) return []
  const names = clusters.map(({ name }) => name)
  const pairs = names.flatMap((one, at) => names.slice(at + 1).map((other) => [one, other]))
  return pairs
    .filter(([one, other]) => linkBetween(links, one, other) === null)
    .map(([one, other]) => ({
      path: ['links'],
      text: `links has no entry for ${one} and ${other}; add { between: [${one}, ${other}], bytesPerSecond: ... }`,
    }))
}
