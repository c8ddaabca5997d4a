// Measures how soon two homes connect by key.
import { median } from '../../../src/base/statistics.js'
import { onBed } from '../../network/bed/on-bed.js'
import { connect, routerPairs, twoHomes } from './two-homes.js'

describe('Two homes that know only a key', () => {
  const bed = onBed()

  for (const [ofFounder, ofJoiner] of routerPairs)
    it(`connect twenty times, from a ${ofJoiner} router to a ${ofFounder} one`, async () => {
      const homes = await twoHomes(bed(), ofFounder, ofJoiner)
      const times: number[] = []
      while (times.length < 20) {
        const { founder, joiner, seconds } = await connect(bed(), homes)
        times.push(seconds)
        await Promise.all([founder.kill(), joiner.kill()])
      }
      console.log(`      median ${median(times).toFixed(1)} s, at most ${Math.max(...times).toFixed(1)} s`)
    })
})
