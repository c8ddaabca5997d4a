// Whoever was revoked stays out, whatever it still holds, and everyone else goes on.
import assert from 'node:assert/strict'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Running, Workplace } from './processes.js'

const local = ['--listen', '127.0.0.1', '--threads', '1', '--json']
const run = {
  model: { kind: 'quadratic' },
  data: { shards: 4 },
  localSteps: 4,
  replicas: 1,
  stop: { versions: 1_000_000 },
}
const devices = { secondsPerStep: [0.25] }
const ticketsIn = (text: string): string[] => text.match(/skein1\w+/g) ?? []

function workplace(swarm: object) {
  const place = new Workplace()
  after(() => place.leave())
  writeFileSync(join(place.folder, 'swarm.yaml'), JSON.stringify({ name: 'flock', devices, ...swarm }))
  const joining = (name: string, ...args: string[]) =>
    place.start('join', ...args, '--name', name, '--out', name, ...local)
  return {
    place,
    found: () => place.start('up', 'swarm.yaml', '--out', 'run', ...local),
    async joins(name: string, ...args: string[]): Promise<Running> {
      const peer = joining(name, ...args)
      await peer.shows('"type":"contributed"')
      return peer
    },
    async staysOut(name: string, ticket: string, why = /admits no new machines/): Promise<void> {
      const peer = joining(name, ticket)
      await assert.rejects(peer.shows('"type":"run-started"'))
      const { code, stderr } = await peer.ended
      assert.match(stderr, why)
      assert.deepEqual([code, existsSync(join(place.folder, name))], [6, false])
    },
    async succeed(...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await place.run(...args)
      assert.equal(code, 0, stdout + stderr)
      return stdout
    },
  }
}

async function stop(...peers: Running[]): Promise<void> {
  for (const peer of peers) {
    peer.process.kill('SIGTERM')
    await peer.ended
  }
}

describe('A revoked machine', () => {
  const { place, found, joins, staysOut, succeed } = workplace({
    run,
    clusters: [{ name: 'home' }],
    peers: [{ name: 'anser', cluster: 'home' }],
  })
  let [founder, friend]: Running[] = []
  let [old, printed] = ['', '']

  before(async () => {
    founder = found()
    ;[old] = ticketsIn(await founder.shows('"type":"applied"'))
    const [attic] = await Promise.all([
      joins('attic', old),
      joins('friend', old).then((one) => (friend = one)),
    ])
    ;[printed] = ticketsIn(await succeed('revoke', 'run', 'attic'))
    await attic.ended
  })

  it('cannot come back under another name, or ask for the status, with the ticket that it came with', async () => {
    await staysOut('attic2', old)
    assert.equal((await place.run('status', old)).code, 6)
  })

  it('leaves newcomers the tickets that `skein revoke` and the founder print', async () => {
    const [, renewed] = ticketsIn(await founder.shows(/skein1.*skein1/s))
    await stop(...(await Promise.all([joins('second', printed), joins('third', renewed)])))
  })

  it('learns why and ends, also if it was suspended when the others hung up, and whenever it is resumed', async () => {
    const sleeper = await joins('sleeper', (await succeed('ticket', 'run')).trim())
    sleeper.process.kill('SIGSTOP')
    try {
      await succeed('revoke', 'run', 'sleeper', '--reason', 'left on a train')
      // The others hang up meanwhile.
      await staysOut('sleeper2', old)
    } finally {
      sleeper.process.kill('SIGCONT')
    }
    const resumed = () => place.run('join', '--resume', '--out', 'sleeper')
    for (const { code, stderr } of [await sleeper.ended, await resumed()]) {
      assert.match(stderr, /was revoked: left on a train/)
      assert.equal(code, 6)
    }
  })

  it('takes no other holder of its ticket with it, and stays out of the resumed run', async () => {
    await stop(friend, founder)
    founder = place.start('up', '--resume', '--out', 'run', '--json')
    await founder.shows('"type":"applied"')
    await stop(await joins('friend', old, '--resume'))
    await staysOut('attic2', old)
  })

  it('stays out if it was revoked while the run was stopped', async () => {
    const group = (await succeed('ticket', 'run', '--group')).trim()
    await stop(await joins('cellar', group), founder)
    await succeed('revoke', 'run', 'cellar')
    founder = place.start('up', '--resume', '--out', 'run', '--json')
    await founder.shows('"type":"listening"')
    await staysOut('cellar2', group)
  })
})

describe('A revoked machine of a run with clusters', () => {
  const { found, joins, staysOut, succeed } = workplace({
    run: { ...run, outer: { aggregate: true } },
    clusters: [{ name: 'north' }, { name: 'south' }],
    peers: [
      { name: 'anser', cluster: 'north' },
      { name: 'branta', cluster: 'south' },
    ],
  })

  it('cannot use its ticket in another cluster', async () => {
    const founder = found()
    const [old] = ticketsIn(await founder.shows(/"type":"applied".*"worker":"branta"/))
    await joins('attic', old, '--cluster', 'south', '--role', 'worker')
    await succeed('revoke', 'run', 'attic')
    // Each of the two peers has printed a ticket, and the founder replaces its own.
    await founder.shows(/(skein1.*){3}/s)
    await staysOut('attic2', old)
    await stop(founder)
  })
})
