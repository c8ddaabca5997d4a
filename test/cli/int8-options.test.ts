// From the command line to the engine: `--int8`, `--max-memory`, and the number of peers on a machine.

import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from 'commander'
import { UserError } from '../../src/base/user-error.js'
import { addUp } from '../../src/cli/commands/up.js'
import type { CommandContext } from '../../src/cli/context.js'
import type { Io } from '../../src/cli/io.js'
import { planLaunch } from '../../src/cli/launch/launch-plan.js'
import { localPeer } from '../../src/cli/launch/peer-plan.js'
import type { Dataset } from '../../src/peer/dataset/dataset.js'
import type { PeerOptions } from '../../src/peer/options/peer-options.js'
import { trainerSetup } from '../../src/peer/setup.js'
import { runSchema } from '../../src/protocol/swarmfile/run-schema.js'
import { int8Checks } from '../../src/training/engine/int8/choice.js'
import { PLANNED_SHARE } from '../../src/training/engine/memory/available-memory.js'
import { openPlanned } from '../../src/training/engine/open-engine.js'
import type { Model } from '../../src/training/model/model.js'
import { withOwnCache } from '../support/own-cache.js'
import { smallLlama, withAdapters } from '../training/model/with-adapters.js'
import { answer } from './answers.js'

describe('Int8 products follow the command line', () => {
  const cache = withOwnCache()
  const run = runSchema.parse({ inner: { method: 'adamw' } })
  const checks = { ...int8Checks, isLargeEnough: () => true, measureSpeedup: async () => 2 }
  let model: Model
  const newFolder = () => mkdtempSync(join(cache(), 'run-'))

  before(async () => {
    // With a base in 4 bits and short rows, int8 needs clearly more memory than float32.
    const whole = smallLlama({ width: 128, hidden: 128, layers: 2, context: 2 })
    ;({ model } = await withAdapters(whole, { baseBits: 4 }))
  })

  const common = ['--engine', 'onnx-cpu', '--threads', '1']

  async function ofJoin(...flags: string[]): Promise<PeerOptions> {
    let options: PeerOptions | undefined
    const runPeer = async (given: PeerOptions) => {
      options = given
      throw new UserError('usage', 'only the options are needed', 'go on')
    }
    const args = ['join', '/ip4/127.0.0.1/tcp/1', '--name', 'ada', '--out', newFolder(), ...common, ...flags]
    const { stderr } = await answer(args, { loadPeer: async () => runPeer })
    return options ?? assert.fail(stderr)
  }

  /** What `up` plans for the first of these peers. */
  async function ofUp(local: readonly string[], ...flags: string[]): Promise<PeerOptions> {
    const program = new Command()
    addUp(program, {} as CommandContext, () => {})
    const [command] = program.commands
    command.parseOptions([...common, ...flags])
    return { ...localPeer(await planLaunch(command, 'solo', {} as Io), local[0], local), folder: newFolder() }
  }

  /** No peer is started. @param usable memory of the machine that plans may take */
  async function engineOf(options: Promise<PeerOptions>, usable = 1e10) {
    const figures = { model, shardSizes: [1], scheduleSteps: [1], tokensPerStep: 2 }
    const setup = trainerSetup({ run, allowsInt8: true }, {} as Dataset, figures, await options)
    const machine = {
      platform: 'linux',
      main: () => usable,
      total: () => usable / PLANNED_SHARE,
      ofGpu: () => null,
    } as const
    return openPlanned(
      setup,
      { ...setup, model, options: run.inner, batch: 1 },
      undefined,
      null,
      machine,
      checks,
    )
  }

  it('of join, and give way to float32 if --max-memory has no room for them', async () => {
    const { memory } = await engineOf(ofJoin('--int8', 'off'))
    assert.equal(memory!.int8, undefined)
    const tight = await engineOf(ofJoin('--max-memory', `${(memory!.total + 10) / 1e9}`))
    assert.match(tight.reason, /^no int8: there is no room in memory/)
    assert.deepEqual([tight.int8, tight.memory!.total], [undefined, memory!.total])
  })

  it('of up, whose peers plan together and count their common files once', async () => {
    const pair = ['wren', 'lark']
    assert.equal((await engineOf(ofUp(pair, '--int8', 'off'))).int8, undefined)
    const { total, base, int8, validation } = (await engineOf(ofUp(['wren']))).memory!
    const together = 2 * total - base! - int8! - validation!
    assert.match((await engineOf(ofUp(pair), together + 10)).reason, /^int8 products/)
    assert.match((await engineOf(ofUp(pair), together - 10)).reason, /^no int8: there is no room in memory/)
  })
})
