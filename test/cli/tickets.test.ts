// `skein ticket` and `skein revoke` with a run folder, and tickets passed to forked peers.

import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { sha256 } from '../../src/base/node/sha256.js'
import { parseLifetime } from '../../src/cli/commands/ticket.js'
import { generateIdentity, identityOf } from '../../src/network/identity.js'
import { saveGenesis } from '../../src/peer/join/founding.js'
import { lockPeer } from '../../src/peer/store/folder-lock.js'
import { peerPaths, runPaths } from '../../src/peer/store/run-paths.js'
import type { PeerStatus } from '../../src/protocol/ports/status.js'
import { type Genesis, genesisText, runIdOf } from '../../src/protocol/swarmfile/genesis.js'
import { runSchema } from '../../src/protocol/swarmfile/run-schema.js'
import { limitsOf } from '../../src/protocol/wire/certificates.js'
import { isTicket, readTicket } from '../../src/protocol/wire/ticket.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

const addresses = ['/ip4/192.168.0.7/tcp/4001']

describe('From a run folder', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (...args: string[]) => answer(args, place)
  let genesis: Genesis
  let status: PeerStatus

  before(async () => {
    const folder = join(place.folder, 'runs/trio')
    const paths = peerPaths(folder, 'anser')
    mkdirSync(dirname(paths.key), { recursive: true })
    const key = await generateIdentity()
    const id = identityOf(key)
    writeFileSync(paths.key, key)
    genesis = {
      format: 1,
      name: 'trio',
      run: runSchema.parse({}),
      data: { content: 'a'.repeat(64), vocabulary: 256, trainTokens: 900, heldOutTokens: 100 },
      clusters: [{ name: 'lake' }],
      founder: id,
      nonce: '1',
    }
    await saveGenesis(runPaths(folder).genesis, genesis)
    const anser = { name: 'anser', id }
    status = {
      ...anser,
      cluster: 'lake',
      pid: 1,
      run: runIdOf(genesis, sha256),
      time: '2026-01-01T00:00:00.000Z',
      epoch: 0,
      term: 1,
      leader: anser,
      leads: null,
      voters: [anser],
      next: null,
      tolerance: null,
      members: [],
      revoked: [],
      addresses,
      paths: [],
      version: 1,
      committed: 1,
      refusals: {},
      phase: 'training',
    }
    writeFileSync(paths.status, JSON.stringify(status))
  })

  it('skein ticket --link prints a link for browsers that only allows training', async () => {
    const paths = peerPaths(join(place.folder, 'runs/trio'), 'anser')
    const none = await skein('ticket', 'runs/trio', '--link')
    assert.equal(none.code, 5)
    assert.match(none.stderr, /no browser can reach .*\nwhat to do: .* --resume --out runs\/trio --link/)
    const browsers = '/ip4/192.168.0.7/tcp/4002/ws'
    writeFileSync(paths.status, JSON.stringify({ ...status, addresses: [...addresses, browsers] }))
    const links = ['http://127.0.0.1:7070/join/#', 'http://192.168.0.7:7070/join/#']
    writeFileSync(runPaths(join(place.folder, 'runs/trio')).page, JSON.stringify({ links }))
    const { code, stdout } = await skein('ticket', 'runs/trio', '--link')
    writeFileSync(paths.status, JSON.stringify(status))
    assert.equal(code, 0)
    const [address, ticket] = stdout.trim().split('#')
    assert.equal(`${address}#`, links[1])
    const { addresses: told, invitation } = readTicket(ticket)
    assert.deepEqual(told, [browsers])
    assert.deepEqual(limitsOf(invitation?.chain ?? []), { role: 'worker', invites: false })
  })

  it('skein ticket prints only a ticket, signed with the key in the folder', async () => {
    const before = Date.now()
    const { code, stdout, stderr } = await skein('ticket', 'runs/trio', '--expires', '30m')
    assert.equal(code, 0)
    assert.match(stdout, /^skein1\w+\n$/)
    assert.match(
      stderr,
      /anser is not running: .*\nthis ticket only works on the local network of anser\nwhat to do: .*--relay.*\nvalid until .*; to revoke it: .* revoke runs\/trio 12D3Koo/,
    )
    const { run: of, name, invitation, addresses: told } = readTicket(stdout)
    assert.deepEqual([of, name, told], [runIdOf(genesis, sha256), 'trio', addresses])
    const issued = (invitation?.chain[0].expires ?? 0) - 30 * 60_000
    assert(issued >= before && issued <= Date.now())
  })

  it('skein status tells a peer that is still starting from one that is not running', async () => {
    const paths = peerPaths(join(place.folder, 'runs/early'), 'wren')
    mkdirSync(paths.root, { recursive: true })
    for (const command of ['ticket', 'status'])
      assert.match((await skein(command, 'runs/early')).stderr, /what to do: start/)
    const lock = await lockPeer(paths.lock, 'wren')
    const { stderr } = await skein('status', 'runs/early').finally(() => lock.release())
    assert.match(stderr, /what to do: try again once training begins/)
  })

  describe('while the peer is still starting,', () => {
    const paths = peerPaths(join(place.folder, 'runs/trio'), 'anser')
    const moved = ['/ip4/192.168.0.7/tcp/4999']
    const becomeReady = () => {
      writeFileSync(`${paths.status}.new`, JSON.stringify({ ...status, pid: process.pid, addresses: moved }))
      renameSync(`${paths.status}.new`, paths.status)
    }
    let release: () => Promise<void>
    beforeEach(async () => {
      const lock = await lockPeer(paths.lock, 'anser')
      release = async () => lock.release()
    })
    afterEach(async () => {
      await release()
      writeFileSync(paths.status, JSON.stringify(status))
    })

    /** Runs a command, and calls `then` once it says that it waits. */
    async function afterWaiting(then: () => unknown, ...args: string[]) {
      const running = place.start(...args)
      running.process.stderr?.on('data', (text) => {
        if (String(text).includes('waiting for a peer in runs/trio that is still starting')) then()
      })
      return running.ended
    }

    it('skein ticket waits for its first status', async () => {
      rmSync(paths.status)
      const { code, stdout, stderr } = await afterWaiting(becomeReady, 'ticket', 'runs/trio')
      assert.equal(code, 0, stderr)
      assert.deepEqual(readTicket(stdout).addresses, moved)
    })

    it('skein ticket does not give the addresses that it had before it was resumed', async () => {
      const { stdout } = await afterWaiting(becomeReady, 'ticket', 'runs/trio', '--name', 'anser')
      assert.deepEqual(readTicket(stdout).addresses, moved)
    })

    it('skein revoke waits too, but not for a peer that has ended', async () => {
      const { stderr } = await afterWaiting(release, 'revoke', 'runs/trio', 'attic')
      assert.match(stderr, /still starting.*no voter of the run is running/s)
    })
  })

  it('skein ticket --json prints the ticket, its id and when it expires', async () => {
    const { stdout } = await skein('ticket', 'runs/trio', '--expires', 'never', '--json')
    const told = JSON.parse(stdout) as Record<string, unknown>
    assert(isTicket(String(told.ticket)))
    assert.equal(told.expires, null)
    assert.equal(told.invitation, readTicket(String(told.ticket)).invitation?.chain[0].holder)
    assert.deepEqual([told.addresses, told.signedBy], [addresses, 'anser'])
  })

  it('skein ticket creates restricted tickets, and says what they allow', async () => {
    const limits = ['--role', 'worker', '--no-invites', '--uses', '20']
    const { stdout, stderr } = await skein('ticket', 'runs/trio', ...limits)
    const certificate = readTicket(stdout).invitation?.chain.at(-1)
    assert.deepEqual(certificate?.limits, { role: 'worker', invites: false, uses: 20 })
    assert.match(stderr, /, for 20 machines, which can train, but not invite others; to revoke it/)
  })

  it('skein ticket explains how to restrict tickets if the run is open to everyone', async () => {
    const folder = join(place.folder, 'runs/open')
    const run = runSchema.parse({ membership: 'open' })
    mkdirSync(dirname(peerPaths(folder, 'anser').status), { recursive: true })
    await saveGenesis(runPaths(folder).genesis, { ...genesis, run })
    writeFileSync(peerPaths(folder, 'anser').status, JSON.stringify(status))
    const { code, stderr } = await answer(['ticket', folder, '--no-invites'])
    assert.equal(code, 6)
    const [, membership] = /--set run\.membership=(\w+)/.exec(stderr) ?? []
    assert.notEqual(runSchema.parse({ membership }).membership, 'open')
  })

  it('skein ticket --site names the site and carries its key, if the run can have such sites', async () => {
    const folder = join(place.folder, 'runs/sites')
    const paths = peerPaths(folder, 'anser')
    mkdirSync(paths.root, { recursive: true })
    writeFileSync(paths.status, JSON.stringify(status))
    copyFileSync(peerPaths(join(place.folder, 'runs/trio'), 'anser').key, paths.key)
    const asked = (run: object) => {
      writeFileSync(runPaths(folder).genesis, genesisText({ ...genesis, run: runSchema.parse(run) }))
      return answer(['ticket', folder, '--site'])
    }
    const run = { recipe: 'auto', data: { at: 'home' } }
    const { chain, siteKey } =
      readTicket((await asked(run)).stdout).invitation ?? assert.fail('no invitation')
    assert.deepEqual([chain[0].limits, siteKey?.length], [{ site: genesis.founder }, 32])
    assert.match((await asked({})).stderr, /not started with --private/)
    assert.match(
      (await asked({ ...run, compression: { codec: 'topk' } })).stderr,
      /cannot have several machines/,
    )
  })

  it('skein ticket says if no other machine can use the ticket, and what to do about it', async () => {
    const folder = join(place.folder, 'runs/trio')
    const near = { ...status, addresses: ['/ip4/127.0.0.1/tcp/4001'] }
    writeFileSync(peerPaths(folder, 'anser').status, JSON.stringify(near))
    const { code, stdout, stderr } = await answer(['ticket', folder])
    writeFileSync(peerPaths(folder, 'anser').status, JSON.stringify(status))
    assert.deepEqual([code, isTicket(stdout)], [0, true])
    assert.match(stderr, /no other machine can use this ticket: .*\nwhat to do: .*--listen 0\.0\.0\.0/)
  })

  it('both commands say what is missing', async () => {
    const mistakes: [string[], number, RegExp][] = [
      [
        ['ticket', 'runs/trio', '--name', 'heron'],
        2,
        /has no peer named heron\nwhat to do: choose one of anser/,
      ],
      [['ticket', 'runs/trio', '--expires', 'soon'], 2, /30m, 12h or 7d, or never/],
      [['revoke', 'runs/trio', 'attic'], 6, /no voter of the run is running from runs\/trio/],
      [
        ['peer', 'fake.yaml', '--name', 'a', '--ticket', 'skein1xyz'],
        2,
        /the ticket cannot be read: it is incomplete/,
      ],
    ]
    place.swarm(['a'])
    for (const [args, expected, pattern] of mistakes) {
      const { code, stderr } = await skein(...args)
      assert.equal(code, expected, stderr)
      assert.match(stderr, pattern)
    }
  })
})

describe('The lifetime of a ticket', () => {
  it('is given in minutes, hours or days', () => {
    assert.deepEqual(['30m', '12h', '7d', 'never'].map(parseLifetime), [
      1.8e6,
      4.32e7,
      6.048e8,
      Number.POSITIVE_INFINITY,
    ])
    for (const wrong of ['', '7', '0d', '-1h', '1.5h', '7w', '100000d'])
      assert.throws(() => parseLifetime(wrong))
  })
})
