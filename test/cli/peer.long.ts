// How command-line options reach a peer, and what it prints; partly in real processes.
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from 'commander'
import { runId } from '../../src/base/ids.js'
import { PEER_PROCESS } from '../../src/cli/context.js'
import { encodePlan, joiningPeer } from '../../src/cli/launch/peer-plan.js'
import { addNetworkOptions } from '../../src/cli/options/network-options.js'
import { addRunOptions, type RunOptions } from '../../src/cli/options/run-options.js'
import { readTargets } from '../../src/cli/options/targets.js'
import type { ChildMessage } from '../../src/cli/supervisor/child-channel.js'
import { readChildMessage } from '../../src/cli/supervisor/child-process.js'
import { writeTicket } from '../../src/protocol/wire/ticket.js'
import { answer } from './answers.js'
import { type Fake, fakes } from './fixtures/fakes.js'
import { start, Workplace, withFakes } from './processes.js'

describe('A peer on the command line', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (fake: Fake, ...args: string[]) =>
    answer(args, { folder: place.folder, loadPeer: async () => fakes[fake] })
  const told = (stdout: string): Record<string, unknown> => {
    const match = /seed (\S+) (\{.*\})$/m.exec(stdout)
    assert.ok(match, stdout)
    return { seed: match[1], ...(JSON.parse(match[2]) as Record<string, unknown>) }
  }

  it('founds the run if it is the first one in the file, and gets all its options', async () => {
    const file = place.swarm(['one', 'two'])
    const given = ['--corpus', 'book.txt', '--out', 'here', '--engine', 'wasm', '--threads', '3']
    const more = [
      '--cluster',
      'b',
      '--seed',
      '7',
      '--set',
      'peers.0.slowdown=2',
      '--relay',
      '/ip4/45.0.0.1/tcp/4001/p2p/12D3KooX',
      '--announce',
      '/dns4/attic.example.org/tcp/4001',
      '--listen',
      '0.0.0.0:4001',
      '--role',
      'worker',
      '--micro-batch',
      '4',
      '--max-upload',
      '20',
      '--stop-after',
      '5',
      '--bootstrap',
      '/x',
    ]
    const { code, stdout } = await skein('echo', 'peer', file, '--name', 'one', ...given, ...more)
    assert.equal(code, 0)
    const { folder, ...options } = told(stdout)
    assert.match(String(folder), /here$/)
    assert.deepEqual(options, {
      seed: '7',
      name: 'one',
      cluster: 'b',
      founder: true,
      bootstrap: ['/x'],
      run: null,
      invitation: null,
      psk: null,
      listen: ['/ip4/0.0.0.0/tcp/4001'],
      announce: ['/dns4/attic.example.org/tcp/4001'],
      slowdown: 2,
      microBatch: 4,
      model: null,
      paceChanges: [],
      corpus: 'book.txt',
      resume: false,
      engine: 'wasm',
      device: null,
      threads: 3,
      stopAfter: 5,
      for: null,
      until: null,
      maxUpload: 2_500_000,
      maxDownload: null,
      allowSleep: false,
      subset: null,
      split: null,
      validationSplit: null,
      column: null,
      promptColumn: null,
      answerColumn: null,
      speaker: null,
      noise: null,
      maxMemory: null,
      int8: null,
      internet: false,
      internetBootstrap: [],
      mdns: true,
      relays: ['/ip4/45.0.0.1/tcp/4001/p2p/12D3KooX'],
      upnp: false,
      link: false,
      certificate: null,
      role: 'worker',
      verbose: false,
    })
  })

  it('does not found the run if it is not the first one', async () => {
    const { stdout } = await skein('echo', 'peer', place.swarm(['one', 'two']), '--name', 'two')
    assert.equal(told(stdout).founder, false)
  })

  it('joins without a file, on all interfaces and with a unique name', async () => {
    const { stdout } = await skein(
      'echo',
      'join',
      '/ip4/127.0.0.1/tcp/9',
      '--set',
      'slowdown=3',
      '--set',
      'microBatch=2',
    )
    const options = told(stdout)
    assert.equal(options.seed, 'unknown')
    assert.deepEqual(options.bootstrap, ['/ip4/127.0.0.1/tcp/9'])
    assert.deepEqual(options.listen, ['/ip4/0.0.0.0/tcp/0'])
    assert.equal(options.slowdown, 3)
    assert.equal(options.microBatch, 2)
    assert.match(String(options.name), /^[a-z0-9][a-z0-9-]{0,31}$/)
  })

  it('says when it will leave a run that it joins, and exits with 0 then', async () => {
    const { code, stdout } = await skein('onTime', 'join', '/ip4/127.0.0.1/tcp/9', '--for', '8h')
    assert.equal(code, 0)
    assert.match(stdout, /this machine leaves at \d\d:\d\d.*, in 8 h.*this machine's time is up/s)
  })

  it('resumes under its previous name, which must be given if the folder has several peers', async () => {
    const again = () => skein('echo', 'join', '/ip4/127.0.0.1/tcp/9', '--resume', '--out', 'kept')
    mkdirSync(join(place.folder, 'kept/peers/attic'), { recursive: true })
    const { name, resume, folder } = told((await again()).stdout)
    assert.deepEqual([name, resume, folder], ['attic', true, 'kept'])
    mkdirSync(join(place.folder, 'kept/peers/barn'))
    const { code, stderr } = await again()
    assert.equal(code, 2)
    assert.match(stderr, /--resume: kept contains the peers attic, barn\nwhat to do: .*--name/)
  })

  it('prints records only with --json', async () => {
    const { stdout } = await skein('echo', 'peer', place.swarm(['one']), '--name', 'one', '--json')
    const lines = stdout.trimEnd().split('\n')
    assert.deepEqual(
      lines.map((line) => (JSON.parse(line) as { type: string }).type),
      ['warning'],
    )
  })

  it('prints the remedy for an error that occurs later, and exits with its code', async () => {
    const { code, stderr } = await skein('mistake', 'peer', place.swarm(['one']), '--name', 'one')
    assert.equal(code, 8)
    assert.match(stderr, /^error: the disk is full\nwhat to do: free some space\n$/m)
    assert.doesNotMatch(stderr, /^\s+at /m)
  })

  it('shows the stack trace of a bug only with --verbose', async () => {
    const args = ['peer', place.swarm(['one']), '--name', 'one']
    const quiet = await skein('fault', ...args)
    assert.equal(quiet.code, 1)
    assert.match(quiet.stderr, /unexpected failure: TypeError: x is not a function\nwhat to do: .*--verbose/)
    assert.doesNotMatch(quiet.stderr, /^\s+at /m)
    assert.match((await skein('fault', ...args, '--verbose')).stderr, /^\s+at /m)
  })
})

