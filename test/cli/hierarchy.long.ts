// A hierarchical run in real processes: killed all at once, stopped and resumed, inspected, and recovered by force after
// the voters of its upper swarm or of a cluster are gone for good.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { readRecords } from '../../src/lab/faults/event-file.js'
import { hasPassed, judge } from '../../src/lab/faults/verdict.js'
import { type RecordOf, type RunRecord, recordsOf } from '../../src/protocol/records.js'
import { type Running, Workplace } from './processes.js'

const swarm = {
  name: 'two',
  run: {
    model: { kind: 'quadratic' },
    data: { shards: 4 },
    outer: { bufferSize: 2 },
    localSteps: 4,
    hierarchy: { contributions: 2, codec: 'int8', outer: { bufferSize: 2, momentum: 0.3 } },
    checkpoints: { everyVersions: 4 },
    validation: { everyVersions: 10_000, batches: 1 },
    stop: { versions: 1_000_000 },
  },
  clusters: [{ name: 'north' }, { name: 'south' }],
  // This test is about acknowledged work, not about learning or speed.
  devices: { secondsPerStep: [0.25] },
  peers: [
    { name: 'anser', cluster: 'north' },
    { name: 'anas', cluster: 'north' },
    { name: 'aythya', cluster: 'north' },
    { name: 'branta', cluster: 'south' },
  ],
}

/** Acknowledged entries: those that a leader reported as committed. */
const applied = (records: readonly RunRecord[], of: string | undefined): readonly RecordOf<'applied'>[] =>
  recordsOf(records, 'applied').filter(({ swarm }) => swarm === of)

/** In a cluster, merges from the upper swarm create versions too. */
const newest = (records: readonly RunRecord[], of: string | undefined): number => {
  const merged = recordsOf(records, 'merged').filter(({ swarm }) => swarm === of)
  return Math.max(0, ...[...applied(records, of), ...merged].map(({ version }) => version))
}

/** The last version of the upper swarm that a cluster merged. */
const takenIn = (records: readonly RunRecord[], cluster: string): number =>
  Math.max(
    0,
    ...recordsOf(records, 'merged').flatMap(({ swarm, above }) => (swarm === cluster ? (above ?? 0) : [])),
  )

/** The upper swarm, and the swarms of the clusters. */
const swarms = [undefined, 'north', 'south'] as const

/** What was applied since earlier records; new leaders repeat what was applied in earlier terms. */
function newsOf(
  records: readonly RunRecord[],
  earlier: readonly RunRecord[],
  of: string | undefined,
): readonly RecordOf<'applied'>[] {
  const known = new Map(applied(earlier, of).map(({ version, assignment }) => [version, assignment]))
  return applied(records.slice(earlier.length), of).filter(({ version }) => !known.has(version))
}

