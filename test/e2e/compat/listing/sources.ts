// Finds source files, and names in them.

import { fileURLToPath } from 'node:url'
import { globSync } from 'tinyglobby'
import { packageRoot } from '../../../../src/base/node/package-root.js'

export const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, name]) => name)

export const files = (pattern: string): string[] =>
  globSync(pattern, { cwd: fileURLToPath(packageRoot), absolute: true })