describe('A forked peer', () => {
  const place = new Workplace()
  after(() => place.remove())
  const peer = {
    ...joiningPeer(
      { ...addNetworkOptions(addRunOptions(new Command()), '').opts<RunOptions>(), role: 'replica' },
      readTargets([]),
    ),
    name: 'one',
    folder: 'here',
  }
  const forked = (fake: string) => {
    const child = fork(withFakes, [PEER_PROCESS], {
      cwd: place.folder,
      env: { ...process.env, FAKE: fake },
      stdio: ['pipe', 'pipe', 'pipe', 'ipc'],
    })
    child.stdin?.end(encodePlan({ kind: 'child', peer }))
    return child
  }

  it('sends records, its outcome and the reason to its parent, and prints nothing', async () => {
    for (const [fake, expected] of [
      ['echo', ['record', 'outcome']],
      ['mistake', ['failed']],
    ] as const) {
      const child = forked(fake)
      const messages: (ChildMessage | null)[] = []
      let stdout = ''
      child.on('message', (message) => messages.push(readChildMessage(message)))
      child.stdout?.on('data', (chunk) => {
        stdout += chunk
      })
      await once(child, 'close')
      assert.deepEqual(
        messages.map((message) => message?.kind),
        expected,
      )
      assert.equal(stdout, '')
    }
  })

  it('stops if its parent is gone', async () => {
    const child = forked('untilStopped')
    await once(child, 'message')
    child.disconnect()
    const [code] = await once(child, 'exit')
    assert.equal(code, 130)
  })
})

describe('A peer with the role relay', () => {
  it('relays, but takes no part in the run', async () => {
    const place = new Workplace()
    const ticket = writeTicket({ run: runId('ab'.repeat(32)), name: 'x', addresses: [], invitation: null })
    const relay = place.start(
      'join',
      ticket,
      '--role',
      'relay',
      '--listen',
      '127.0.0.1',
      '--max-upload',
      '20',
    )
    await relay.shows(
      /--relay:\n {2}\/ip4\/127\.0\.0\.1\/tcp\/\d+\/secret\/\w+\/p2p\/12D3Koo\w+\n.* 2\.5 MB\/s/,
    )
    assert.deepEqual(readdirSync(join(place.folder, 'runs')), ['relay'])
    relay.process.kill('SIGINT')
    assert.equal((await relay.ended).code, 0)
    place.remove()
  })
})

describe('An interrupted peer', () => {
  it('stops, prints how to resume, and exits with 130', async () => {
    const place = new Workplace()
    const running = start(withFakes, ['peer', place.swarm(['one']), '--name', 'one'], place.folder, {
      FAKE: 'untilStopped',
    })
    await running.shows('running')
    running.process.kill('SIGINT')
    const { code, stdout } = await running.ended
    place.remove()
    assert.equal(code, 130)
    assert.match(stdout, /next: .* peer fake\.yaml --name one --resume --out runs\/fake\n/)
  })
})
