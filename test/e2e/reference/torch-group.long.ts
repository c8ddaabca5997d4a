// Teams whose trainers add up their gradients with gloo, on loopback. The same code runs NCCL on GPUs.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { copyOf } from '../../../src/base/vectors.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { meeting } from '../../../src/protocol/ports/group.js'
import type { Round } from '../../../src/protocol/ports/trainer.js'
import { syntheticTokens } from '../../../src/training/engine/checks/self-check.js'
import { freshInner, infoOf } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { LocalTrainer } from '../../../src/training/engine/local-trainer.js'
import { describeModel, enginesIn } from '../../../src/training/engine/torch/torch-engine.js'
import { trainerLaunch } from '../../../src/training/external/launches.js'
import type { TrainerProgram } from '../../../src/training/external/program.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { LocalTeam } from '../../peer/runtime/local-team.js'
import { tinySetup } from '../../training/engine/setup.js'
import { relativeDifference } from '../../training/model/backend.js'
import { fileOf } from './python.js'
import { startRanks } from './torch-python.js'

const tiny = tinySetup()
const setup = { ...tiny, inner: { ...tiny.inner, method: 'muon' as const, epsilon: 1e-4 } }
const model = llama(resolveLlama({ preset: 'nano', context: 12, layers: 3 }, setup.tokens.vocabulary))
const theta = model.initial(1)
const control = { isAborted: () => false, sleep() {}, onStep() {} }
const STEPS = 3

const descendantsOf = (pid: number): number[] =>
  (readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [])
    .map(Number)
    .flatMap((child) => [child, ...descendantsOf(child)])

const programs: TrainerProgram[] = []

async function trainerWith(ranks: number) {
  const before = descendantsOf(process.pid)
  const program = await startRanks(ranks)
  programs.push(program)
  const engine = await (await enginesIn(program, 1, false))(model, setup.inner)
  const warnings: string[] = []
  const inUse = new EngineInUse(
    engine,
    () => assert.fail('it has failed'),
    (warning) => warnings.push(warning),
  )
  const pids = descendantsOf(process.pid).filter((pid) => !before.includes(pid))
  return { engine, pids, warnings, trainer: new LocalTrainer(inUse, model, setup) }
}

const closeAll = () => Promise.all(programs.splice(0).map((program) => program.close()))

