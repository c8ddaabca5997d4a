// A team averages its gradients in every step, and survives members that are late, gone or faulty.
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import { normal } from '../../../src/base/random.js'
import { VirtualClock } from '../../../src/lab/simulator/clock.js'
import { bf16 } from '../../../src/protocol/vectors/bf16.js'
import { norm, subtract } from '../../../src/protocol/vectors/vector.js'
import { maxPieceValues } from '../../../src/protocol/wire/shared-steps.js'
import { LocalTeam } from './local-team.js'

const rates = { from: 0.1, to: 0.1, warmed: 0 }

function teamOf(size: number, { length = 100, forMs = 60_000, outsider = '' } = {}) {
  const clock = new VirtualClock()
  const world = {
    now: () => clock.now,
    later: (ms: number, run: () => void) => clock.after(ms, run),
    yieldToEventLoop: async () => {},
  }
  const team = new LocalTeam(size, world, undefined, (id) => id !== outsider)
  const round = (ms: number) => ({
    ...{ shard: 0, position: 0, steps: 50 },
    plan: { intervals: [{ position: 0, steps: 100 }], rates, share: 1, forMs: ms },
  })
  // Only the first member has this time limit.
  const exchanges = team.ids.map((_, i) => team.open(i, round(i === 0 ? forMs : 60_000)))
  const gradientOf = (member: number): Float32Array =>
    Float32Array.from({ length }, (_, i) => normal(member + 1, i) / Math.sqrt(length))
  /** Lets these members take a step. Member i has i + 1 predictions. */
  const step = async (members = team.ids.map((_, i) => i), gradients = members.map(gradientOf)) => {
    const taken = members.map((member, i) => {
      const { average } = exchanges[member].joinedBy({ ...round(1), theta: gradients[i] })
      return average!({ values: gradients[i], norm: norm(gradients[i]) || 1, targets: member + 1 })
    })
    await setImmediate()
    await clock.run()
    return { gradients, isLast: await Promise.all(taken) }
  }
  const meanOf = (members: readonly number[]) => {
    const [all, total] = [members.map(gradientOf), members.reduce((sum, member) => sum + member + 1, 0)]
    return all[0].map((_, i) => all.reduce((sum, one, at) => sum + ((members[at] + 1) * one[i]) / total, 0))
  }
  return { clock, team, exchanges, step, gradientOf, meanOf }
}

const assertClose = (got: Float32Array, expected: Float32Array) =>
  assert.ok(norm(subtract(got, expected)) < 0.005 * norm(expected))

