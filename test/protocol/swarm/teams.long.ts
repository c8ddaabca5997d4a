// Runs the tests of teams on the unchanged code. `mutations.long.ts` checks that they can fail.
import { teamLaws } from './team-laws.js'

describe('Where a cluster is one worker', () => {
  for (const [law, check] of Object.entries(teamLaws)) it(law, check)
})
