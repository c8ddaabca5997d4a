// `npm run interfaces`: adds new lines to the stored list of public interfaces. It never removes one.

import { writeFileSync } from 'node:fs'
import { currentInterfaces, storedInterfaces, storedList } from './interfaces.js'

const all = new Set([...storedInterfaces(), ...(await currentInterfaces())])
writeFileSync(storedList, `${[...all].sort().join('\n')}\n`)
