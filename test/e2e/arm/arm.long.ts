// An emulated Arm machine computes what an x86 machine does, and trains in one run with it.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { constants, setPriority } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { realMain, script } from '../../cli/processes.js'
import { flockOn, onBed } from '../../network/bed/on-bed.js'
import { assertSameDigests } from '../../peer/same-digests.js'
import { withOwnCache } from '../../support/own-cache.js'
import { relativeDifference } from '../../training/model/backend.js'
import { EmulatedArm, processors } from './emulated-arm.js'
import type { Computed } from './gradients.js'

describe('An Arm machine', function () {
  this.timeout(20 * 60_000)
  const cache = withOwnCache()
  let arm: EmulatedArm
  before(() => {
    arm = new EmulatedArm()
    arm.install()
    arm.installProject()
  })
  after(() => arm.remove())

  describe('computes the gradients of x86 in float32 and int8', () => {
    const program = script('../e2e/arm/gradients.js')
    let x86: Computed
    /** Each machine has a cache of its own, so that it quantizes the base itself. */
    async function computedOn(machine: string, node: string, path: string): Promise<Computed> {
      const env = { ...process.env, XDG_CACHE_HOME: join(cache(), machine) }
      return JSON.parse((await promisify(execFile)(node, [path], { env })).stdout)
    }
    before(async () => {
      x86 = await computedOn('x86', process.execPath, program)
    })

    for (const processor of processors)
      it(`on the processor ${processor}`, async () => {
        const { arch, exactRange, gradients } = await computedOn(
          processor,
          arm.node(processor),
          arm.copyOf(program),
        )
        assert.deepEqual([x86.arch, arch, exactRange], ['x64', 'arm64', 'full'])
        const float32 = relativeDifference(gradients.float32, x86.gradients.float32)
        // Every x86 is exact in the reduced range. Arm chooses the full one, which is compared with float32.
        const int8 = relativeDifference(gradients.reduced, x86.gradients.reduced)
        const rounding = relativeDifference(gradients.full, x86.gradients.float32)
        console.log(`        differences: ${JSON.stringify({ float32, int8, rounding })}`)
        assert.ok(float32 < 1e-5)
        assert.ok(int8 < 1e-5)
        assert.ok(rounding > 1e-4 && rounding < 0.05)
      })
  })

  describe('in a run that x86 leads', () => {
    const bed = onBed()
    const flock = flockOn(bed)

    it('has its rounds applied, and computes the same bits from the rounds of both', async () => {
      bed().network('lan', '192.168.5')
      const [here, there] = [bed().host('x86', 'lan', 2), bed().host('arm', 'lan', 3)]
      // Rounds are rare and the run has no end, so the emulated peer keeps up, and can take as long as it needs.
      const run = {
        startPeers: 2,
        localSteps: 2,
        compression: { codec: 'int4' },
        stop: { versions: 1_000_000 },
      }
      const file = flock().swarm('mixed', ['x86', 'arm'], run, { secondsPerStep: [8] })
      const founder = flock().start(here, 'x86', ['peer', file])
      const emulated = { ...there, skein: [arm.node(), arm.copyOf(realMain)] as const }
      const joiner = flock().start(emulated, 'arm', ['peer', file, '--ticket', await flock().ticketOf('x86')])
      // Emulation is so slow that with only a part of a core, the peer could not answer heartbeats in time.
      setPriority(joiner.process.pid!, constants.priority.PRIORITY_HIGH)

      const ends = [founder, joiner].map(async ({ name, ended }) => `${name} ended: ${(await ended).stderr}`)
      assert.equal(await Promise.race([trainTogether(), ...ends]), undefined)
      assertSameDigests(flock().records)
      flock().assertKept()
    })

    /** Waits until both have applied two rounds of each, which fill the buffer of the outer optimizer. */
    async function trainTogether(): Promise<void> {
      const digestAt = (name: string, least: number) =>
        flock().next('digest', ({ peer, version }) => peer === name && version >= least)
      // The joiner fetches its first state, and computes the later ones.
      let { version } = await digestAt('arm', 0)
      for (const name of ['arm', 'x86', 'arm', 'x86'])
        ({ version } = await flock().next(
          'applied',
          (record) => record.worker === name && record.version > version,
        ))
      await digestAt('x86', (await digestAt('arm', version)).version)
    }
  })
})
