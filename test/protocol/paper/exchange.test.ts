// What the recipe chooses for the links between clusters: the codec, the round length and the clusters that train.
import assert from 'node:assert/strict'
import { chooseExchange, type LinkedCluster, type Links } from '../../../src/protocol/recipe/exchange.js'

/** Equal clusters with a replica each, of which the first leads. */
const equal = (count: number, overhead: number): LinkedCluster[] =>
  Array.from({ length: count }, (_, i) => ({
    ...{ name: `c${i}`, speed: 1, overhead },
    ...{ hasReplica: true, isLeading: i === 0, isOnStandby: false },
  }))

const allow = { sparser: true, denser: true, otherClusters: true }

function chosen(clusters: LinkedCluster[], more: Partial<Links> = {}, length = 800, left = length) {
  const links = {
    clusters,
    codec: 'int2',
    latency: { least: 0.5, most: 1 },
    allow,
    ...more,
  } as const
  return chooseExchange(links, Math.max(10, length / 200), length, left)
}

describe('The exchange between clusters', () => {
  it('is dense on fast links, with every cluster, however slow its machines are', () => {
    const clusters = equal(8, 1).map((one, i) => ({ ...one, speed: 0.5 ** i }))
    assert.deepEqual(chosen(clusters), { codec: 'int2', localSteps: 10 })
    assert.deepEqual(chosen(clusters, {}, 50), { codec: 'int2', localSteps: 10 })
  })

  it('gets sparse on slow links, so that rounds stay short', () => {
    assert.deepEqual(
      [4, 10, 30].map((overhead) => chosen(equal(2, overhead))),
      [
        { codec: 'int2', localSteps: 10 },
        { codec: 'sparse', localSteps: 5 },
        { codec: 'sparse', localSteps: 6 },
      ],
    )
  })

  it('stays dense in a run so long that its usual rounds outlast the transfers', () => {
    assert.deepEqual(chosen(equal(2, 30), {}, 20_000), { codec: 'int2', localSteps: 100 })
  })

  it('stays dense if the time is lost to latency', () => {
    const latency = { least: 10, most: 20 }
    assert.deepEqual(chosen(equal(2, 20), { latency }, 4_000), { codec: 'int2', localSteps: 40 })
  })

  it('becomes dense again once the links recover', () => {
    assert.equal(chosen(equal(2, 0.6), { codec: 'sparse' }).codec, 'int2')
  })

  it('becomes dense again if sparse updates have taken as long, as other traffic then fills the link', () => {
    const more = { codec: 'sparse', allow: { ...allow, otherClusters: false } } as const
    assert.deepEqual(
      [undefined, 12].map((denseOverhead) => chosen(equal(2, 12), { ...more, denseOverhead }).codec),
      ['sparse', 'int2'],
    )
  })

  it('leaves out the slowest clusters if their traffic costs more than they add, but not on first measurements', () => {
    const clusters = equal(9, 15).map((one, i) => ({ ...one, speed: i < 3 ? 1 : 0.4 }))
    assert.deepEqual(chosen(clusters, { codec: 'sparse' }).standby, ['c3', 'c4', 'c5', 'c6', 'c7', 'c8'])
    assert.equal(
      chosen(clusters, { codec: 'sparse', allow: { ...allow, otherClusters: false } }).standby,
      undefined,
    )
  })

  it('is not sparse for a cluster that trains alone', () => {
    const alone = equal(2, 3).with(1, { ...equal(2, 3)[1], speed: 0.01, isOnStandby: true })
    const early = { codec: 'sparse', allow: { sparser: true, denser: false, otherClusters: false } } as const
    assert.equal(chosen(alone, early).codec, 'int2')
  })

  it('leaves one cluster to train alone if much slower ones would add less than sparse updates cost', () => {
    const withOthersAt = (speed: number) =>
      equal(3, 5).map((one, i) => ({ ...one, speed: i === 0 ? 1 : speed }))
    assert.deepEqual(
      [0.9, 0.3].map((speed) => chosen(withOthersAt(speed), { codec: 'sparse' }).standby),
      [undefined, ['c1', 'c2']],
    )
  })

  it('recalls no cluster shortly before the end', () => {
    const clusters = equal(2, 1).with(1, { ...equal(2, 1)[1], isOnStandby: true })
    assert.deepEqual(
      [800, 200].map((left) => chosen(clusters, {}, 2_000, left).standby),
      [undefined, ['c1']],
    )
  })

  it('leaves out one cluster with a hopeless link, instead of slowing down all', () => {
    const clusters = equal(4, 1).with(2, equal(4, 2_000)[2])
    assert.deepEqual(chosen(clusters), { codec: 'int2', localSteps: 10, standby: ['c2'] })
  })

  it('asks for the replicas that sparse updates need, unless the run ends too soon to pay for their snapshots', () => {
    const clusters = equal(4, 12).map((one, i) => ({ ...one, hasReplica: i < 2 }))
    assert.deepEqual(chosen(clusters, {}, 2_000).needReplicas, ['c2', 'c3'])
    assert.equal(chosen(clusters, {}, 2_000, 100).needReplicas, undefined)
  })

  it('recalls a cluster if all that trained are gone', () => {
    const clusters = equal(2, 5).map((one) => ({ ...one, isOnStandby: true }))
    assert.equal(chosen(clusters, { allow: { ...allow, otherClusters: false } }).standby?.length, 1)
  })
})
