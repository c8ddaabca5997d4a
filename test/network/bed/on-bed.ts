// Creates a test bed for every test of a group. If that is not possible, the tests are skipped with the
// reason.
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Bed } from './bed.js'
import { Flock } from './flock.js'
import { MeshPeer } from './mesh-peer.js'
import { whyNoBed } from './tools.js'

let said = false

function skipWithoutBed(test: Mocha.Context): void {
  const reason = whyNoBed()
  if (reason === null) return
  if (!said) console.log(`    skipped because the test bed is not available: ${reason}`)
  said = true
  test.skip()
}

/** Takes a measurement on a bed of its own, before the tests of a group compare theirs with it. Call this in a `describe`. */
export function baseline(measure: (bed: Bed, flock: Flock) => Promise<number>): () => number {
  let measured = Number.NaN
  before('the baseline', async function () {
    skipWithoutBed(this)
    const bed = new Bed()
    const flock = new Flock(bed)
    try {
      measured = await measure(bed, flock)
    } finally {
      await bed.remove()
      flock.remove()
    }
  })
  return () => measured
}

/** Call this in a `describe`. The bed exists while a test is running. */
export function onBed(): () => Bed {
  let bed: Bed | null = null
  beforeEach(function () {
    skipWithoutBed(this)
    bed = new Bed()
  })
  afterEach(async function () {
    const story = MeshPeer.story()
    if (this.currentTest?.isFailed()) console.log(story)
    await bed?.remove()
    bed = null
  })
  return () => bed as Bed
}

/** The changes of a run's members, and its last events, which show where a test that timed out was waiting. */
function storyIn(events: string): string {
  const lines = readFileSync(events, 'utf8').split('\n')
  const changes = lines.filter((line) =>
    /"type":"(leader|voters|joined|left|warning|peer-finished)"/.test(line),
  )
  return [...changes.slice(-100), '...', ...lines.slice(-30)].map((line) => line.slice(0, 300)).join('\n')
}

/**
 * Creates an empty folder for every test of a group, and removes it afterwards. Call this in a `describe`.
 */
export function ownFolder(): () => string {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-bed-'))
  })
  afterEach(function () {
    if (this.currentTest?.isFailed())
      for (const events of globSync(join(folder, 'runs/*/events.jsonl'))) console.log(storyIn(events))
    rmSync(folder, { recursive: true, force: true })
  })
  return () => folder
}

/** Runs whole peers on the group's test bed. Call this after `onBed`. */
export function flockOn(bed: () => Bed): () => Flock {
  let flock: Flock | null = null
  beforeEach(() => {
    flock = new Flock(bed())
  })
  // By now the bed has been removed, along with everything that ran there.
  afterEach(function () {
    if (process.env.STORY)
      writeFileSync(process.env.STORY, (flock?.records ?? []).map((r) => JSON.stringify(r)).join('\n'))
    if (this.currentTest?.isFailed()) console.log(flock?.story())
    flock?.remove()
    flock = null
  })
  return () => flock as Flock
}
