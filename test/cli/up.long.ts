// `skein up` with fake peers: the order of starting, crashes, and Ctrl-C.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { answer, begin } from './answers.js'
import { fakePeer, start, Workplace, withFakes } from './processes.js'

describe('skein up', () => {
  const place = new Workplace()
  after(() => place.remove())
  const given = (peers: readonly string[], run = '', args: readonly string[] = []) => [
    'up',
    place.swarm(peers, run),
    ...args,
  ]
  const here = { folder: place.folder, script: fakePeer }
  const up = (peers: readonly string[], run = '', ...args: string[]) => answer(given(peers, run, args), here)
  /** For tests with Ctrl-C and closed outputs. */
  const started = (peers: readonly string[], run = '', ...args: string[]) =>
    start(withFakes, given(peers, run, args), place.folder)
  const optionsOf = (stdout: string, name: string) =>
    JSON.parse(new RegExp(`^ *\\S+ +${name} +warning: options (.*)$`, 'm').exec(stdout)?.[1] ?? '[]')

  it('starts the founder first, gives its address to the others, and exits with 0 at the end of the run', async () => {
    const reach = ['--listen', '0.0.0.0:4701', '--upnp']
    const { code, stdout } = await up(['finish-a', 'finish-b', 'finish-c'], '', '--seed', '5', ...reach)
    assert.equal(code, 0, stdout)
    assert.deepEqual(optionsOf(stdout, 'finish-a').bootstrap, [])
    for (const [name, port] of Object.entries({ 'finish-b': 4702, 'finish-c': 4703 })) {
      const { listen, upnp, bootstrap, seed } = optionsOf(stdout, name)
      assert.deepEqual(
        [listen, upnp, bootstrap, seed],
        [[`/ip4/0.0.0.0/tcp/${port}`], true, ['/fake/finish-a'], 5],
      )
    }
    assert.match(stdout, /run folder +\S*runs\/fake/)
    assert.match(stdout, /next: .* sample /)
  })

  it('prints only records with --json', async () => {
    const { code, stdout } = await up(['finish-a'], '', '--json')
    assert.equal(code, 0)
    for (const line of stdout.trimEnd().split('\n')) assert.equal(typeof JSON.parse(line).type, 'string')
  })

  it('continues without a peer that crashes, and prints its last output', async () => {
    const running = begin(given(['begin-a', 'crash-b']), here)
    await running.shows('the others continue')
    process.emit('SIGINT')
    const { stdout } = await running.ended
    assert.match(stdout, /peer crash-b ended unexpectedly \(exit code 3\); last output:/)
    assert.match(stdout, /at the very end/)
  })

  it('fails with the reason and exit code of a founder that cannot start', async () => {
    const { code, stderr } = await up(['early-a', 'begin-b'])
    assert.equal(code, 4)
    assert.match(stderr, /^error: peer early-a: the corpus is empty\nwhat to do: give another\n$/m)
  })

  it('stops when the founder crashes', async () => {
    const { code, stderr } = await up(['crash-a', 'begin-b'])
    assert.equal(code, 9)
    assert.match(stderr, /error: peer crash-a ended unexpectedly[\s\S]*out of luck[\s\S]*what to do: /)
  })

  it('stops when too few peers are left to begin', async () => {
    const { code, stderr } = await up(['wait-a', 'early-b'], 'run: { startPeers: 2 }')
    assert.equal(code, 4)
    assert.match(stderr, /peer early-b: the corpus is empty/)
  })

  it('tells every peer to stop once on Ctrl-C, and prints how to resume', async () => {
    const running = started(['begin-a', 'begin-b'], '', '--corpus', 'my book.txt', '--listen', '0.0.0.0')
    await running.shows('listens on /fake/begin-b')
    running.process.kill('SIGINT')
    // npm forwards a signal that the terminal has already sent.
    running.process.kill('SIGINT')
    const { code, stdout } = await running.ended
    assert.equal(code, 130)
    assert.equal(stdout.match(/asked to stop/g)?.length, 2)
    assert.match(stdout, /next: .* up --resume --out \S*runs\/fake\S*\n/)
  })

  it('prints how to start again if it is stopped before the run is founded', async () => {
    const running = begin(given(['shy-a']), here)
    await running.shows('options')
    process.emit('SIGINT')
    const { stdout } = await running.ended
    assert.match(stdout, /next: .* up fake\.yaml\n/)
  })

  it('counts as finished if Ctrl-C comes after the end of the run', async () => {
    const running = begin(given(['late-a']), here)
    await running.shows('listens on /fake/late-a')
    process.emit('SIGINT')
    const { code, stdout } = await running.ended
    assert.equal(code, 0)
    assert.match(stdout, /next: .* sample /)
  })

  it('does not wait for others if the resumed run was already over', async () => {
    const { code, stdout } = await up(['over-a', 'wait-b'])
    assert.equal(code, 0)
    assert.doesNotMatch(stdout, /did not exit/)
  })

  it('kills a peer that does not stop', async () => {
    const running = begin(given(['begin-a', 'deaf-b']), here)
    await running.shows('listens on /fake/deaf-b')
    mock.timers.enable({ apis: ['setTimeout'] })
    process.emit('SIGINT')
    mock.timers.tick(10 * 60_000)
    mock.timers.reset()
    const { code, stdout } = await running.ended
    assert.equal(code, 130)
    assert.match(stdout, /killing peer deaf-b; it may not have finished saving/)
  })

  it('stops its peers and exits quietly if its output is closed', async () => {
    const running = started(['chatty-a', 'begin-b'])
    await running.shows('listens on /fake/begin-b')
    running.process.stdout?.destroy()
    const { code, stderr } = await running.ended
    assert.equal(code, 130)
    assert.doesNotMatch(stderr, /EPIPE|error/)
  })

  it('rejects a file without a peer for this machine', async () => {
    const { code, stderr } = await up(['one'], '', '--set', 'peers.0.local=false')
    assert.equal(code, 3)
    assert.match(stderr, /has no peer for this machine/)
  })
})
