// Counts the bytes between two labs. Heartbeats make them depend a little on how long a round takes.

import assert from 'node:assert/strict'
import type { Bed } from './bed.js'
import type { Flock } from './flock.js'
import { Labs } from './labs.js'
import { baseline, flockOn, onBed } from './on-bed.js'

const ROUNDS = 10
/** A full link would cap the count, and a fast machine fills the usual one. */
const AMPLE_MBIT = 100
/** Cheap steps and large contributions, so that one lab nearly fills the link. */
const busyLink = ['run.model.context=8', 'run.inner.batch=1', 'run.localSteps=30', 'run.adapter.rank=512']

describe('The bytes per round between two labs', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const five = ['north-2', 'north-3', 'south-1', 'south-2', 'south-3']
  const ofTwo = baseline((bed, flock) => measure(bed, flock, ['south-1'], true))

  async function measure(
    bed: Bed,
    flock: Flock,
    names: readonly string[],
    aggregate: boolean,
  ): Promise<number> {
    const labs = new Labs(bed, flock, AMPLE_MBIT)
    await labs.found(flock.text(), ...busyLink, `run.outer.aggregate=${aggregate}`)
    await labs.join(names)
    await Promise.all(names.map((name) => flock.next('contributed', ({ peer }) => peer === name)))
    const afterRounds = async (rounds: number) => {
      const contributions = flock.of('contributed').length + rounds * (names.length + 1)
      await flock.next('contributed', () => flock.of('contributed').length >= contributions)
      return { bytes: labs.crossed, ms: performance.now(), versions: flock.of('applied').length }
    }
    // Snapshots cross first.
    const before = await afterRounds(3)
    const after = await afterRounds(ROUNDS)
    const [bytes, ms, versions] = (['bytes', 'ms', 'versions'] as const).map(
      (key) => (after[key] - before[key]) / ROUNDS,
    )
    const [crossed, payload] = [bytes, flock.of('contributed')[0].bytes].map((count) =>
      Math.round(count / 1000),
    )
    console.log(
      `      ${crossed} kB per round of ${(ms / 1000).toFixed(1)} s, for ${versions} contributions of ${payload} kB`,
    )
    return bytes
  }

  it('of three machines each are at most 1.3 times those of one machine each', async () => {
    assert.ok((await measure(bed(), flock(), five, true)) <= 1.3 * ofTwo())
  })

  it('are over twice as many without run.outer.aggregate', async () => {
    assert.ok((await measure(bed(), flock(), five, false)) > 2 * ofTwo())
  })
})

describe('A lab behind a link that the contributions of another nearly fill', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('gets a replica, and all its machines train without being evicted', async () => {
    const labs = new Labs(bed(), flock())
    await labs.found(flock().text(), ...busyLink, 'run.outer.aggregate=false')
    await labs.join(['north-2'])
    // This leaves the third replica to the south.
    await labs.join(['north-3'], '--role', 'worker')
    await flock().next('applied', ({ worker }) => worker === 'north-2')
    const south = ['south-1', 'south-2', 'south-3']
    await labs.join(south)
    const roundsOf = (name: string) =>
      flock()
        .of('applied')
        .filter(({ worker }) => worker === name).length
    await flock().next('applied', () => south.every((name) => roundsOf(name) >= 3))
    assert.ok(
      flock()
        .of('joined')
        .some(({ name, replica }) => replica && south.includes(name)),
    )
    assert.deepEqual(flock().of('left'), [])
  })
})
