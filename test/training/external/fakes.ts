// The command of the fake loop.
import { fileURLToPath } from 'node:url'
import type { Behaviour } from './fake-loop.js'

export const fakeLoop = (behaviour: Behaviour = {}): string[] => [
  process.execPath,
  fileURLToPath(new URL('./fake-loop.js', import.meta.url)),
  JSON.stringify(behaviour),
]