describe('The exchange of a shared step', () => {
  it('sends nothing of a gradient if the leader has put a machine of another site into the team', async () => {
    const { step, team, gradientOf } = teamOf(3, { outsider: 'member-2' })
    const { gradients } = await step()
    assert.deepEqual(gradients.slice(0, 2), [0, 1].map(gradientOf))
    assert.ok(team.sent.every(({ from, message }) => from === 'member-2' || !('values' in message)))
  })

  for (const [size, length] of [
    [2, 1],
    [3, 100],
    [5, 3],
    [2, 2 * maxPieceValues + 1],
  ])
    it(`gives ${size} members the same weighted mean of ${length} values`, async () => {
      const { step, meanOf, team, clock } = teamOf(size, { length })
      for (let i = 0; i < 2; i++) {
        const { gradients } = await step()
        for (const one of gradients) assert.deepEqual(one, gradients[0])
        assertClose(gradients[0], meanOf(team.ids.map((_, member) => member)))
      }
      assert.equal(clock.now, 0)
    })

  it('sends less than twice a gradient from each member', async () => {
    const { step, team } = teamOf(8, { length: 8_000 })
    await step()
    const own = team.sent.filter(({ from }) => from === team.ids[0])
    const bytes = own.reduce((sum, { message }) => sum + ('values' in message ? message.values.length : 0), 0)
    assert.equal(bytes, (2 * bf16.encodedBytes(8_000) * 7) / 8)
  })

  it("ends everybody's round with the step in which one member's time is up", async () => {
    const { step, clock } = teamOf(3, { forMs: 200 })
    clock.skipTo(100)
    assert.deepEqual((await step()).isLast, [false, false, false])
    clock.skipTo(200)
    assert.deepEqual((await step()).isLast, [true, true, true])
  })

  it('waits only once for a member that has fallen asleep, and then leaves each with its own gradient', async () => {
    const { step, clock, exchanges, gradientOf } = teamOf(3)
    await step()
    await step([0, 1])
    assert.equal(clock.now, 500)
    assert.deepEqual((await step([0, 1])).gradients, [0, 1].map(gradientOf))
    assert.deepEqual((await step([2])).gradients, [gradientOf(2)])
    assert.equal(clock.now, 500)
    assert.ok(exchanges.every((one) => one.end().isBroken))
  })

  it('waits longer for a member to begin, and sends it no gradient before it has', async () => {
    const { step, clock, team } = teamOf(3)
    await step([0, 1])
    assert.equal(clock.now, 2_000)
    assert.ok(team.sent.every(({ message }) => !('values' in message)))
  })

  it('does not wait for a member that is disconnected, or whose round has failed', async () => {
    for (const isConnected of [false, true]) {
      const { step, clock, team, exchanges } = teamOf(3)
      await step()
      if (isConnected) exchanges[2].close()
      else team.disconnected.add(team.ids[2])
      await step([0, 1])
      assert.equal(clock.now, 0)
    }
  })

  for (const [what, corrupt] of [
    ['is far too large', (values) => values.map((value) => 1_000 * value)],
    ['is not finite', (values) => values.fill(Number.NaN)],
  ] satisfies [string, (values: Float32Array) => Float32Array][])
    it(`leaves out a gradient that ${what}, and names its sender`, async () => {
      const { step, gradientOf, meanOf, exchanges } = teamOf(3)
      const { gradients } = await step([0, 1, 2], [gradientOf(0), corrupt(gradientOf(1)), gradientOf(2)])
      for (const one of gradients) assertClose(one, meanOf([0, 2]))
      assert.deepEqual(exchanges[0].end().corrupt, [1])
    })

  // With one row of 64 bytes from a license, an honest gradient was 15 times as long as the usual one.
  for (const [factors, named] of [
    [[20, 1, 21], undefined],
    [[20, 21], [1]],
  ] as const)
    it(`names ${named ? 'the' : 'no'} sender of gradients that are ${factors.join(', ')} times as long`, async () => {
      const { step, gradientOf, meanOf, exchanges } = teamOf(3)
      for (const [at, factor] of factors.entries()) {
        const scaled = (member: number, by: number) => gradientOf(member).map((value) => by * value)
        const drift = 1 + at / 1_000
        const { gradients } = await step([0, 1, 2], [scaled(0, drift), scaled(1, factor), scaled(2, drift)])
        for (const one of gradients) assertClose(one, meanOf(factor === 1 ? [0, 1, 2] : [0, 2]))
      }
      assert.deepEqual(exchanges[0].end().corrupt, named)
    })

  it('ignores peers outside the team, and pieces that do not fit', async () => {
    const { step, meanOf, team } = teamOf(2)
    await step()
    const hear = team.hear.get(team.ids[0])!
    const piece = {
      type: 'mean',
      team: assignmentId(1),
      step: 2,
      piece: 1,
      values: new Uint8Array(100),
    } as const
    hear(peerId('stranger'), piece)
    hear(peerId('stranger'), { type: 'leave', team: assignmentId(1), step: 0 })
    hear(team.ids[1], { ...piece, team: assignmentId(2) })
    hear(team.ids[1], { ...piece, values: new Uint8Array(3) })
    assertClose((await step()).gradients[0], meanOf([0, 1]))
    assert.ok(team.sent.every(({ to }) => team.ids.includes(to)))
  })
})
