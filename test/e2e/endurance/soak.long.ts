// The soak test: five machines in three clusters fine-tune a tiny model with the installed package and its defaults,
// while they slow down, sleep, crash, join late, and once all stop for the night.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { uniform } from '../../../src/base/random.js'
import { median } from '../../../src/base/statistics.js'
import { recordsOf, roundsIn, timeOf } from '../../../src/protocol/records.js'
import type { Bed } from '../../network/bed/bed.js'
import { onBed } from '../../network/bed/on-bed.js'
import { chatModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { install } from '../../support/installed-package.js'
import { Machine } from './machine.js'

const { SKEIN_SOAK_SEEDS = '1', SKEIN_SOAK_MINUTES = '15' } = process.env
const minuteMs = 60_000
const runMs = Number(SKEIN_SOAK_MINUTES) * minuteMs
/** Only ends a wait that would never end. Tests in virtual time check how soon a machine trains again. */
const patienceMs = 5 * minuteMs

/** The north has public addresses. The south and the east are each behind a NAT router with 20 Mbit/s. */
function machinesOn(bed: Bed, skein: string, folder: string): Machine[] {
  bed.network('north', '45.0.0')
  for (const [i, home] of ['south', 'east'].entries()) {
    bed.network(home, `192.168.${i + 1}`)
    bed.rate(bed.nat(`${home}-router`, 'preserving', home, 'north', i + 1), 20)
  }
  const networks = { wren: 'north', anser: 'north', branta: 'south', cygnus: 'south', dunlin: 'east' }
  return Object.entries(networks).map(
    ([name, network], i) => new Machine(bed, bed.host(name, network, 10 + i), skein, join(folder, name)),
  )
}

/** Enough conversations that the model cannot memorize them, which would end the run early. */
function writeChats(path: string): string {
  const chat = (i: number) => JSON.stringify({ prompt: `Goose ${i}?`, completion: `It follows ${i + 1}.` })
  writeFileSync(path, Array.from({ length: 30_000 }, (_, i) => chat(i)).join('\n'))
  return path
}

/** Waits until `missing` returns nothing. */
async function until(what: string, missing: () => readonly string[]): Promise<void> {
  const began = Date.now()
  for (; missing().length > 0; await setTimeout(5_000))
    if (Date.now() - began > patienceMs) assert.fail(`${what}: still waiting for ${missing().join(', ')}`)
  console.log(`      ${what} after ${Math.round((Date.now() - began) / 1000)} s`)
}

const recordsIn = (machines: readonly Machine[]) => machines.flatMap((machine) => machine.records())

/** Waits until a round of every machine has been applied. */
function allTrain(event: string, machines: readonly Machine[]): Promise<void> {
  const since = Date.now()
  return until(`${event}; all train`, () => {
    const applied = recordsOf(recordsIn(machines), 'applied').filter((record) => timeOf(record) > since)
    const workers = applied.flatMap(roundsIn).map(({ worker }) => worker)
    return machines.map(({ name }) => name).filter((name) => !workers.includes(name))
  })
}

/** A line may come back with every fault, but not more than once a minute. Progress lines differ in their numbers. */
function assertNoRepeatedLine({ name, lines }: Machine): void {
  const counts = new Map<string, number>()
  for (const text of lines.map((line) => line.replace(/^[\s\d:]+/, '')).filter(Boolean))
    counts.set(text, (counts.get(text) ?? 0) + 1)
  const repeated = [...counts].filter(([, count]) => count > runMs / minuteMs)
  assert.deepEqual(repeated, [], `${name} repeats itself`)
}

/** Compares the last third of each process's life with the middle one, as heaps and engines warm up in the first. */
function assertFlatMemory({ name, memory }: Machine): void {
  for (const samples of memory.filter(({ length }) => length >= 30)) {
    const third = Math.floor(samples.length / 3)
    const [middle, last] = [samples.slice(third, -third), samples.slice(-third)].map(
      (part) => median(part) / 1e6,
    )
    const growth = `${name} went from ${Math.round(middle)} to ${Math.round(last)} MB`
    console.log(`      ${growth}`)
    assert.ok(last < 1.25 * middle, growth)
  }
}

describe('Five machines in three clusters', function () {
  this.timeout(runMs + 3 * patienceMs)
  const bed = onBed()
  let [folder, skein] = ['', '']
  let machines: Machine[] = []
  let sampling: NodeJS.Timeout | undefined
  let hasFailed = false

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-soak-'))
    skein = install(folder)
  })
  afterEach(function () {
    clearInterval(sampling)
    hasFailed ||= this.currentTest?.isFailed() ?? false
    for (const machine of machines) writeFileSync(`${machine.folder}.log`, machine.lines.join('\n'))
  })
  after(() => {
    if (hasFailed) console.log(`    the machines' folders and output are in ${folder}`)
    else rmSync(folder, { recursive: true })
  })

  for (const seed of SKEIN_SOAK_SEEDS.split(',').map(Number))
    it(`keep training through everyday faults, and end with the same model (seed ${seed})`, async () => {
      let draws = 0
      const shuffled = <Item>(items: readonly Item[]): Item[] =>
        items
          .map((item) => ({ item, key: uniform(seed, draws++) }))
          .sort((a, b) => a.key - b.key)
          .map(({ item }) => item)
      const here = join(folder, `seed-${seed}`)
      const model = await saveModel(join(here, 'model'), chatModel)
      machines = machinesOn(bed(), skein, here)
      sampling = setInterval(() => {
        for (const machine of machines) machine.sampleMemory()
      }, 10_000)
      const [founder, ...friends] = machines
      const resume = (machine: Machine) => machine.start(machine === founder ? 'up' : 'join', '--resume')

      const endsAt = Date.now() + runMs
      const job = ['--from', model, '--corpus', writeChats(join(here, 'chats.jsonl'))]
      founder.start('up', 'finetune', ...job, '--listen', '0.0.0.0', '--for', `${SKEIN_SOAK_MINUTES}m`)
      const ticket = () => /skein1\w{20,}/.exec(founder.lines.join(' '))?.[0] ?? ''
      await until('there is a ticket', () => (ticket() === '' ? [founder.name] : []))
      const [late, ...early] = shuffled(friends)
      for (const friend of early) friend.start('join', ticket(), '--name', friend.name)
      await allTrain('three friends joined', [founder, ...early])
      late.start('join', ticket(), '--name', late.name)
      await allTrain(`${late.name} joined late`, machines)

      const faults = Object.entries({
        'was slow': (machine: Machine) => machine.slowDown(minuteMs),
        slept: (machine: Machine) => machine.suspend(minuteMs),
        crashed: async (machine: Machine) => {
          await machine.powerOff()
          await setTimeout(minuteMs / 3)
          resume(machine)
        },
      })
      let planned: typeof faults = []
      const injectFaultsUntil = async (time: number) => {
        while (Date.now() < time) {
          if (planned.length === 0) planned = shuffled(faults)
          const [[what, inject], [machine]] = [planned.pop() ?? assert.fail(), shuffled(machines)]
          await inject(machine)
          await allTrain(`${machine.name} ${what}`, machines)
        }
      }
      await injectFaultsUntil(endsAt - 0.6 * runMs)

      assert.equal(await founder.run('stop', founder.folder, '--everywhere'), 0)
      await Promise.all(machines.map(({ ended }) => ended))
      for (const machine of shuffled(machines)) {
        resume(machine)
        await setTimeout(5_000)
      }
      await allTrain('all stopped and resumed', machines)
      await injectFaultsUntil(endsAt - 4 * minuteMs)

      for (const { name, ended } of machines) assert.equal(await ended, 0, name)
      const records = recordsIn(machines)
      const [{ ok, versions }] = recordsOf(records, 'run-finished')
      assert.ok(ok)
      assert.equal(new Set(recordsOf(records, 'joined').map(({ cluster }) => cluster)).size, 3)
      assert.deepEqual(
        recordsOf(records, 'refused').filter(
          ({ what, from }) => what === 'peer' && machines.some(({ name }) => name === from),
        ),
        [],
      )
      const final = recordsOf(records, 'digest').filter(({ version }) => version === versions)
      assert.equal(new Set(final.map(({ peer }) => peer)).size, machines.length)
      assert.equal(new Set(final.map(({ digest }) => digest)).size, 1)
      for (const machine of machines) assertFlatMemory(machine)
      for (const machine of machines) assertNoRepeatedLine(machine)
    })
})
