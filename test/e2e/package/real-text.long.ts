// The main job: `npm start` trains three unequal peers on real text. It is checked from its events alone.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { mean, sum } from '../../../src/base/statistics.js'
import { recordsOfRun } from '../../../src/lab/report/run-records.js'
import { type RecordOf, type RunRecord, recordsOf } from '../../../src/protocol/records.js'
import { Workplace, watched } from '../../cli/processes.js'
import { succeeds } from '../docs/shell.js'

const VERSIONS = 12
/** In nats per byte. An untrained model has 5.55. */
const HIGHEST_LOSS = 3
const licenses = '/usr/share/common-licenses'

/** Joins English prose that every Debian system has. @returns its path */
function writeLicenses(folder: string): string {
  const names = ['Apache-2.0', 'Artistic', 'CC0-1.0', 'GFDL-1.3', 'LGPL-2.1', 'MPL-2.0', 'GPL-3']
  const path = join(folder, 'licenses.txt')
  writeFileSync(path, Buffer.concat(names.map((name) => readFileSync(join(licenses, name)))))
  return path
}

const sharesSteps = ({ teams = [] }: RecordOf<'tuned'>): boolean =>
  teams.some(({ choice }) => choice === 'shared')

describe('Three unequal peers on real text', () => {
  const place = new Workplace()
  let records: readonly RunRecord[] = []
  let peers: string[] = []

  before(async function () {
    if (process.env.SKEIN_MAIN_CORPUS === undefined && !existsSync(licenses)) {
      console.log('    skipped: set SKEIN_MAIN_CORPUS to a file with at least 100 kB of English text')
      this.skip()
    }
    const corpus = process.env.SKEIN_MAIN_CORPUS ?? writeLicenses(place.folder)
    const out = join(place.folder, 'run')
    const args = ['start', '--silent', '--', '--corpus', corpus, '--stop-after', `${VERSIONS}`, '--out', out]
    const running = watched(spawn('npm', args, { cwd: packageRoot, stdio: ['ignore', 'pipe', 'pipe'] }))
    await succeeds(running)
    console.log(`training on ${corpus}\n${(await running.ended).stdout}`)
    records = await recordsOfRun(out)
    peers = [...new Set(recordsOf(records, 'joined').map(({ peer }) => peer))].sort()
  })
  after(() => place.remove())

  const assigned = () => recordsOf(records, 'assigned')
  const listing = () =>
    assigned()
      .map(({ worker, steps, speed }) => `${worker}: ${steps} steps at ${speed}/s`)
      .join('\n')

  it('all join and contribute', () => {
    assert.ok(peers.length >= 3, peers.join())
    const rounds = recordsOf(records, 'applied').flatMap((own) => [own, ...(own.parts ?? [])])
    assert.deepEqual([...new Set(rounds.map(({ worker }) => worker))].sort(), peers)
  })

  it(`finish with a validation loss below ${HIGHEST_LOSS}`, () => {
    const [{ loss }] = recordsOf(records, 'run-finished')
    assert.ok((loss ?? Number.NaN) < HIGHEST_LOSS, `the loss is ${loss}`)
  })

  it('all have the same bits in every version', () => {
    const [{ versions }] = recordsOf(records, 'run-finished')
    for (let version = 0; version <= versions; version++) {
      const held = recordsOf(records, 'digest').filter((record) => record.version === version)
      assert.equal(new Set(held.map(({ digest }) => digest)).size, 1, `version ${version}`)
      assert.deepEqual([...new Set(held.map(({ peer }) => peer))].sort(), peers, `version ${version}`)
    }
  })

  // Only rounds that begin together can be compared, because later ones differ in length and in the time that is left.
  it('get first rounds whose steps are proportional to their speeds (Eq. 6)', () => {
    const first = assigned().slice(0, peers.length)
    // If they are calibrated as nearly equal, the two peers in the north share their steps, and divide the batch instead.
    const [tuned] = recordsOf(records, 'tuned')
    const isShared = sharesSteps(tuned)
    const team = first.filter(({ worker }) => isShared && worker !== 'cygnus')
    assert.ok(new Set(team.map(({ steps }) => steps)).size <= 1, listing())
    const mostSteps = isShared ? tuned.localSteps : Math.max(...first.map(({ steps }) => steps))
    for (const { steps, speed, maxSpeed } of first.filter((round) => !team.includes(round)))
      assert.ok(Math.abs(steps - (mostSteps * speed!) / maxSpeed!) <= 1, listing())
  })

  it('take more steps the faster they are', () => {
    // The first speed of each peer is a brief calibration, taken while the others start. The rest are measured in rounds.
    const later = assigned().slice(peers.length)
    const hasShared = recordsOf(records, 'tuned').some(sharesSteps)
    const totals = peers
      .map((peer) => ({ peer, rounds: later.filter(({ worker }) => worker === peer) }))
      .map(({ peer, rounds }) => ({
        isInTeam: hasShared && peer !== 'cygnus',
        steps: sum(rounds.map(({ steps }) => steps)),
        speed: rounds.length === 0 ? 0 : mean(rounds.map(({ speed }) => speed!)),
      }))
      .sort((a, b) => a.speed - b.speed)
    assert.ok(totals.at(-1)!.steps > totals[0].steps, listing())
    // A peer can have one round fewer than another, which may outweigh a smaller difference in speed.
    // Two peers that share their steps take equally many.
    for (const slower of totals)
      for (const faster of totals.filter(({ speed }) => speed >= 1.5 * slower.speed))
        if (!(faster.isInTeam && slower.isInTeam)) assert.ok(faster.steps > slower.steps, listing())
  })
})
