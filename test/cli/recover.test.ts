// `skein recover` with generated run folders: what it prints, what it changes, and what it refuses.

import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { peerId } from '../../src/base/ids.js'
import { sha256 } from '../../src/base/node/sha256.js'
import { saveGenesis } from '../../src/peer/join/founding.js'
import { entryCodec } from '../../src/peer/state/durable-log.js'
import { lockPeer } from '../../src/peer/store/folder-lock.js'
import { ReplicaLog } from '../../src/peer/store/replica-log.js'
import { type PeerPaths, peerPaths, runPaths } from '../../src/peer/store/run-paths.js'
import { saveSnapshot } from '../../src/peer/store/snapshot.js'
import { withMember } from '../../src/protocol/core/ledger/ledger.js'
import { snapshotOf } from '../../src/protocol/outer/snapshot.js'
import type { PeerStatus } from '../../src/protocol/ports/status.js'
import { runSchema } from '../../src/protocol/swarmfile/run-schema.js'
import { blankStatus } from '../peer/status/blank-status.js'
import { ledgerOf } from '../protocol/core/driven.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

/** A valid id, derived from a name. */
const idOf = (name: string) => peerId(`12D3KooW${name.repeat(44).slice(0, 44)}`.replace(/l/g, 'x'))
const voters = ['alice', 'bob', 'carol'].map((name) => ({ name, id: idOf(name) }))
const unnamed = ledgerOf(voters.map(({ id }) => id))
const members = voters.map(({ id, name }) => ({ ...unnamed.members.get(id)!, id, name }))
const ledger = members.reduce(withMember, unnamed)
const standing = { ...blankStatus, term: 1, leader: voters[0], voters }

describe('skein recover', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (...args: string[]) => answer(args, place)
  const recover = (folder: string, ...args: string[]) => skein('recover', folder, '--name', ...args)
  const statusOf = async (folder: string) => JSON.parse((await skein('status', folder, '--json')).stdout)
  const peerFolder = (folder: string, name: string) => peerPaths(join(place.folder, folder), name)

  /** Three voters, whose ledger has one entry after the snapshot. */
  async function makeReplica(paths: PeerPaths, self: string): Promise<void> {
    mkdirSync(join(paths.replica, '..'), { recursive: true })
    writeFileSync(paths.replica, self)
    const outer = { theta: Float32Array.of(1, 2), slots: {}, phases: [0] }
    await saveSnapshot(paths.snapshots, snapshotOf(outer, ledger, sha256))
    const { log } = await ReplicaLog.open(paths.journal, entryCodec)
    await log.compact(ledger)
    const next = { kind: 'validate', version: 0, loss: 1, index: ledger.index + 1, term: 1 } as const
    await log.persist({ term: 1, vote: voters[0].id, epoch: 0 }, [next])
    await log.close()
  }

  async function makeRun(folder: string): Promise<void> {
    for (const { name, id } of voters) {
      const paths = peerFolder(folder, name)
      await makeReplica(paths, id)
      writeFileSync(paths.key, 'key')
      const status: PeerStatus = {
        ...{ ...standing, name, id, cluster: 'lake', pid: 1, run: 'a'.repeat(64) as PeerStatus['run'] },
        ...{ time: '2026-01-01T00:00:00.000Z', members: [], revoked: [], addresses: [] },
        ...{ paths: [], refusals: {}, phase: 'training' as const },
      }
      writeFileSync(paths.status, JSON.stringify(status))
    }
    await saveGenesis(runPaths(join(place.folder, folder)).genesis, {
      ...{ format: 1, name: folder, run: runSchema.parse({}), clusters: [{ name: 'lake' }] },
      ...{ data: { content: 'a'.repeat(64), vocabulary: 256, trainTokens: 900, heldOutTokens: 100 } },
      ...{ founder: voters[0].id, nonce: '1' },
    })
  }
  before(() => makeRun('three'))

  it('changes nothing while the peer is running', async () => {
    const lock = await lockPeer(peerFolder('three', 'carol').lock, 'carol')
    const { code, stderr } = await recover('three', 'carol', '--force')
    await lock.release()
    assert.equal(code, 8)
    assert.match(stderr, /peer carol is already running as process \d+/)
  })

  it('changes nothing while a majority of the voters is running', async () => {
    const others = await Promise.all(
      ['alice', 'bob'].map((name) => lockPeer(peerFolder('three', name).lock, name)),
    )
    const { code, stderr } = await recover('three', 'carol', '--force')
    for (const lock of others) await lock.release()
    assert.equal(code, 6)
    assert.match(stderr, /a majority of the voters in three is running: alice, bob/)
  })

  it('says what would be lost, and with --force makes the remaining replica the only voter', async () => {
    const explained = await recover('three', 'carol')
    assert.equal(explained.code, 6)
    assert.match(explained.stdout, /^carol has the ledger up to entry 6 of term 1; .*version 0, at entry 5$/m)
    assert.match(explained.stdout, /entries after 6 that alice, bob acknowledged without carol are lost/)
    assert.match(explained.stderr, /nothing was changed[\s\S]*recover three --name carol --force/)

    const done = await recover('three', 'carol', '--force')
    assert.deepEqual([done.code, done.stderr], [0, ''])
    assert.match(done.stdout, /carol is now the only voter, in recovery generation 1/)
    const paths = peerFolder('three', 'carol')
    const last = (path: string) => JSON.parse(readFileSync(path, 'utf8').trimEnd().split('\n').at(-1) ?? '')
    const told = last(join(place.folder, 'three/events.jsonl'))
    assert.deepEqual([told.type, told.epoch, told.index, told.voters], ['recovered', 1, 6, ['carol']])
    assert.deepEqual(last(join(paths.root, 'recoveries.jsonl')), told)
    const { log, held } = await ReplicaLog.open(paths.journal, entryCodec)
    await log.close()
    assert.deepEqual(held.hard, { term: 2, vote: voters[2].id, epoch: 1 })
    const reason =
      'recovered by force: carol is the only voter from entry 6 on; the voters before were alice, bob, carol'
    const configured = { kind: 'configure', voters: [voters[2].id], next: null, epoch: 1, reason }
    assert.deepEqual(held.entries.at(-1), { ...configured, index: 7, term: 2 })
    const now = await statusOf('three')
    assert.deepEqual([now.voters, now.leader, now.epoch], [['carol'], null, 1])
  })

  it('rejects a missing folder, an unknown peer, and a peer that never was a replica', async () => {
    const nowhere = await recover('nowhere', 'carol')
    assert.equal(nowhere.code, 8)
    assert.match(nowhere.stderr, /the run folder nowhere does not exist/)
    const stranger = await recover('three', 'dave')
    assert.equal(stranger.code, 2)
    assert.match(stranger.stderr, /has no peer named dave\nwhat to do: .*choose one of .*carol/)
    const eve = peerFolder('three', 'eve').root
    mkdirSync(eve, { recursive: true })
    const worker = await recover('three', 'eve', '--force')
    assert.equal(worker.code, 8)
    assert.match(worker.stderr, /eve cannot become the voter of its run: it was not a replica/)
    assert.deepEqual(readdirSync(eve), [])
  })
})
