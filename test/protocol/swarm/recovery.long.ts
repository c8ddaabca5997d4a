// Runs the laws of recovery on the unchanged code. `mutations.long.ts` checks that they can fail.
import { recoveryLaws } from './recovery-laws.js'

describe('After a rare combination of faults', () => {
  for (const [law, check] of Object.entries(recoveryLaws)) it(law, check)
})
