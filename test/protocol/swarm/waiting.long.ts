// Runs the laws of waiting on the unchanged code. `mutations.long.ts` checks that they can fail.
import { waitingLaws } from './waiting-laws.js'

describe('When a worker is late', () => {
  for (const [law, check] of Object.entries(waitingLaws)) it(law, check)
})
