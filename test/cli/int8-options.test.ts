// From the command line to the engine: `--int8`, `--max-memory`, and the number of peers on a machine.

import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from 'commander'
import { UserError } from '../../src/base/user-error.js'
import { addUp } from '../../src/cli/commands/up.js'
import type { CommandContext } from '../../src/cli/context.js'
import { peerArguments } from '../../src/cli/launch/peer-arguments.js'
import type { RunOptions } from '../../src/cli/options/run-options.js'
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

  const ofJoin = (...flags: string[]) => [
    'join',
    '/ip4/127.0.0.1/tcp/1',
    '--name',
    'ada',
    '--out',
    newFolder(),
    ...flags,
  ]

  /** The command that `up` runs for the first of these peers. */
  function ofUp(local: readonly string[], ...flags: string[]): string[] {
    const program = new Command()
    addUp(program, {} as CommandContext, () => {})
    const [command] = program.commands
    command.parseOptions(flags)
    const invocation = { command, operands: ['solo'], options: command.opts<RunOptions>() }
    return peerArguments(invocation, local[0], newFolder(), local, false).filter(
      (one) => one !== '--report-to-parent',
    )
  }

  /** No peer is started. @param usable memory of the machine that plans may take */
  async function engineOf(args: readonly string[], usable = 1e10) {
    let options: PeerOptions | undefined
    const runPeer = async (given: PeerOptions) => {
      options = given
      throw new UserError('usage', 'only the options are needed', 'go on')
    }
    const { stderr } = await answer([...args, '--engine', 'onnx-cpu', '--threads', '1'], {
      loadPeer: async () => runPeer,
    })
    const figures = { model, shardSizes: [1], scheduleSteps: [1], tokensPerStep: 2 }
    const setup = trainerSetup(
      { run, allowsInt8: true },
      {} as Dataset,
      figures,
      options ?? assert.fail(stderr),
    )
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
