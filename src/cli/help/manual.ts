// Tells the user where the manual is on this machine.
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../base/node/package-root.js'
import { type ShippedFile, shipped, shippedFiles } from '../../base/shipped-files.js'

const pathOf = (file: string): string => fileURLToPath(new URL(file, packageRoot))

/** Replaces each file that a message names by `shipped` with its real path. */
export const withRealPaths = (message: string): string =>
  shippedFiles.reduce((text, file) => text.replaceAll(shipped(file), () => pathOf(file)), message)

/** The commands that each page explains. A command's help lists its pages in this order. */
const commandsOfPages: Partial<Record<ShippedFile, readonly string[]>> = {
  'docs/tutorial.md': ['example'],
  'docs/swarms.md': ['up', 'peer'],
  'docs/fine-tuning.md': ['up'],
  'docs/clusters.md': ['up'],
  'docs/private.md': ['up'],
  'docs/friends.md': ['join', 'ticket', 'revoke', 'relay'],
  'docs/groups.md': ['join', 'ticket'],
  'docs/pytorch.md': ['up', 'join'],
  'docs/operating.md': ['up', 'runs', 'stop', 'pause', 'continue', 'status', 'recover'],
  'docs/data.md': ['data', 'tokenizer'],
  'docs/hardware.md': ['doctor', 'install'],
  'docs/models.md': ['sample', 'export', 'eval'],
  'docs/comparing.md': ['report'],
  'docs/experiments.md': ['plan', 'scaling', 'lab', 'storm'],
  'docs/measurements.md': ['bench'],
}

/** The end of a help text: the pages of the command, or the manual's folder if it has none. */
export function manualHelp(command = ''): string {
  const pages = Object.entries(commandsOfPages).flatMap(([page, all]) => (all.includes(command) ? page : []))
  return ['\nManual:', ...(pages.length > 0 ? pages : ['docs']).map(pathOf)].join('\n  ')
}
