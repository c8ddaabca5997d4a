// How effects are carried out: publishing, a round whose base version is gone, and requests from other peers.

import assert from 'node:assert/strict'
import { assignmentId, hash, peerId } from '../../../src/base/ids.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { type AggregateParts, Aggregates } from '../../../src/peer/runtime/aggregates.js'
import { BestVersion } from '../../../src/peer/runtime/best-version.js'
import { Broadcasts } from '../../../src/peer/runtime/broadcasts.js'
import { allocateInMemory } from '../../../src/peer/runtime/contents.js'
import { Contributions } from '../../../src/peer/runtime/contributions.js'
import { Executor, type ExecutorParts } from '../../../src/peer/runtime/executor.js'
import { ModelFetches } from '../../../src/peer/runtime/model-fetches.js'
import { Rounds } from '../../../src/peer/runtime/rounds.js'
import { UsageMeter } from '../../../src/peer/runtime/usage.js'
import { OuterStates } from '../../../src/peer/state/outer-states.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import { type Mesh, NoSubscribers } from '../../../src/protocol/ports/mesh.js'
import type { Trainer } from '../../../src/protocol/ports/trainer.js'
import { outerOptions } from '../../protocol/paper/made.js'
import {
  alice,
  bob,
  contributionOf,
  Events,
  exact,
  fakeMesh,
  format,
  MemoryPayloads,
  unexpected,
} from '../fakes.js'

const topic = { kind: 'gradients', cluster: 'lake' } as const
const made = contributionOf([3, 4])

/** An executor with this mesh, for a peer that has finished a round and holds no version. */
function executorOver(methods: Partial<Mesh>, fragments = 1) {
  const events = new Events()
  const reports: Report[] = []
  const mesh = fakeMesh({ self: alice, ...methods })
  const account = new UsageMeter(() => 0)
  const noTrainer = {} as Trainer
  const rounds = new Rounds({
    trainer: noTrainer,
    encode: () => assert.fail('nothing should be encoded'),
    records: { save: () => Promise.resolve(), settle: () => Promise.resolve() },
    run: { compression: exact },
    time: account,
    world: realWorld,
    dispatch: events.dispatch,
    fail: unexpected,
  })
  rounds.restore({ contributions: [{ ...made, residual: null }], residual: null })
  const contributions = new Contributions(
    mesh,
    format,
    new MemoryPayloads(),
    events.dispatch,
    unexpected,
    realWorld,
  )
  const states = new OuterStates({ outer: outerOptions({}), compression: exact })
  const tools = {
    density: 1,
    newRoom: allocateInMemory,
    world: realWorld,
    dispatch: events.dispatch,
  }
  const fetches = new ModelFetches({
    ...tools,
    mesh,
    states,
    deltaBase: async () => ({}),
    parameters: 2,
    fragments,
  })
  const executor = new Executor({
    aggregates: new Aggregates({} as AggregateParts),
    mesh,
    states,
    contributions,
    rounds,
    duties: {} as ExecutorParts['duties'],
    fetches,
    benchmarks: {} as ExecutorParts['benchmarks'],
    probes: {} as ExecutorParts['probes'],
    broadcasts: new Broadcasts({ ...tools, theta: (version) => states.theta(version) }),
    best: new BestVersion({
      ...{ store: undefined, mesh, parameters: 2, dispatch: events.dispatch },
      held: (version) => states.theta(version),
      warn: assert.fail,
    }),
    conclude: () => assert.fail(),
    checkpoint: () => Promise.resolve(),
    evaluate: async () => assert.fail('nothing should be validated'),
    report: (report) => reports.push(report),
    corpus: { serve: async ({ kind }) => (kind === 'corpus' ? new Uint8Array([1, 2]) : null) },
    shutOut: () => {},
    dispatch: events.dispatch,
  })
  return { executor, events, reports }
}

describe('Publishing a contribution', () => {
  const published = { type: 'contribution-published', assignment: made.manifest.assignment }
  const publish = { type: 'publish-contribution', topic, manifest: made.manifest } as const

  it('is reported as done only once the last chunk has been sent', async () => {
    let leave = () => {}
    const { executor, events } = executorOver({
      publishContribution: () => new Promise<void>((resolve) => (leave = resolve)),
    })
    executor.carryOut(publish)
    await new Promise(setImmediate)
    assert.deepEqual(events.all, [])
    leave()
    assert.deepEqual(await events.next('contribution-published'), published)
    assert.equal(await executor.serve({ kind: 'payload', hash: made.manifest.payload }), made.payload)
  })

  it('is reported as done even if it fails, with a warning unless there were simply no subscribers', async () => {
    for (const [error, warnings] of [
      [new NoSubscribers('gradients'), 0],
      [new Error('the stream was reset'), 1],
    ] as const) {
      const { executor, events, reports } = executorOver({ publishContribution: () => Promise.reject(error) })
      executor.carryOut(publish)
      assert.deepEqual(await events.next('contribution-published'), published)
      assert.equal(reports.filter(({ type }) => type === 'warning').length, warnings, error.message)
    }
  })
})

