#!/usr/bin/env node
// The `skein` command.
import { fileURLToPath } from 'node:url'
import '../base/node/no-debugger.js'
import { hideSecrets } from './hide-secrets.js'
import { nodeVersionProblem } from './node-version.js'

hideSecrets()
const problem = nodeVersionProblem(process.versions.node)
if (problem === null) await (await import('./start.js')).start(fileURLToPath(import.meta.url))
else {
  process.stderr.write(problem)
  process.exitCode = 3
}
