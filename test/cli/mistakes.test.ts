// Mistakes on the command line: each one gets a reason, a remedy and an exit code.
import assert from 'node:assert/strict'
import { answer } from './answers.js'
import { realMain, run, Workplace } from './processes.js'

describe('The command line', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (...args: string[]) => run(realMain, args, place.folder)

  const mistakes: readonly [string, string[], number, RegExp][] = [
    ['an unknown command', ['upp'], 2, /error: unknown command 'upp'\nwhat to do: Did you mean up\?/],
    [
      'an unknown option',
      ['up', 'x.yaml', '--corpsu', 'y'],
      2,
      /error: unknown option '--corpsu'\nwhat to do: .*--corpus/,
    ],
    ['a missing argument', ['plan'], 2, /error: missing required argument 'file'\nwhat to do: /],
    ['a missing name', ['peer', 'x.yaml'], 2, /error: required option '--name <name>' not specified/],
    ['an invalid number', ['up', 'x.yaml', '--threads', 'two'], 2, /--threads .*whole number of at least 1/],
    [
      'a missing file',
      ['up', 'x.yaml'],
      3,
      /error: the swarm file x\.yaml does not exist\nwhat to do: .*skein up trio/,
    ],
    ['a duration without a unit', ['up', 'solo', '--for', '8'], 2, /--for .*as in 8h for hours/],
    [
      'an end in the past',
      ['up', 'solo', '--until', '2020-01-01T07:00'],
      2,
      /has already passed\nwhat to do: /,
    ],
    [
      'two ends',
      ['join', 'skein1xyz', '--for', '1h', '--until', '7am'],
      2,
      /--for cannot be combined with --until/,
    ],
    [
      'an end and a stop rule',
      ['peer', 'solo', '--name', 'wren', '--for', '1h', '--set', 'run.stop.loss=2'],
      2,
      /--for cannot be combined with --set run\.stop\.loss=2/,
    ],
    [
      'a date in virtual time',
      ['plan', 'solo', '--set', 'run.stop.until=2099-01-01T07:00:00Z'],
      3,
      /no calendar/,
    ],
    ['a folder instead of a file', ['up', '.'], 3, /error: the swarm file \. is a folder/],
    [
      'a target that is neither an address nor a ticket',
      ['join', 'somewhere'],
      2,
      /somewhere is neither a multiaddr nor a ticket/,
    ],
    [
      'a ticket in several lines without quotes',
      ['join', 'skein1xyz', 'abc'],
      2,
      /error: too many arguments .*\nwhat to do: .*ticket.* in quotes/,
    ],
    ['a damaged ticket', ['join', 'skein1xyz'], 2, /error: .*ticket.*\nwhat to do: /],
    [
      'an invalid name',
      ['join', '/ip4/127.0.0.1/tcp/1', '--name', 'a b'],
      2,
      /--name a b is not a valid name/,
    ],
    [
      'a seed for a run that already has one',
      ['join', '/ip4/127.0.0.1/tcp/1', '--seed', '3'],
      2,
      /the seed was fixed when the run was founded/,
    ],
    [
      'a setting of the run when joining it',
      ['join', '/ip4/1.2.3.4/tcp/1', '--set', 'run.seed=1'],
      2,
      /is fixed when the run is founded/,
    ],
    [
      'a GPU for an engine that cannot use one',
      ['join', '/ip4/127.0.0.1/tcp/1', '--engine', 'wasm', '--device', '1'],
      2,
      /--device 1 has no effect on wasm: .*CPU\nwhat to do: /,
    ],
    [
      'an invalid address to listen on',
      ['up', 'peers/trio.yaml', '--listen', 'lan'],
      2,
      /--listen .*'lan' is invalid.*0\.0\.0\.0 for all/,
    ],
    [
      'an invalid address for the live page',
      ['up', 'peers/trio.yaml', '--web-at', 'lan'],
      2,
      /--web-at .*'lan' is invalid.*0\.0\.0\.0:7070/,
    ],
    [
      'a forwarded port for a peer that listens on a random one',
      ['join', '/ip4/127.0.0.1/tcp/1', '--announce', '/dns4/a.example.org/tcp/4001'],
      2,
      /--announce: .*random port.*\nwhat to do: .*--listen 0\.0\.0\.0:4001/,
    ],
    [
      'port forwarding for a peer that only listens on this machine',
      ['join', '/ip4/127.0.0.1/tcp/1', '--upnp', '--listen', '127.0.0.1'],
      2,
      /--upnp: .*only listens on this machine, .*\nwhat to do: add --listen 0\.0\.0\.0/,
    ],
    [
      'connections from other machines for peers that are cut off on purpose',
      ['up', 'peers/storm.yaml', '--listen', '0.0.0.0'],
      2,
      /--listen: peers\/storm\.yaml .*proxies.*\nwhat to do: .*faults\.partitions=0/,
    ],
    [
      'a missing key file once, and not for each peer,',
      ['up', 'peers/solo.yaml', '--psk', 'swarm.key'],
      8,
      /^error: cannot read the key .* from swarm\.key: it does not exist\nwhat to do: .*openssl/,
    ],
    [
      'a link for browsers to a private network',
      ['up', 'peers/solo.yaml', '--psk', 'swarm.key', '--link'],
      2,
      /^error: --link: .*private network\nwhat to do: leave out --psk/,
    ],
    [
      'a relay that should print records',
      ['join', '/ip4/127.0.0.1/tcp/1', '--role', 'relay', '--json'],
      2,
      /--json has no effect, because a relay takes no part in the run/,
    ],
    ['a missing run folder', ['sample', 'nowhere', 'Once'], 8, /error: .*nowhere.*\nwhat to do: /],
  ]
  for (const [what, args, expected, message] of mistakes)
    it(`rejects ${what} with exit code ${expected} and a reason, but no stack trace`, async () => {
      const { code, stdout, stderr } = await answer(args)
      assert.match(stderr, message)
      assert.equal(code, expected)
      assert.equal(stdout, '')
      assert.doesNotMatch(stderr, /^\s+at /m)
    })

  for (const args of [['upp'], ['up', 'x.yaml'], ['sample', 'nowhere', 'Once']])
    it(`gives the same answer to ${args.join(' ')} in a separate process`, async () =>
      assert.deepEqual(await skein(...args), await answer(args)))

  it('reports all problems in a swarm file and --set at once', async () => {
    const file = place.swarm(['one'], 'run: { localStep: 3 }')
    const { code, stderr } = await answer(['up', file, '--set', 'run.sed=1'], place)
    assert.equal(code, 3)
    assert.match(stderr, /did you mean run\.seed\?[\s\S]*did you mean run\.localSteps\?/)
  })

  it("refuses a cluster's name that is not one", async () => {
    const { stderr } = await answer(['up', 'solo', '--cluster', 'my lab'], place)
    assert.match(stderr, /--cluster.*letters, digits and hyphens/s)
  })

  it('lists the existing peers if an unknown one is given', async () => {
    const file = place.swarm(['one', 'two'])
    assert.match(
      (await answer(['peer', file, '--name', 'tow'], place)).stderr,
      /no peer named tow\nwhat to do: did you mean two\?/,
    )
  })
})