describe('A round whose base version is gone', () => {
  it('fails with that reason instead of training from a different one', async () => {
    const { executor, events } = executorOver({})
    const round = { shard: 0, position: 0, steps: 5, deadlineMs: 1, baseDigest: hash('0'.repeat(64)) }
    executor.carryOut({
      type: 'train',
      assignment: { id: assignmentId(9), worker: alice, after: null, base: 7, ...round },
      base: 7,
      without: [],
      codec: 'fp32',
    })
    assert.match((await events.next('training-failed')).reason, /no longer has version 7/)
  })
})

describe('Fetching a version', () => {
  /** The `deltaBase` options passed to the network when two versions are fetched in turn. */
  async function deltaBasesWith(fragments: number): Promise<unknown[]> {
    const deltaBases: unknown[] = []
    const fetch: Mesh['fetch'] = (_name, _donors, _expected, options) => {
      deltaBases.push(options?.deltaBase === undefined ? null : [...(options.deltaBase as Uint8Array)])
      return Promise.resolve(Uint8Array.of(0, 0, 128, 63, 0, 0, 0, 64))
    }
    const { executor, events } = executorOver({ fetch }, fragments)
    for (const version of [3, 5]) {
      executor.carryOut({ type: 'fetch-theta', version, digest: hash('0'.repeat(64)), donors: [bob] })
      await events.next('theta-ready')
    }
    return deltaBases
  }

  it('reuses what the previous version has in common, if the run uses fragments', async () => {
    assert.deepEqual(await deltaBasesWith(2), [null, [0, 0, 128, 63, 0, 0, 0, 64]])
    assert.deepEqual(await deltaBasesWith(1), [null, null])
  })

  it('happens only once if two rounds start from it', async () => {
    let fetched = 0
    const fetch: Mesh['fetch'] = async () => {
      fetched++
      return new Uint8Array(8)
    }
    const { executor, events } = executorOver({ fetch })
    for (let round = 0; round < 2; round++)
      executor.carryOut({ type: 'fetch-theta', version: 3, digest: hash('0'.repeat(64)), donors: [bob] })
    for (let round = 0; round < 2; round++) await events.next('theta-ready')
    assert.equal(fetched, 1)
  })

  it('asks a neighbour first for a full broadcast, and forwards it to waiting peers', async () => {
    const [whole, digest] = [Uint8Array.of(0, 0, 128, 63, 0, 0, 0, 64), hash('b'.repeat(64))]
    const neighbour = peerId('neighbour')
    const asked: unknown[] = []
    const fetch: Mesh['fetch'] = async (_name, donors) => {
      asked.push(donors)
      await new Promise(setImmediate)
      return whole
    }
    const { executor } = executorOver({ fetch })
    const start = { version: 3, digest: hash('0'.repeat(64)), broadcast: { digest } }
    executor.carryOut({ type: 'fetch-theta', ...start, donors: [bob], neighbours: [neighbour] })
    assert.deepEqual(await executor.serve({ kind: 'payload', hash: digest }), whole)
    assert.deepEqual(asked, [[neighbour, bob]])
  })
})

describe('A message', () => {
  const message = { type: 'leave', reason: 'enough' } as const

  it('is an event if sent to the peer itself, and uses the network otherwise', () => {
    const sent: unknown[] = []
    const { executor, events } = executorOver({ send: (to) => sent.push(to) > 0 })
    executor.send(alice, message)
    executor.send(bob, message)
    assert.deepEqual(events.all, [{ type: 'message', from: alice, message }])
    assert.deepEqual(sent, [bob])
  })
})

describe('A failure with a long message', () => {
  it('is shortened to fit into a ledger entry', async () => {
    const { executor, events } = executorOver({ fetch: () => Promise.reject(new Error('x'.repeat(5_000))) })
    executor.carryOut({ type: 'fetch-theta', version: 3, digest: hash('0'.repeat(64)), donors: [bob] })
    assert.ok((await events.next('theta-failed')).reason.length < 1_100)
  })
})

describe("A member of a team that fetches its round's version", () => {
  it('asks only its team head at first, and the donors only if that fails', async () => {
    const asked: (readonly string[])[] = []
    const { executor, events } = executorOver({
      fetchLarge: async (_, peers) => {
        asked.push(peers)
        throw new Error('it is gone')
      },
    })
    const [neighbours, donors] = [[peerId('head')], [peerId('leader')]]
    executor.carryOut({
      type: 'fetch-theta',
      version: 3,
      digest: made.manifest.payload,
      neighbours,
      donors,
      isFromHead: true,
    })
    await events.next('theta-failed')
    assert.deepEqual(asked, [neighbours, donors])
  })
})
