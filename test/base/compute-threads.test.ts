// The default number of compute threads, on descriptions of common machines.
import assert from 'node:assert/strict'
import { computeThreads, computeThreadsOn } from '../../src/base/node/compute-threads.js'
import { availableCores } from '../../src/base/node/cores.js'

interface Linux {
  /** The first cores have two hyperthreads each, and the others one. */
  readonly paired?: number
  readonly single?: number
  readonly atoms?: string
  readonly capacities?: readonly number[]
  readonly allowed?: string
  readonly available?: number
}

function onLinux({ paired = 0, single = 0, atoms, capacities, allowed = '0-255', available }: Linux): number {
  const logical = 2 * paired + single
  const files: Record<string, string | undefined> = {
    '/proc/self/status': `Cpus_allowed:\tffff\nCpus_allowed_list:\t${allowed}\nMems_allowed_list:\t0\n`,
    '/sys/devices/cpu_atom/cpus': atoms,
  }
  for (let id = 0; id < logical; id++) {
    const folder = `/sys/devices/system/cpu/cpu${id}`
    files[`${folder}/topology/thread_siblings_list`] = id < 2 * paired ? `${id & ~1}-${id | 1}\n` : `${id}\n`
    files[`${folder}/cpu_capacity`] = capacities && `${capacities[id]}\n`
  }
  const read = (path: string) => files[path] ?? null
  return computeThreadsOn({
    platform: 'linux',
    read,
    run: () => assert.fail(),
    available: available ?? logical,
  })
}

const printing = (platform: NodeJS.Platform, output: string) =>
  computeThreadsOn({ platform, read: () => null, run: () => output, available: 64 })

describe('Compute threads', () => {
  it('leave out hyperthreads and efficiency cores on Linux', () => {
    assert.equal(onLinux({ paired: 8 }), 8)
    assert.equal(onLinux({ paired: 8, single: 16, atoms: '16-31\n' }), 8)
    assert.equal(onLinux({ single: 6, capacities: [400, 400, 400, 870, 870, 1024] }), 3)
  })

  it('use efficiency cores if there are few others', () => {
    assert.equal(onLinux({ paired: 2, single: 8, atoms: '4-11\n' }), 10)
    assert.equal(onLinux({ paired: 8, single: 16, atoms: '16-31\n', allowed: '16-19' }), 4)
  })

  it('stay within the affinity and the quota of the process', () => {
    assert.equal(onLinux({ paired: 32, allowed: '0-3,8,10' }), 4)
    assert.equal(onLinux({ paired: 32, available: 3 }), 3)
    assert.ok(computeThreads() >= 1 && computeThreads() <= availableCores())
  })

  it('are the performance cores of a Mac', () => {
    const level = (index: number, cores: number, name: string) =>
      `hw.perflevel${index}.physicalcpu: ${cores}\nhw.perflevel${index}.name: ${name}\n`
    assert.equal(
      printing('darwin', `${level(0, 4, 'Performance')}${level(1, 6, 'Efficiency')}hw.physicalcpu: 10\n`),
      4,
    )
    assert.equal(printing('darwin', 'hw.logicalcpu: 12\nhw.physicalcpu: 6\n'), 6)
  })

  it('are the cores with hyperthreads on Windows, or all if none has them', () => {
    const socket = (cores: number, logical: number) =>
      `\r\nNumberOfCores             : ${cores}\r\nNumberOfLogicalProcessors : ${logical}\r\n`
    assert.equal(printing('win32', socket(14, 20)), 6)
    assert.equal(printing('win32', socket(8, 16).repeat(2)), 16)
    assert.equal(printing('win32', socket(12, 12)), 12)
  })

  it('are all logical processors if the system does not describe them', () => {
    for (const platform of ['linux', 'darwin', 'win32', 'freebsd'] as const)
      assert.equal(printing(platform, ''), 64)
  })
})
