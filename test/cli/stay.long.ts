// A friend types one command, and helps with run after run of the same founder. The tests build on each other.

import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseGenesis } from '../../src/protocol/swarmfile/genesis.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { withOwnCache } from '../support/own-cache.js'
import { type Running, Workplace } from './processes.js'

/** The status files of a process and of its children. */
function processesOf(pid: number | undefined): string[] {
  const statusOf = (name: string) => {
    try {
      return readFileSync(`/proc/${name}/status`, 'utf8')
    } catch {
      return ''
    }
  }
  return readdirSync('/proc')
    .map(statusOf)
    .filter((status) => new RegExp(`^P?Pid:\\t${pid}$`, 'm').test(status))
}

describe('A machine that joins with --stay', function () {
  this.timeout(600_000)
  const place = new Workplace()
  withOwnCache()
  const at = (...names: string[]) => join(place.folder, ...names)
  const genesisIn = (folder: string) => parseGenesis(readFileSync(at(folder, 'genesis.json'), 'utf8'))
  const set = (...assignments: string[]) => assignments.flatMap((one) => ['--set', one])
  const local = ['--listen', '127.0.0.1', '--threads', '1']
  const tiny = set(
    'run.model.preset=nano',
    'run.localSteps=2',
    'run.inner.batch=2',
    'run.validation.batches=1',
  )
  const withFriend = set('run.startPeers=2', 'peers.0.slowdown=20')
  const contribution = /"type":"applied".*"worker":"friend"/
  const offer = (...args: string[]) =>
    place.start(
      'up',
      ...args,
      '--offer',
      'run',
      '--json',
      '--threads',
      '1',
      ...withFriend,
      ...set('run.stop={versions: 100000}'),
    )
  const stay = (name: string, ...args: string[]) =>
    place.start('join', groupTicket, '--stay', '--name', name, ...local, ...set('slowdown=10'), ...args)
  const succeed = (...args: string[]) => place.succeed(...args)
  let groupTicket: string
  let ordinaryTicket: string
  let founder: Running
  let friend: Running
  let friendsFolder: string

  after(() => place.leave())

  it('helps with a first run, and waits when that has finished', async () => {
    founder = place.start(
      'up',
      'solo',
      '--corpus',
      place.text(),
      '--out',
      'run',
      '--json',
      '--stop-after',
      '2',
      ...local,
      ...tiny,
      ...withFriend,
    )
    ordinaryTicket = /skein1\w+/.exec(await founder.shows('"type":"validated"'))?.[0] ?? assert.fail()
    // So the run cannot finish without the friend's work.
    await succeed('pause', 'run')
    groupTicket = await succeed('ticket', 'run', '--group', '--uses', '1')
    friend = stay('friend')
    await founder.shows(contribution)
    assert.equal((await founder.ended).code, 0)
    await friend.shows("waiting for the founder's next run")
    friendsFolder = join('runs', readdirSync(at('runs')).find((name) => name.startsWith('group-')) ?? '')
    assert.match(await succeed('runs'), /group-\w+ +waiting/)
  })

  if (process.platform === 'linux')
    it('waits in under 150 MB, without a process that keeps the machine awake', () => {
      const [own, ...children] = processesOf(friend.process.pid)
      assert.deepEqual(children, [])
      const peak = 1024 * Number(/VmHWM:\s+(\d+)/.exec(own)?.[1])
      assert.ok(peak < 150e6, `${peak} bytes`)
    })

  it("leaves the founder's folder as it was if an offered run cannot begin", async () => {
    const before = genesisIn('run')
    const { code, stderr } = await offer('trio', '--corpus', 'missing.txt').ended
    assert.notEqual(code, 0)
    assert.match(stderr, /the previous one moves.*missing\.txt/s)
    assert.deepEqual([genesisIn('run'), readdirSync(at('run', 'peers'))], [before, ['wren']])
  })

  it('helps with a fine-tune after a restart, which an ordinary ticket does not open', async () => {
    friend.process.kill('SIGKILL')
    await friend.ended
    await saveModel(at('model'), chatModel)
    const chats = Array.from({ length: 60 }, (_, i) => ({ messages: [user(`Bird ${i}?`), assistant('ooo')] }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
    founder = offer('finetune', '--from', 'model', '--corpus', 'chats.jsonl', ...set('run.inner.replay=0'))
    await founder.shows('"type":"validated"')
    const { stderr } = await place.run('join', ordinaryTicket, '--out', 'guest', ...local)
    assert.match(stderr, /this ticket is not valid/)
    friend = stay('friend')
    await founder.shows(contribution)
  })

  it('moves on to a third run, although the founder has stopped the second only on its own machine', async () => {
    founder.process.kill('SIGINT')
    await founder.ended
    writeFileSync(at('ducks.txt'), 'a duck stays on its pond. '.repeat(1_000))
    founder = offer(
      'solo',
      '--corpus',
      'ducks.txt',
      ...tiny,
      ...set('name=ducks', 'run.model.kind=gpt', 'peers.0.name=teal'),
    )
    await founder.shows(contribution)
    await succeed('stop', 'run', '--everywhere')
    await friend.shows(/joining ducks.*waiting for the founder's next run/s)
    const runsIn = (folder: string) => ['stages/1', 'stages/2', ''].map((one) => genesisIn(join(folder, one)))
    assert.deepEqual(runsIn(friendsFolder), runsIn('run'))
    assert.deepEqual(
      runsIn('run').map(({ name }) => name),
      ['solo', 'finetune', 'ducks'],
    )
  })

  it('keeps the final model of a run that is older than the last four', async () => {
    for (const stage of [4, 5]) {
      await founder.ended
      founder = offer('solo', '--corpus', 'ducks.txt', ...tiny, ...set('name=ducks'))
      await founder.shows(contribution)
      await succeed('stop', 'run', '--everywhere')
      await friend.shows(new RegExp(`stage ${stage}.*waiting for the founder's next run`, 's'))
    }
    const oldest = join(friendsFolder, 'stages', '1')
    assert.equal(existsSync(at(oldest, 'corpus.tokens')), false)
    await succeed('sample', oldest, 'one', '--length', '1')
    await succeed('export', oldest)
    assert.match(await succeed('runs', join(friendsFolder, 'stages')), /stages.1 +finished/)
  })

  it("can be revoked between runs, and the founder's next run can start from the last result", async () => {
    await founder.ended
    assert.match(await succeed('revoke', 'run', 'friend'), /revoked from your later runs/)
    founder = offer('solo', '--from', 'run', '--corpus', 'text.txt', ...set('run.validation.batches=1'))
    await founder.shows('"type":"validated"')
    const { code, stderr } = await friend.ended
    assert.match(stderr, /the founder does not admit this machine.*revoked/)
    assert.deepEqual([code, genesisIn(friendsFolder).name], [6, 'ducks'])
  })

  it('does not get the new dataset by using its old ticket in a new folder', async () => {
    const { code, stdout, stderr } = await place.run('join', groupTicket, '--out', 'again', ...local)
    assert.match(stderr, /has been used up/)
    assert.doesNotMatch(stdout + stderr, /skein1/)
    assert.deepEqual([code, existsSync(at('again'))], [6, false])
  })

  it('takes no part in a run that is too large, or outside its hours, and ends with skein stop', async () => {
    groupTicket = await succeed('ticket', 'run', '--group')
    const small = stay('small', '--out', 'small', '--max-disk', '0.001')
    await small.shows(/skipping solo .* of disk space/)
    assert.match(await succeed('stop', 'small'), /join --name small --resume --out small/)
    assert.equal((await small.ended).code, 130)
    const later = [3, 4].map((hours) => `${(new Date().getHours() + hours) % 24}:00`).join('-')
    await place
      .start('join', '--resume', '--out', 'small', '--max-disk', '9', '--hours', later)
      .shows(`only during ${later}`)
    assert.equal(existsSync(at('small', 'events.jsonl')), false)
    founder.process.kill('SIGINT')
    await founder.ended
  })

  it("leaves the founder's earlier results usable", async () => {
    await succeed('eval', 'run/stages/1', '--corpus', 'text.txt', '--batches', '1')
    await succeed('sample', 'run/stages/2', '--chat', 'Bird 1?', '--length', '1')
    await succeed('export', 'run/stages/2')
  })
})
