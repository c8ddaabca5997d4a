// How a team decides on a group of its engines, and judges their steps. The engines are stand-ins.
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { VirtualClock } from '../../../src/lab/simulator/clock.js'
import { signed } from '../../../src/peer/join/team-key.js'
import type { GroupBackend, GroupSum, MeetingRequest } from '../../../src/protocol/ports/group.js'
import type { EngineInfo } from '../../../src/protocol/ports/trainer.js'
import { LocalTeam } from './local-team.js'

interface Member {
  readonly key?: string
  readonly backend?: GroupBackend | null
  readonly address?: string | null
}

const round = {
  ...{ shard: 0, position: 0, steps: 50, theta: new Float32Array() },
  plan: {
    intervals: [{ position: 0, steps: 100 }],
    rates: { from: 1, to: 1, warmed: 0 },
    share: 1,
    forMs: 1_000,
  },
}

function teamOf(members: readonly Member[]) {
  const clock = new VirtualClock()
  const now = () => clock.now
  const world = {
    now,
    later: (ms: number, run: () => void) => clock.after(ms, run),
    yieldToEventLoop: async () => {},
  }
  const seen = {
    plans: [] as MeetingRequest['plan'][],
    warnings: [] as string[],
    failure: null as string | null,
  }
  const team = new LocalTeam(members.length, world, undefined, undefined, (i) => {
    const { key = 'key', backend = 'gloo', address = `10.0.0.${i}` } = members[i]
    let store = {}
    const meet = async ({ plan, entries }: MeetingRequest) => {
      await setImmediate()
      if (plan !== undefined) seen.plans.push(plan)
      store = plan === undefined ? { ...store, ...entries } : {}
      const isOver = Object.keys(store).length === members.length
      return {
        entries: plan === undefined ? {} : { [i]: 'port' },
        isOver,
        failure: isOver ? seen.failure : null,
      }
    }
    return {
      trainer: {
        info: { group: backend === null ? undefined : { backend, ranks: i + 1 } } as EngineInfo,
        meet,
      },
      proofOf: (id) => signed(key, id),
      addressTowards: () => address,
      now,
      warn: (message) => seen.warnings.push(message),
    }
  })
  let rounds = 0
  async function begin() {
    rounds++
    const exchanges = members.map((_, i) => team.open(i, round, { team: rounds }))
    await Promise.all(exchanges.map((one) => one.meet()))
    return exchanges.map((exchange) => ({ exchange, ...exchange.joinedBy(round) }))
  }
  return { clock, team, seen, begin }
}

const sumOf = (norms: readonly number[], norm = 1): GroupSum => ({
  members: norms.map((one, i) => ({ loss: i, norm: one, targets: 1, isLast: false, cosine: 0.5 })),
  norm,
  waitedMs: 4,
})

describe("The group of a team's engines", () => {
  it('is formed once, of all their ranks, and again after a failure', async () => {
    const { begin, seen } = teamOf([{}, {}])
    await begin()
    assert.deepEqual(
      seen.plans.toSorted((a, b) => a!.place - b!.place),
      [0, 1].map((place) => ({ ranks: [1, 2], place, address: `10.0.0.${place}`, seconds: 10 })),
    )
    const [first] = await begin()
    assert.equal(seen.plans.length, 2)
    assert.deepEqual(await first.group!.judge({ failure: 'late' }), {
      loss: undefined,
      isLast: false,
      next: null,
    })
    assert.equal(first.exchange.end().isBroken, true)
    assert.ok((await begin()).every(({ group }) => group?.first))
    assert.equal(seen.plans.length, 4)
  })

  const outsiders: Record<string, Member> = {
    'another owner': { key: 'guessed' },
    'another engine': { backend: null },
    'another backend': { backend: 'nccl' },
    'a path that leaves the cluster': { address: null },
  }
  for (const [what, outsider] of Object.entries(outsiders))
    it(`is not formed with a member that has ${what}, and nobody tells it a port`, async () => {
      const { begin, seen, team } = teamOf([{}, {}, outsider])
      for (const { average, group, exchange } of await begin())
        assert.deepEqual([typeof average, group, exchange.end().backend], ['function', undefined, undefined])
      assert.deepEqual([seen.plans, team.sent.filter(({ message }) => message.type === 'entry')], [[], []])
    })

  it('is tried ever more rarely if the ports are blocked, with one warning on each machine', async () => {
    const { begin, seen, clock } = teamOf([{}, {}])
    seen.failure = 'no answer'
    const triedAt: number[] = []
    for (const minutes of [0, 0.5, 1, 4, 5, 20, 21]) {
      clock.skipTo(60_000 * minutes)
      const members = await begin()
      const isTried = members.every(({ average }) => average === undefined)
      if (isTried) triedAt.push(minutes)
      for (const { exchange } of members) assert.equal(exchange.end().isBlocked ?? false, isTried)
    }
    assert.deepEqual(triedAt, [0, 1, 5, 21])
    assert.equal(seen.warnings.length, 2)
    assert.match(seen.warnings[0], /with gloo at 10\.0\.0\.\d \(no answer\).*over skein's connections/)
  })

  for (const [what, sum, corrupt] of [
    ['is far too long', sumOf([2, 50, 3]), [1]],
    ['is not a number', sumOf([2, 3, Number.NaN], Number.NaN), [2]],
    ['comes again', sumOf([1, 3, 2]), [0]],
    ['was damaged on its way', sumOf([2, 3, 2], 1e6), undefined],
  ] as const)
    it(`updates nobody's model if a gradient ${what}`, async () => {
      const [, { group, exchange }] = await teamOf([{}, {}, {}]).begin()
      assert.equal((await group!.judge(sumOf([1, 1.1, 1.2]))).loss, 1)
      const { loss, next } = await group!.judge(sum)
      assert.deepEqual([loss, next, exchange.end().corrupt], [undefined, null, corrupt])
    })

  it("ends a round with the step in which one member's time is up", async () => {
    const { begin, clock } = teamOf([{}, {}])
    const [{ group, exchange }] = await begin()
    const votes = [group!.first!.isLast]
    for (const step of [1, 2, 3]) {
      clock.skipTo(300 * step)
      const { isLast, next } = await group!.judge(sumOf([step, step]))
      assert.equal(isLast, false)
      votes.push(next!.isLast)
    }
    assert.deepEqual([votes[0], votes[1], votes[3]], [false, false, true])
    const { members, ...sum } = sumOf([4, 4])
    assert.ok((await group!.judge({ ...sum, members: [members[0], { ...members[1], isLast: true }] })).isLast)
    assert.deepEqual(exchange.end(), { steps: 4, ms: 16, backend: 'gloo', agreement: [0.5, 0.5] })
  })
})
