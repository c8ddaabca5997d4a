// `npm run interfaces`: rewrites the stored list of public interfaces. A line stays until the changelog announces its end.

import { writeFileSync } from 'node:fs'
import {
  brokenPromises,
  currentInterfaces,
  storedInterfaces,
  storedList,
  unannounced,
  upgradeSteps,
} from './interfaces.js'

const current = await currentInterfaces()
const owed = unannounced(brokenPromises(storedInterfaces(), current), upgradeSteps())
writeFileSync(storedList, `${[...current, ...owed].sort().join('\n')}\n`)
