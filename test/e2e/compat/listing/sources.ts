// Finds the manual and source files, and names in them.

import { fileURLToPath } from 'node:url'
import { globSync } from 'tinyglobby'
import { packageRoot } from '../../../../src/base/node/package-root.js'
import { pages, textOf } from '../../docs/pages.js'

export const manual = pages
  .filter((page) => /^(README|docs\/)/.test(page))
  .map(textOf)
  .join('\n')

export const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, name]) => name)

export const files = (pattern: string): string[] =>
  globSync(pattern, { cwd: fileURLToPath(packageRoot), absolute: true })
