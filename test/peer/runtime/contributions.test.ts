// Contributions on their way through a peer: checked, stored and reported; pulled, kept and served.
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { realWorld } from '../../../src/peer/real-world.js'
import { Contributions } from '../../../src/peer/runtime/contributions.js'
import { alice, bob, contributionOf, Events, fakeMesh, format, MemoryPayloads, unexpected } from '../fakes.js'

const noFetch = fakeMesh({ fetch: () => Promise.reject(new Error('no peer has it')) })

/** A disk that stays busy with a write until it is told to finish. */
class BusyDisk {
  readonly deleted: string[] = []
  finish = () => {}
  #begin = () => {}
  readonly begun = new Promise<void>((resolve) => {
    this.#begin = resolve
  })
  readonly put = (): Promise<void> => {
    this.#begin()
    return new Promise((resolve) => {
      this.finish = resolve
    })
  }
  readonly get = () => Promise.resolve(null)
  readonly delete = async (hash: string) => void this.deleted.push(hash)
}

describe('An arriving contribution', () => {
  it('is reported only once it is durable', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const disk = new BusyDisk()
    const told: string[] = []
    const contributions = new Contributions(
      noFetch,
      format,
      disk,
      ({ type }) => told.push(type),
      unexpected,
      realWorld,
    )
    const arrived = contributions.arrived(alice, manifest, payload)
    await disk.begun
    assert.deepEqual(told, [])
    disk.finish()
    await arrived
    assert.deepEqual(told, ['contribution'])
  })

  it('stays on disk if it is dropped while being written again', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const disk = new BusyDisk()
    const contributions = new Contributions(noFetch, format, disk, () => {}, unexpected, realWorld)
    const arrived = contributions.arrived(alice, manifest, payload)
    await disk.begun
    contributions.drop([manifest.payload])
    disk.finish()
    await arrived
    assert.deepEqual(disk.deleted, [])
    contributions.drop([manifest.payload])
    assert.deepEqual(disk.deleted, [manifest.payload])
  })

  it('stays available while it is being written, however many contributions arrive after it', async () => {
    const burst = Array.from({ length: 100 }, (_, at) => contributionOf([3 * (at + 1), 4 * (at + 1)]))
    const written = burst.map(() => new BusyDisk())
    const puts = written.map(({ put }) => put)
    const disk = { ...new BusyDisk(), put: () => (puts.shift() ?? assert.fail())() }
    const contributions = new Contributions(noFetch, format, disk, () => {}, unexpected, realWorld)
    for (const { manifest, payload } of burst) void contributions.arrived(alice, manifest, payload)
    await Promise.all(written.map(({ begun }) => begun))
    assert.equal(await contributions.payload(burst[0].manifest.payload, [bob]), burst[0].payload)
  })

  const flaws = [
    ['has the length of a different model', contributionOf([3, 4, 0]), /12 bytes long, not 8/],
    ['has a different norm from its manifest', contributionOf([3, 4], { norm: 6 }), /norm 5\.0* ?.*6/],
    ['has a value that is not finite', contributionOf([3, Number.NaN], { norm: 3 }), /NaN at parameter 1/],
  ] as const
  for (const [what, { manifest, payload }, expected] of flaws)
    it(`is reported with the problem and not kept if it ${what}`, async () => {
      const events = new Events()
      const disk = new MemoryPayloads()
      const contributions = new Contributions(noFetch, format, disk, events.dispatch, unexpected, realWorld)
      await contributions.arrived(alice, manifest, payload)
      assert.match((await events.next('contribution')).problem ?? '', expected)
      assert.equal(disk.kept.size, 0)
      assert.equal(await contributions.held(manifest.payload), null)
    })

  it('stops the peer, and is not reported, if the disk fails', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const events = new Events()
    const full = new Error('the disk is full')
    const disk = Object.assign(new MemoryPayloads(), { put: () => Promise.reject(full) })
    const failures: unknown[] = []
    const fail = (error: unknown) => failures.push(error)
    const contributions = new Contributions(noFetch, format, disk, events.dispatch, fail, realWorld)
    await contributions.arrived(alice, manifest, payload)
    assert.deepEqual(failures, [full])
    assert.deepEqual(events.all, [])
  })
})

