// Two homes connect by key, and use their links.

import assert from 'node:assert/strict'
import { contentName } from '../../../src/base/node/content-name.js'
import { median } from '../../../src/base/statistics.js'
import { bulkBytes } from '../../network/bed/bulk-bytes.js'
import { onBed } from '../../network/bed/on-bed.js'
import { passes } from '../../network/bed/tools.js'
import { MBIT } from './sealed-internet.js'
import { connect, routerPairs, twoHomes } from './two-homes.js'

describe('Two homes that know only a key', () => {
  const bed = onBed()

  it('download from each other, and send control messages meanwhile', async () => {
    const { founder, joiner } = await connect(bed(), await twoHomes(bed()))
    joiner.order({ do: 'fetch', from: [founder.self] })
    const delays: number[] = []
    while (!joiner.told.some(({ what }) => what === 'fetched' || what === 'failed')) {
      const [began, since] = [performance.now(), joiner.told.length]
      founder.order({ do: 'send', peer: joiner.self, count: 1 })
      await joiner.heard('message', () => true, since)
      delays.push(performance.now() - began)
      await passes(0.1)
    }
    const { content, bytes, ms } =
      joiner.told.find(({ what }) => what === 'fetched') ?? assert.fail('the download failed')
    assert.equal(content, contentName(bulkBytes()))
    const share = (8 * Number(bytes)) / Number(ms) / (MBIT * 1000)
    console.log(
      `      16 MiB at ${Math.round(100 * share)} % of the link; a message took ${Math.round(median(delays))} ms, at most ${Math.round(Math.max(...delays))} ms`,
    )
  })

  for (const [ofFounder, ofJoiner] of routerPairs)
    it(`exchange a message, from a ${ofJoiner} router to a ${ofFounder} one`, async () => {
      const { founder, joiner } = await connect(bed(), await twoHomes(bed(), ofFounder, ofJoiner))
      joiner.order({ do: 'send', peer: founder.self, count: 1 })
      await founder.heard('message')
    })
})
