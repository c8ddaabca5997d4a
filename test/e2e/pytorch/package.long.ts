// skein's Python package under real PyTorch: groups compute what one process does.
import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { copyOf } from '../../../src/base/vectors.js'
import { loopLaunch } from '../../../src/training/external/launches.js'
import { LoopTrainer } from '../../../src/training/external/loop-trainer.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { packageFolder } from '../../../src/training/external/python.js'
import { tinySetup } from '../../training/engine/setup.js'
import { helper, python, runPython, torchrun } from './environment.js'

describe("skein's Python package", () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-package-'))
  after(() => rmSync(folder, { recursive: true, force: true }))

  it('shuffles, follows schedules, digests and loads checkpoints', () => void runPython([helper('parts.py')]))

  /** Two rounds from parameters that the program does not have. @param waitMs between them */
  async function rounds(command: readonly string[], waitMs = 0, env = {}) {
    const program = await TrainerProgram.start({ ...loopLaunch(command, null, folder), env })
    const trainer = new LoopTrainer(program, tinySetup(), (text) =>
      assert.match(text, /run is over|after-the-end|started again/),
    )
    try {
      const theta = Float32Array.from({ length: trainer.info.parameters }, (_, i) => Math.sin(i + 1) / 3)
      const gradients: number[] = []
      for (const ms of [0, waitMs]) {
        await pause(ms)
        const { gradient } = await trainer.train({ theta, shard: 0, position: 0, steps: 5 }, () => {})
        gradients.push(...(await copyOf(gradient)))
      }
      const ahead = await stepAhead(trainer, theta)
      await trainer.finish(theta.fill(0.5), true)
      return { gradients: [...gradients, ...ahead], ahead, tensors: program.hello.tensors }
    } finally {
      await trainer.close()
    }
  }

  /** The pseudo-gradient of a round whose only step was taken before it, from other parameters. */
  async function stepAhead(trainer: LoopTrainer, theta: Float32Array): Promise<number[]> {
    const planned = (steps: number) => {
      const plan = { intervals: [{ position: 0, steps }], rates: { from: 0, to: 0, warmed: 0 } }
      return { shard: 0, position: 0, steps, plan }
    }
    trainer.patienceMs = 0
    await trainer.train({ ...planned(2), theta }, () => {})
    await new Promise((resolve) => {
      trainer.onValidated = resolve
    })
    const { gradient } = await trainer.train({ ...planned(1), theta: theta.map((value) => -value) }, () => {})
    return [...(await copyOf(gradient))]
  }

  let alone: Awaited<ReturnType<typeof rounds>>
  before(async () => {
    alone = await rounds([python, helper('same_batch.py'), 'plain'])
  })

  it("shares tied weights once, no frozen ones, and ends its block with the run's model", () => {
    assert.equal(alone.gradients.length, 3 * (49 + 7 + 7 + 21 + 3))
    assert.ok(Math.max(...alone.gradients) > 0.03)
    assert.match(readFileSync(join(folder, 'output.log'), 'utf8'), /first bias 0\.5\n/)
  })

  it('adds a step that it took ahead to the start of the next round', () => {
    // A step of AdamW moves a parameter by about its rate of 0.01 at most.
    const largest = Math.max(...alone.ahead.map(Math.abs))
    assert.ok(largest > 0.002 && largest < 0.02, `${largest}`)
  })

  // The wait is longer than the timeout of the group's collectives.
  for (const [way, waitMs] of [
    ['ddp', 10_000],
    ['fsdp', 0],
  ] as const)
    it(`gives the pseudo-gradient of one process with the same batch, from two ranks with ${way}`, async () => {
      const { gradients, tensors } = await rounds([...torchrun(2), helper('same_batch.py'), way], waitMs)
      assert.deepEqual(tensors, alone.tensors)
      const apart = Math.max(...gradients.map((value, i) => Math.abs(value - alone.gradients[i])))
      assert.ok(apart < 1e-5, `${apart}`)
    })

  describe('as rank 0 of eight with FSDP2', () => {
    async function assertRules(env = {}): Promise<void> {
      await rounds([python, helper('fake_group.py')], 0, env)
      const [, counts] = [...readFileSync(join(folder, 'output.log'), 'utf8').matchAll(/on NCCL: (.*)/g)].at(
        -1,
      )!
      const { all_gather_into_tensor: gathers, ...others } = JSON.parse(counts)
      assert.ok(gathers > 0)
      // Four rounds and the end each load three tensors.
      assert.deepEqual(others, { broadcast_: 15 }, 'a tensor is sent twice')
    }

    it("keeps NCCL's rules", () => assertRules())

    for (const [mistake, file, right, wrong, failure] of [
      [
        "messages in the script's group",
        'link',
        'group=cpu_group()',
        'group=None',
        /CPU tensor in c10d.broadcast/,
      ],
      [
        'shards gathered on the CPU',
        'theta',
        '.to(tensor.device_mesh.device_type)',
        '',
        /CPU tensor in .*all_gather/,
      ],
    ] as const)
      it(`would fail with ${mistake}`, async () => {
        const copy = join(folder, 'planted')
        cpSync(packageFolder, copy, { recursive: true })
        const path = join(copy, 'skein', `${file}.py`)
        writeFileSync(path, readFileSync(path, 'utf8').replace(right, wrong))
        await assert.rejects(assertRules({ PYTHONPATH: copy }), failure)
      })
  })

  it('has the same base in 16 bits, and does not take rounding for progress', async () => {
    const { gradients, tensors } = await rounds([python, helper('same_batch.py'), 'plain', 'bf16'])
    assert.deepEqual(tensors, alone.tensors)
    assert.deepEqual([...new Set(gradients)], [0])
  })
})
