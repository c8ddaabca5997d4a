// Runs the tests of replica placement on the unchanged code. `mutations.long.ts` checks that they can fail.
import { placementLaws } from './placement-laws.js'

describe('Among the replicas of several clusters', () => {
  for (const [law, check] of Object.entries(placementLaws)) it(law, check)
})
