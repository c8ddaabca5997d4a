import { placementLaws } from './placement-laws.js'

describe('Among the replicas of several clusters', () => {
  for (const [law, check] of Object.entries(placementLaws)) it(law, check)
})