describe('A team of three machines, of which one has two ranks', () => {
  const members: Awaited<ReturnType<typeof trainerWith>>[] = []
  before(async () => {
    for (const ranks of [1, 2, 1]) members.push(await trainerWith(ranks))
  })
  after(closeAll)

  let team: LocalTeam
  beforeEach(async () => {
    team = new LocalTeam(members.length, realWorld, { startMs: 20_000, waitMs: 4_000 }, undefined, (i) => ({
      trainer: {
        info: infoOf(members[i].engine, model),
        meet: (request) => members[i].trainer.meet(request),
      },
      ...{ proofOf: String, addressTowards: () => '127.0.0.1', now: realWorld.now, warn: assert.fail },
    }))
    for (const { trainer } of members) await trainer.restore(freshInner(theta.length))
  })

  let rounds = 0
  /** Each member reads other rows, unless `changes` says otherwise. @param onStep is told of the first member's steps */
  function share(
    places: readonly number[],
    changes: Partial<Pick<Round, 'theta'>>[] = [],
    onStep = (_: { step: number }) => {},
  ) {
    const which = { team: ++rounds, ids: places.map((i) => team.ids[i]) }
    return places.map(async (i) => {
      const round = { theta, shard: 0, position: 10 * i, scheduled: 0, steps: STEPS, ...changes[i] }
      const exchange = team.open(i, round, which)
      await exchange.meet()
      const { gradient } = await members[i].trainer.train(exchange.joinedBy(round), {
        ...control,
        ...(i === 0 && { onStep }),
      })
      return { moved: await copyOf(gradient), report: exchange.end() }
    })
  }

  async function assertShares(places: readonly number[]): Promise<void> {
    for (const i of places) await members[i].trainer.restore(freshInner(theta.length))
    const results = await Promise.all(share(places))
    for (const { moved, report } of results) {
      assert.ok(relativeDifference(moved, results[0].moved) < 1e-4)
      assert.deepEqual([report.backend, report.steps, report.isBroken], ['gloo', STEPS, undefined])
    }
  }

  it('ends a round with the same model everywhere, and sends no gradient through its peers', async () => {
    await assertShares([0, 1, 2])
    assert.deepEqual(
      new Set(team.sent.map(({ message }) => message.type)),
      new Set(['offer', 'entry', 'leave']),
    )
  })

  it('adds up the gradient that one machine gets from all the rows, and divides Muon without changing it', async () => {
    const tokens = syntheticTokens(model, 5)
    const sessions = members.map(({ engine }) => engine.train(theta, freshInner(theta.length)))
    const store = {}
    const plan = { ranks: [1, 2], address: '127.0.0.1', seconds: 60 }
    await Promise.all(
      [0, 1].map((place) =>
        meeting(members[place].engine.meet!, { ...plan, place }, (own) => Object.assign(store, own)),
      ),
    )
    const parts = [tokens.subarray(0, 2 * model.rowLength), tokens.subarray(2 * model.rowLength)]
    const sums = await Promise.all(
      parts.map((part, i) => sessions[i].share!(part, { seconds: 60, isLast: i === 1 })),
    )
    const alone = await sessions[2].step(tokens, 0.01)
    const expected = await sessions[2].read()
    for (const [i, sum] of sums.entries()) {
      assert.ok('members' in sum)
      assert.deepEqual(
        sum.members.map(({ targets, isLast }) => [targets, isLast]),
        [
          [24, false],
          [36, true],
        ],
      )
      assert.ok(Math.abs(sum.norm / alone.norm - 1) < 5e-3)
      assert.ok(Math.abs(0.4 * sum.members[0].loss + 0.6 * sum.members[1].loss - alone.loss) < 1e-5)
      await sessions[i].adopt!(sum, 0.01)
      assert.ok(relativeDifference((await sessions[i].read()).inner.m, expected.inner.m) < 1e-2)
    }
    assert.ok(relativeDifference((await sessions[1].read()).theta, (await sessions[0].read()).theta) < 1e-6)
  })

  it('listens only on loopback', async () => {
    await assertShares([0, 1, 2])
    const lines = execFileSync('ss', ['-Hltnp'], { encoding: 'utf8' }).split('\n')
    const own = lines.filter((line) =>
      members.some(({ pids }) => pids.some((pid) => line.includes(`pid=${pid},`))),
    )
    assert.ok(own.length >= 4)
    for (const line of own) assert.match(line.split(/\s+/)[3], /^127\.0\.0\.1:/)
  })

  it('takes its own steps if a gradient is corrupt, which reaches no other model', async () => {
    const broken = { theta: theta.map((value) => 30 * value) }
    const [first] = await Promise.all(share([0, 1, 2], [{}, {}, broken]))
    assert.deepEqual([first.report.corrupt, first.report.isBroken], [[2], true])
    await members[0].trainer.restore(freshInner(theta.length))
    const alone = await members[0].trainer.train({ theta, shard: 0, position: 0, steps: STEPS }, control)
    assert.equal(relativeDifference(first.moved, await copyOf(alone.gradient)), 0)
  })

  it('finishes its round while a member is stopped, goes on in a new group, and takes that member back', async () => {
    const signal = (name: string) => members[2].pids.map((pid) => process.kill(pid, name))
    const [first, second, stopped] = share([0, 1, 2], [], ({ step }) => step === 1 && signal('SIGSTOP'))
    try {
      for (const { report } of await Promise.all([first, second])) assert.equal(report.isBroken, true)
      await assertShares([0, 1])
    } finally {
      signal('SIGCONT')
    }
    await stopped
    await assertShares([0, 1, 2])
  })

  it('finishes its round if a member dies, and goes on in a new group', async () => {
    const own = await trainerWith(1)
    const kept = members.splice(2, 1, own)
    const kill = ({ step }: { step: number }) => step === 1 && process.kill(own.pids[0], 'SIGKILL')
    const ends = await Promise.allSettled(share([0, 1, 2], [], kill))
    members.splice(2, 1, ...kept)
    assert.deepEqual(
      ends.map((end) => end.status === 'fulfilled' && end.value.report.isBroken),
      [true, true, false],
    )
    await assertShares([0, 1])
  })
})

describe('The step of the engine torch', () => {
  const given = process.env
  afterEach(() => {
    process.env = given
    return closeAll()
  })

  it('sends the later blocks while it still computes the earlier ones', () => {
    const { command, env } = trainerLaunch(null, null, 1, '')
    const input = JSON.stringify(describeModel(model, setup.inner))
    const output = execFileSync(command[0], [fileOf('overlap.py')], {
      env: { ...process.env, ...env },
      input,
    })
    const { blocksDone, sent } = JSON.parse(`${output}`)
    assert.deepEqual([...new Set(blocksDone)], [0, 1, 2, 3].slice(blocksDone[0]))
    assert.ok(blocksDone[0] <= 1)
    assert.equal(sent, theta.length)
  })

  it('trains without a compiler, and says so in one line', async () => {
    process.env = {
      ...given,
      SKEIN_TORCH_COMPILE: '1',
      CXX: 'no-such-compiler',
      TORCHINDUCTOR_FORCE_DISABLE_CACHES: '1',
    }
    const { trainer, warnings } = await trainerWith(1)
    assert.ok((await trainer.calibrate(theta)) > 0)
    assert.equal(warnings.length, 1)
    assert.match(
      warnings[0],
      /^PyTorch could not compile the step, so it trains more slowly: .*compiler[^\n]*output\.log$/,
    )
  })
})