describe('A pulled contribution', () => {
  it('is fetched from its worker by hash, and reported like one that arrived', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const asked: unknown[] = []
    const mesh = fakeMesh({
      fetch: (name, donors, expected) => {
        asked.push(name, donors, expected)
        return Promise.resolve(payload)
      },
    })
    const events = new Events()
    new Contributions(mesh, format, new MemoryPayloads(), events.dispatch, unexpected, realWorld).pull(
      bob,
      manifest,
    )
    assert.deepEqual(await events.next('contribution'), {
      type: 'contribution',
      from: bob,
      manifest,
      problem: null,
    })
    assert.deepEqual(asked, [{ kind: 'payload', hash: manifest.payload }, [bob], manifest.payload])
  })

  it("must have one of the run's codecs and the matching size", () => {
    const contributions = new Contributions(
      noFetch,
      format,
      new MemoryPayloads(),
      () => {},
      unexpected,
      realWorld,
    )
    const { manifest } = contributionOf([3, 4])
    assert.equal(contributions.hasValidFormat(manifest), true)
    assert.equal(contributions.hasValidFormat({ ...manifest, bytes: 2e9 }), false)
    assert.equal(contributions.hasValidFormat({ ...manifest, fragment: 1 }), false)
  })

  it('is limited to the largest size that the run can need', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const bounds: unknown[] = []
    const mesh = fakeMesh({
      fetch: (_name, _donors, _expected, options) => {
        bounds.push(options?.atMost)
        return Promise.resolve(payload)
      },
    })
    const contributions = new Contributions(
      mesh,
      format,
      new MemoryPayloads(),
      () => {},
      unexpected,
      realWorld,
    )
    await contributions.payload(manifest.payload, [bob])
    assert.deepEqual(bounds, [8])
  })

  it('is not fetched at all if it announces the wrong size for the model', async () => {
    const events = new Events()
    new Contributions(noFetch, format, new MemoryPayloads(), events.dispatch, unexpected, realWorld).pull(
      bob,
      contributionOf([1]).manifest,
    )
    assert.match((await events.next('contribution')).problem ?? '', /4 bytes long, not 8/)
  })

  it('is reported as unavailable, with the reason, if no peer has it', async () => {
    const { manifest } = contributionOf([3, 4])
    const events = new Events()
    new Contributions(noFetch, format, new MemoryPayloads(), events.dispatch, unexpected, realWorld).pull(
      bob,
      manifest,
    )
    assert.deepEqual(await events.next('pull-failed'), {
      type: 'pull-failed',
      manifest,
      reason: 'no peer has it',
    })
  })
})