describe('A hierarchical run in real processes', () => {
  const place = new Workplace()
  after(() => place.leave())
  const folder = 'runs/two'
  const inRun = (...path: string[]) => join(place.folder, folder, ...path)
  const records = () => readRecords(inRun('events.jsonl'))
  const up = (...args: string[]): Running => {
    writeFileSync(join(place.folder, 'two.yaml'), JSON.stringify(swarm))
    return place.start('up', 'two.yaml', '--engine', 'onnx-cpu', '--verbose', ...args)
  }
  /** Resolves once each of its swarms has applied more than before. */
  const goneOn = async (running: Running, earlier: readonly RunRecord[]) => {
    for (const of of swarms)
      while (newsOf(await records(), earlier, of).length === 0)
        await once(running.process.stdout as Readable, 'data')
  }
  const resumed = (name: string): Running => {
    const options = ['--resume', '--json', '--out', folder, '--engine', 'onnx-cpu']
    return place.start('peer', 'two.yaml', '--name', name, ...options)
  }

  it('continues from what each of its swarms had acknowledged after all processes are killed at once', async () => {
    const first = up()
    // The upper swarm has three voters, and both clusters have something to lose.
    await first.shows(/\[north\] voters: \w+, \w+, \w+ \(/)
    await first.shows(/ {2}voters: \w+, \w+, \w+ \(/)
    await first.shows(/ {2}version 4 of/)
    await first.shows(/\[south\] merges version/)
    place.killPeers(folder, readdirSync(inRun('peers')))
    assert.equal((await first.ended).code, 9)
    const before = await records()

    const second = up('--resume', '--out', folder)
    await second.shows(`  version ${newest(before, undefined) + 2} of`)
    await goneOn(second, before)
    // Nobody leads after all peers have stopped.
    const { leader, peers } = JSON.parse((await place.run('status', folder, '--json')).stdout)
    assert.ok(
      peers.some((peer: { name: string; above: string }) => peer.name === leader && peer.above === 'leader'),
    )
    second.process.kill('SIGINT')
    assert.equal((await second.ended).code, 130)
    const between = await records()

    const told = await place.run('status', folder, '--json')
    const { version, clusters } = JSON.parse(told.stdout)
    // The last peers to stop may have reported a commit that the earlier ones did not hear of.
    const isBetween = (what: string, value: number, of: (records: readonly RunRecord[]) => number) =>
      assert.ok(value >= of(before) && value <= of(between), `${what} ${value}`)
    isBetween('version', version, (some) => newest(some, undefined))
    for (const { cluster, voters, version: own, account, parent } of clusters) {
      // Ctrl-C stops all peers together, so nobody is removed from the run.
      assert.equal(voters.length, cluster === 'north' ? 3 : 1, `voters of ${cluster}: ${voters}`)
      isBetween(cluster, own, (some) => newest(some, cluster))
      const reports = (some: readonly RunRecord[]) =>
        new Set(
          applied(some, undefined).flatMap(({ worker, version: at }) => (worker === cluster ? [at] : [])),
        ).size
      isBetween(`reports of ${cluster}`, account.reports, reports)
      isBetween(`taken in by ${cluster}`, parent.merged, (some) => takenIn(some, cluster))
    }

    const last = up('--resume', '--out', folder, '--stop-after', String(newest(between, undefined) + 4))
    const { code, stdout } = await last.ended
    assert.equal(code, 0, stdout)
    const all = await records()
    const verdict = judge(all)
    assert.ok(hasPassed(verdict), JSON.stringify(verdict.checked.filter(({ broken }) => broken.length > 0)))
    // All four versions may come from the cluster that was back first.
    assert.ok(newsOf(all, between, undefined).length > 0, 'the upper swarm continued after Ctrl-C')
    for (const of of swarms) {
      for (const [earlier, later] of [
        [before, between],
        [between, all],
      ]) {
        const behind = newsOf(later, earlier, of).filter(({ version }) => version <= newest(earlier, of))
        assert.deepEqual(behind, [], `${of ?? 'the upper swarm'} fell behind what was acknowledged`)
      }
    }
  })

  it('continues with one voter in the upper swarm and one in a cluster if the others are gone for good', async () => {
    const before = await records()
    for (const name of ['anser', 'anas']) rmSync(inRun('peers', name), { recursive: true })
    const asked = await place.run('recover', folder, '--name', 'branta', '--above')
    assert.equal(asked.code, 6, asked.stderr)
    assert.match(asked.stdout, /^branta has the ledger of the upper swarm up to entry \d+/)
    assert.match(asked.stderr, /nothing was changed[\s\S]*recover runs\/two --name branta --above --force/)
    for (const args of [['branta', '--above'], ['aythya']]) {
      const done = await place.run('recover', folder, '--force', '--name', ...args)
      assert.deepEqual([done.code, done.stderr], [0, ''])
    }
    const { stdout } = await place.run('status', folder, '--json')
    const { voters, epoch, term, clusters, peers } = JSON.parse(stdout)
    const north = clusters.find(({ cluster }: { cluster: string }) => cluster === 'north')
    assert.deepEqual([voters, epoch, north.voters, north.epoch], [['branta'], 1, ['aythya'], 1])

    const [branta, aythya] = ['branta', 'aythya'].map(resumed)
    // A leader repeats what was applied in earlier terms; only entries of its own term are new.
    const later = Array.from({ length: 20 }, (_, more) => term + 1 + more).join('|')
    for (const cluster of ['north', 'south'])
      await branta.shows(new RegExp(`"type":"applied".*"term":(${later}),.*"worker":"${cluster}"`))
    // Until a replica discards its old ledger, it reports its own versions, which may differ by then.
    const { above } = peers.find(({ name }: { name: string }) => name === 'aythya')
    if (above !== null) await aythya.shows(/"own ledger".*(after a forced recovery|names no current leader)/)
    for (const { process } of [aythya, branta]) process.kill('SIGINT')
    await Promise.all([aythya.ended, branta.ended])
    const verdict = judge(await records())
    assert.ok(hasPassed(verdict), JSON.stringify(verdict.checked.filter(({ broken }) => broken.length > 0)))
    // Versions that only the lost peers had acknowledged may be created again, so only later ones count.
    const news = (await records()).slice(before.length)
    const recovered = recordsOf(news, 'recovered').find(({ swarm }) => swarm === undefined)
    assert.ok(recovered !== undefined)
    const since = applied(news, undefined).filter(({ index }) => index > recovered.index)
    assert.deepEqual([...new Set(since.map(({ worker }) => worker))].sort(), ['north', 'south'])
  })
})
