// `npm run keys`: updates the pages that are generated from code.

import { writeFileSync } from 'node:fs'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { combinationsPage } from './combinations-page.js'
import { keysPage } from './keys-page.js'
import { operationsPage } from './operations-page.js'

writeFileSync(new URL('docs/reference/keys.md', packageRoot), keysPage())
writeFileSync(new URL('docs/reference/operations.md', packageRoot), operationsPage())
writeFileSync(new URL('docs/reference/combinations.md', packageRoot), combinationsPage())
