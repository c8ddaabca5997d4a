// Machines that name no cluster, in labs with routed subnets and in homes that use the same addresses.

import assert from 'node:assert/strict'
import { flockOn, onBed } from './on-bed.js'

describe('Machines that name no cluster', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('are grouped by their local network, also if they start together', async () => {
    bed().network('north', '10.0.1')
    bed().network('south', '10.0.2')
    bed().network('twin', '10.0.2')
    bed().router('line', ['north', 'south'])
    bed().nat('box', 'preserving', 'twin', 'north', 9)
    const file = flock().swarm('labs', ['anser'], { recipe: 'auto', stop: { versions: 1_000_000 } })
    flock().start(bed().host('anser', 'north', 2), 'anser', ['peer', file])
    const ticket = await flock().ticketOf('anser')

    const [near, one, other, twin] = await Promise.all(
      ['north', 'south', 'south', 'twin'].map(async (network, i) => {
        const name = `${network}-${i}`
        flock().start(bed().host(name, network, 3 + i), name, ['join', ticket])
        const { cluster } = await flock().next('joined', (record) => record.name === name)
        const told = new RegExp(`cluster ${cluster}, because .* local network.* --cluster NAME`)
        await flock().next('warning', ({ peer, message }) => peer === name && told.test(message))
        return cluster
      }),
    )
    assert.match(one, /^south-[12]-lan$/)
    assert.deepEqual([near, other, twin], ['one', one, 'twin-3-lan'])
  })
})
