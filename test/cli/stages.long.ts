// A finished fine-tune continues on more data with one command, and its members come back without new tickets.

import assert from 'node:assert/strict'
import { appendFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseGenesis } from '../../src/protocol/swarmfile/genesis.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { withOwnCache } from '../support/own-cache.js'
import { type Running, Workplace } from './processes.js'

describe('A finished fine-tune', function () {
  this.timeout(600_000)
  const place = new Workplace()
  withOwnCache()
  const at = (...names: string[]) => join(place.folder, ...names)
  const genesisIn = (folder: string) => parseGenesis(readFileSync(at(folder, 'genesis.json'), 'utf8'))
  const chats = (word: string) =>
    jsonLines(
      ...Array.from({ length: 60 }, (_, i) => ({ messages: [user(`${word} ${i}?`), assistant('ooo')] })),
    )
  const local = ['--listen', '127.0.0.1', '--threads', '1']
  const joinAs = (name: string, ticket: string) =>
    place.start('join', ticket, '--name', name, '--out', name, ...local)
  async function finish(...peers: Running[]) {
    for (const { code, stdout, stderr } of await Promise.all(peers.map(({ ended }) => ended)))
      assert.equal(code, 0, stdout + stderr)
  }
  const issue = async (...limits: string[]) =>
    JSON.parse((await place.run('ticket', 'run', '--json', ...limits)).stdout)
  const endless = ['--set', 'run.stop.versions=100000']
  /** Stops both once the friend has contributed, however long that takes. */
  async function stopWith(founder: Running, friend: Running) {
    await founder.shows(/"type":"applied".*"worker":"friend"/)
    for (const peer of [friend, founder]) {
      peer.process.kill('SIGINT')
      await peer.ended
    }
  }
  let used: string
  let revoked: string

  before(async () => {
    await saveModel(at('model'), chatModel)
    writeFileSync(at('chats.jsonl'), chats('Bird'))
    const founder = place.start(
      ...['up', 'finetune', '--from', 'model', '--corpus', 'chats.jsonl', '--out', 'run', '--json', ...local],
      ...[...endless, '--set', 'peers.0.slowdown=20', '--set', 'run.inner.replay=0'],
    )
    await founder.shows('"type":"validated"')
    used = (await issue('--uses', '1')).ticket
    const unwanted = await issue()
    revoked = unwanted.ticket
    await finish(place.start('revoke', 'run', unwanted.invitation))
    await stopWith(founder, joinAs('friend', used))
    await finish(place.start('up', '--resume', '--out', 'run', '--set', 'run.stop.versions=1'))
    rmSync(at('model'), { recursive: true })
  })
  after(() => place.leave())

  it('stays as it was if the next stage cannot begin', async () => {
    const before = genesisIn('run')
    writeFileSync(at('other.jsonl'), chats('Duck'))
    const { code, stderr } = await place.run(
      'up',
      '--resume',
      '--out',
      'run',
      '--corpus',
      'other.jsonl',
      '--set',
      'run.adapter.rank=3',
    )
    assert.notEqual(code, 0)
    assert.match(stderr, /the dataset has changed.*rank/s)
    assert.deepEqual(genesisIn('run'), before)
    await finish(place.start('sample', 'run', '--chat', 'Bird 1?', '--length', '1'))
  })

  it('leaves damaged snapshots to its peer, which asks the other members', async () => {
    cpSync(at('run'), at('damaged'), { recursive: true })
    const snapshots = at('damaged', 'peers', 'wren', 'snapshots')
    for (const name of readdirSync(snapshots)) writeFileSync(join(snapshots, name), 'broken')
    const founder = place.start('up', '--resume', '--out', 'damaged', '--ticket', used)
    await founder.shows('joins the run as a new peer')
    founder.process.kill('SIGINT')
    await founder.ended
  })

  it('continues on a dataset that has grown, with the same members and no others', async () => {
    const first = genesisIn('run')
    appendFileSync(at('chats.jsonl'), chats('Goose'))
    const founder = place.start('up', '--resume', '--out', 'run', '--json', ...endless)
    await founder.shows('"type":"validated"')
    const [second, unwanted] = await Promise.all([
      joinAs('second', used).ended,
      joinAs('unwanted', revoked).ended,
    ])
    assert.match(second.stderr, /has been used up/)
    assert.match(unwanted.stderr, /was revoked/)
    const friend = place.start('join', '--resume', '--out', 'friend')
    await friend.shows('joining stage 2')
    await stopWith(founder, friend)

    const next = genesisIn('run')
    assert.deepEqual([next.continues?.stage, next.data.packing?.conversations], [2, 109])
    assert.notEqual(next.warmStart, first.warmStart)
    assert.deepEqual(genesisIn('friend'), next)
    for (const folder of ['run', 'friend']) assert.deepEqual(genesisIn(join(folder, 'stages', '1')), first)
    await finish(place.start('report', join('run', 'stages', '1'), 'run'))

    // This stage is only stopped, so the next one has to be asked for, and goes on from its state.
    appendFileSync(at('chats.jsonl'), chats('Swan'))
    const stopped = Math.max(
      ...readdirSync(at('run', 'checkpoints')).map((name) => Number(/^version-(\d+)/.exec(name)?.[1] ?? 0)),
    )
    const again = ['up', '--resume', '--out', 'run', '--set', `run.stop.versions=${stopped + 2}`]
    assert.match((await place.run(...again)).stderr, /--new-data/)
    const third = place.start(...again, '--new-data')
    await finish(third)
    const { stdout: summary } = await third.ended
    assert.match(summary, new RegExp(`version ${stopped + 2} of ${stopped + 2}`))
    assert.doesNotMatch(summary, /version 1 of/)
    assert.match(summary, /never trained on +15 of the 180 conversations/)
    assert.doesNotMatch(summary, /an earlier stage trained on/)
    await finish(place.start(...again))
    assert.equal(genesisIn('run').continues?.stage, 3)
  })
})