describe('A payload', () => {
  it('is not fetched again while it is being checked', async () => {
    const parameters = 2 ** 20
    const { manifest, payload } = contributionOf(new Array(parameters).fill(1))
    const contributions = new Contributions(
      noFetch,
      { ...format, parameters },
      new MemoryPayloads(),
      () => {},
      unexpected,
      realWorld,
    )
    const checked = contributions.arrived(alice, manifest, payload)
    assert.ok((await contributions.payload(manifest.payload, [alice])) === payload)
    await checked
  })

  it('comes from memory, or else from disk, or else from a donor', async () => {
    const [kept, stored, remote] = [
      [1, 1],
      [2, 2],
      [3, 3],
    ].map((g) => contributionOf(g))
    const disk = new MemoryPayloads()
    await disk.put(stored.manifest.payload, stored.payload)
    const mesh = fakeMesh({ fetch: () => Promise.resolve(remote.payload) })
    const contributions = new Contributions(mesh, format, disk, () => {}, unexpected, realWorld)
    contributions.offer(kept.manifest, kept.payload)
    for (const { manifest, payload } of [kept, stored, remote])
      assert.equal(await contributions.payload(manifest.payload, [alice]), payload)
    assert.equal(
      await contributions.held(remote.manifest.payload),
      remote.payload,
      'and it is kept for next time',
    )
  })

  it('is awaited if it is arriving by gossip, rather than fetched as well', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const mesh = fakeMesh({ arriving: () => true, fetch: unexpected })
    const contributions = new Contributions(
      mesh,
      format,
      new MemoryPayloads(),
      () => {},
      unexpected,
      realWorld,
    )
    const wanted = contributions.payload(manifest.payload, [alice])
    await contributions.arrived(bob, manifest, payload)
    assert.equal(await wanted, payload)
  })

  it('is fetched after all if gossip fails', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const mesh = fakeMesh({ arriving: () => true, fetch: () => Promise.resolve(payload) })
    const contributions = new Contributions(
      mesh,
      format,
      new MemoryPayloads(),
      () => {},
      unexpected,
      realWorld,
    )
    const wanted = contributions.payload(manifest.payload, [alice])
    await setImmediate()
    contributions.missed(manifest.payload)
    assert.equal(await wanted, payload)
  })

  it('is evicted by newer ones, which limits the use of memory', async () => {
    const contributions = new Contributions(
      noFetch,
      format,
      new MemoryPayloads(),
      () => {},
      unexpected,
      realWorld,
    )
    const made = Array.from({ length: 40 }, (_, i) => contributionOf([i, 1]))
    for (const { manifest, payload } of made) contributions.offer(manifest, payload)
    const held = await Promise.all(made.map(({ manifest }) => contributions.held(manifest.payload)))
    assert.deepEqual(
      held.map((payload) => payload !== null),
      [...Array(8).fill(false), ...Array(32).fill(true)],
    )
  })
})

describe('Payloads of a large model', () => {
  it('are evicted sooner, except for the newest', async () => {
    const disk = new MemoryPayloads()
    const contributions = new Contributions(noFetch, format, disk, () => {}, unexpected, realWorld)
    const large = Array.from({ length: 3 }, (_, i) => ({
      ...contributionOf([i, 1]),
      payload: new Uint8Array(200 * 2 ** 20),
    }))
    for (const { manifest, payload } of large) contributions.offer(manifest, payload)
    const held = await Promise.all(large.map(({ manifest }) => contributions.held(manifest.payload)))
    assert.deepEqual(
      held.map((payload) => payload !== null),
      [false, false, true],
    )
  })
})

describe('A payload in the ledger', () => {
  it('is reported as held once it is durable, wherever it came from', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const disk = new MemoryPayloads()
    const events = new Events()
    const mesh = fakeMesh({ fetch: () => Promise.resolve(payload) })
    const contributions = new Contributions(mesh, format, disk, events.dispatch, unexpected, realWorld)
    await contributions.hold(manifest.payload, [bob])
    assert.deepEqual(events.all, [{ type: 'payload-held', payload: manifest.payload }])
    assert.equal(disk.kept.get(manifest.payload), payload)
  })

  it('is reported as unavailable, with the reason, if no peer has it', async () => {
    const { manifest } = contributionOf([3, 4])
    const events = new Events()
    const contributions = new Contributions(
      noFetch,
      format,
      new MemoryPayloads(),
      events.dispatch,
      unexpected,
      realWorld,
    )
    await contributions.hold(manifest.payload, [bob])
    assert.deepEqual(events.all, [
      { type: 'payload-failed', payload: manifest.payload, reason: 'no peer has it' },
    ])
  })

  it('is served from disk once it has been evicted from memory, and removed from both when dropped', async () => {
    const { manifest, payload } = contributionOf([3, 4])
    const disk = new MemoryPayloads()
    const contributions = new Contributions(noFetch, format, disk, () => {}, unexpected, realWorld)
    await contributions.arrived(alice, manifest, payload)
    for (let i = 0; i < 40; i++) {
      const other = contributionOf([i, 1])
      contributions.offer(other.manifest, other.payload)
    }
    assert.equal(await contributions.held(manifest.payload), payload)
    contributions.drop([manifest.payload])
    assert.equal(await contributions.held(manifest.payload), null)
    assert.equal(disk.kept.size, 0)
  })
})
