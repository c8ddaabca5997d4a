// The parts of `--hosts` that need no SSH server. network/bed/hosts.long.ts has whole runs.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { isRunning } from '../../../src/base/node/process-identity.js'
import { MARK, remoteCommand, startScript } from '../../../src/cli/hosts/bootstrap.js'
import type { HostCheck } from '../../../src/cli/hosts/checks.js'
import { checkEngine } from '../../../src/cli/hosts/engine-check.js'
import { missing, poll } from '../../../src/cli/hosts/host-agent.js'
import { parseHosts, readHosts } from '../../../src/cli/hosts/host-list.js'
import { checkEnoughHosts, noEarlierPlaces, placePeers } from '../../../src/cli/hosts/host-plan.js'
import { loadHostRecords, saveHostRecords } from '../../../src/cli/hosts/host-records.js'
import { ownSystem, packageFiles } from '../../../src/cli/hosts/package-files.js'
import { nodeError } from '../../../src/cli/hosts/ssh.js'
import { decideTakeOver } from '../../../src/cli/hosts/take-over.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { ownFolder } from '../../network/bed/on-bed.js'

describe('With --hosts,', () => {
  const folder = ownFolder()
  function write(name: string, content: string | Buffer): string {
    const path = join(folder(), name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content, { mode: 0o755 })
    return path
  }

  describe('a list', () => {
    it('has optional clusters, users and ports, also with IPv6 addresses', () => {
      assert.deepEqual(
        parseHosts('a, north:b.org,south:ada@uni.edu@c:22,d:2222,fd00::7,east:ada@fd00::8,a:[fd00::9]:22,'),
        [
          { hostname: 'a' },
          { hostname: 'b.org', cluster: 'north' },
          { hostname: 'c', cluster: 'south', user: 'ada@uni.edu', port: 22 },
          { hostname: 'd', port: 2222 },
          { hostname: 'fd00::7' },
          { hostname: 'fd00::8', cluster: 'east', user: 'ada' },
          { hostname: 'fd00::9', cluster: 'a', port: 22 },
        ],
      )
    })

    it('has nothing that ssh would take for an option, or a shell for a command', () => {
      for (const entry of [
        '-v',
        'north:-v',
        '-l@a',
        'ada@-v',
        '[-v]',
        'a;b',
        '$(a)',
        'a b',
        'north:',
        'a:70000',
      ])
        assert.throws(() => readHosts([entry]), /is not a host/, entry)
    })

    it('is refused if it is empty, repeats a host, or names a missing file', () => {
      assert.throws(() => readHosts([',']), /no host is named/)
      assert.throws(() => readHosts(['north:a', 'south:a']), /a is named twice/)
      assert.throws(() => readHosts(['my-hosts.txt']), /there is no file/)
    })

    it('can be a file from Windows, whose errors name the line', () => {
      const file = (text: string) => [write('hosts', Buffer.from(`\uFEFF${text}`, 'utf16le'))]
      assert.deepEqual(readHosts(file('# GPUs\r\n\r\nnorth:a # fast\r\nb, c')), parseHosts('north:a,b,c'))
      assert.throws(() => readHosts(file('a\r\nb c')), /"b c" in line 2 of/)
    })

    it('can be that of MPI, DeepSpeed, PBS or Slurm', () => {
      assert.deepEqual(
        readHosts([write('hosts', 'a slots=2 max_slots=4\nb\tslots = 8\nb\na\n')]),
        parseHosts('a,b'),
      )
      assert.deepEqual(
        readHosts(['x:n[09-10,12],r[1-2]n[3].org,[fd00::9]']),
        parseHosts('x:n09,x:n10,x:n12,r1n3.org,r2n3.org,fd00::9'),
      )
      for (const list of ['n[4-1]', 'n[1-999]x[1-999]']) assert.throws(() => readHosts([list]), /the range/)
    })

    it('is checked in a run folder too', () => {
      const record = { name: 'a', run: 'geese-1', mayBeRunning: true }
      const host = { hostname: 'fd00::7', jumps: parseHosts('ada@gate:22') }
      saveHostRecords(folder(), [{ ...record, host }])
      assert.deepEqual(loadHostRecords(folder()), [{ ...record, host }])
      write('hosts.json', JSON.stringify([{ ...record, host: '-v' }]))
      assert.throws(() => loadHostRecords(folder()), /is damaged/)
    })
  })

  describe('a host', () => {
    const swarm = parseSwarmFile(
      '{ name: a, clusters: [{ name: north }, { name: south }], devices: { count: 3 } }',
      'file',
    )
    const checks = (list: string): HostCheck[] =>
      parseHosts(list).map((host) => ({ host, isJumpHost: false }))
    const names = (list: string, inLab = false, earlier = noEarlierPlaces) =>
      [...placePeers(checks(list), swarm, inLab, earlier).values()].map(({ name }) => name).join()

    it("takes a peer of the file in its cluster, or gets a new one with the host's name", () =>
      assert.equal(
        names('a,South:b,GPU_1.x.org,gpu-1.y.org,10.0.0.7'),
        'north-2,south-1,gpu-1,gpu-1-2,10-0-0-7',
      ))

    it('keeps its peer when the run is resumed, and takes none that has its state elsewhere', () => {
      const onHosts = [{ host: { hostname: 'b' }, name: 'south-1', run: 'a', mayBeRunning: false }]
      assert.equal(names('a,b', false, { onHosts, here: ['north-1', 'north-2'] }), 'a,south-1')
    })

    it('keeps its peer under another name, and gets none a second time', () => {
      const onHosts = [
        { host: { hostname: 'b' }, name: 'south-1', run: 'a', mayBeRunning: false, account: '1@b' },
      ]
      const [sharingItsHome, renamed, repeated] = checks('c,b.lab,b.lab.org')
      Object.assign(sharingItsHome, { identity: { account: '1@c' }, kept: ['south-1'] })
      Object.assign(renamed, { identity: { account: '1@b' }, kept: ['south-1'] })
      repeated.sameAs = renamed.host
      const peers = placePeers([sharingItsHome, renamed, repeated], swarm, false, {
        onHosts,
        here: ['north-2'],
      })
      assert.deepEqual(
        [...peers.values()].map(({ name }) => name),
        ['c', 'south-1'],
      )
    })

    it('adds no peer to an experiment, which needs one for each of its own', () => {
      assert.equal(names('a,b,c', true), 'south-1,north-2')
      assert.throws(
        () => checkEnoughHosts(checks('north:a,east:b'), swarm),
        /no host for south-1 of cluster south/,
      )
    })
  })

  describe('the founder takes over the votes of absent hosts', () => {
    const three = { name: 'home', voters: ['home', 'a', 'b'], next: null }
    const stopped = (name: string) => ({ name, mayBeRunning: false, wasWatched: true })
    const decision = (...given: Parameters<typeof decideTakeOver>) =>
      Object.values(decideTakeOver(...given)).join(': ')

    it('only if the other voters are no majority', () => {
      assert.equal(decision(three, [stopped('a')], 0), 'unneeded')
      assert.equal(decision(three, [stopped('a'), stopped('b')], 1), 'safe')
      assert.equal(
        decision({ ...three, voters: ['home'], next: three.voters }, ['a', 'b'].map(stopped), 0),
        'safe',
      )
    })

    it('never if the old voters could still elect a leader, or are ahead', () => {
      const [a, b] = ['a', 'b'].map(stopped)
      assert.match(decision(three, [a, { ...b, mayBeRunning: true }], 0), /^unsure: .*still be running/)
      assert.match(decision(three, [a, { ...b, wasWatched: undefined }], 0), /^unsure: .*trained on/)
      assert.match(decision(three, [a, b], 40), /^unsure: .*40 updates/)
    })
  })

  describe('the check of an engine', () => {
    const choice = { engine: 'auto', device: null, maxMemory: null, threads: 1 }

    it("looks for the user's program", async () => {
      const run = runSchema.parse({ model: { kind: 'loop' } })
      const { engine } = await checkEngine({ ...choice, run, program: 'no-such-python' })
      assert.match(JSON.stringify(engine), /it has no no-such-python/)
    })
  })

  it('the copy of the package has its dependencies in all versions, and native code only for the system of the host', () => {
    const manifest = (path: string, content: object) =>
      write(`node_modules/${path}/package.json`, JSON.stringify(content))
    const root = dirname(manifest('skein', { dependencies: { a: '1', b: '1' } }))
    manifest('a', { dependencies: { b: '2' }, optionalDependencies: { 'a-for-another-system': '1' } })
    for (const path of ['b', 'a/node_modules/b', 'unrelated']) manifest(path, {})
    for (const path of ['a.node', 'a.js.map', 'linux/arm64/a.so.1', 'win32-arm64/a.node'])
      write(`node_modules/a/${path}`, '')
    const copied = (system: string) =>
      [...packageFiles(root, system).keys()].map((path) => relative('node_modules', path)).sort()
    const portable = ['..', 'a/node_modules/b', 'a', 'b'].map((path) => join(path, 'package.json'))
    assert.deepEqual(copied('linux-ppc64'), portable)
    assert.deepEqual(copied('win32-arm64'), [...portable, join('a', 'win32-arm64', 'a.node')].sort())
    assert.ok(copied('linux-arm64').includes(join('a', 'linux', 'arm64', 'a.so.1')))
    assert.ok(copied(ownSystem).includes(join('a', 'a.node')))
  })

  it('a host that cannot enter the working directory stays where it is, and names the files that it lacks', () => {
    const before = process.cwd()
    // Permissions do not stop root, but nobody can enter a file.
    const closed = write('closed', '')
    assert.deepEqual(missing([closed, 'no-such-corpus.txt'], closed), ['no-such-corpus.txt'])
    assert.equal(process.cwd(), before)
  })

  it('complete records arrive once, also after a new stage has replaced their file', async () => {
    const before = process.env.XDG_STATE_HOME
    process.env.XDG_STATE_HOME = folder()
    try {
      const place = { run: 'geese', name: 'a' }
      const path = write('skein/runs/geese-a/events.jsonl', 'one\ntw')
      const { lines, cursor } = await poll(place, { inode: '', offset: 0 })
      assert.equal(lines, 'one\n')
      writeFileSync(path, 'o\n', { flag: 'a' })
      assert.equal((await poll(place, cursor)).lines, 'two\n')
      renameSync(path, `${path}.archived`)
      writeFileSync(path, 'three\n')
      assert.equal((await poll(place, cursor)).lines, 'three\n')
    } finally {
      if (before === undefined) delete process.env.XDG_STATE_HOME
      else process.env.XDG_STATE_HOME = before
    }
  })

  it('a Node that does not start is told apart from an old one and from none', () => {
    const [host] = parseHosts('north', '')
    assert.match(nodeError(host, 'v26.0.0').message, /installed, but does not start/)
    assert.match(nodeError(host, 'v20.18.0').message, /too old/)
    assert.match(nodeError(host, '').message, /not installed/)
  })

  describe('Node is found in the start-up files of', () => {
    const node = dirname(process.execPath)
    const old = 'export PATH="$HOME/old:$PATH"'
    const chosen = `export PATH="${node}:$PATH" CHOSEN="it's so"`
    /** Like Debian's files, in which only an interactive shell gets to the user's lines. */
    const stock = (lines: string, profile = old) => ({
      '.profile': `${profile}\n. ~/.bashrc`,
      '.bashrc': `case $- in *i*) ;; *) return;; esac\n${lines}`,
    })
    const shells: Record<string, Record<string, string>> = {
      'bash with variables that only .bashrc sets': stock(chosen, `PATH="${node}:$PATH"`),
      'bash that loads it on first use': stock(`node() { unset -f node; ${chosen}; node "$@"; }`),
      'bash that starts tmux': stock(`${chosen}\n[ -n "$TMUX" ] || exec false`),
      ...(process.platform === 'linux' && {
        'bash that becomes another shell': { ...stock('ENV=~/.shrc exec sh'), '.shrc': chosen },
        ...(existsSync('/usr/bin/ssh-agent') && {
          'bash with ssh-agent as a job': stock(`${chosen}\neval $(ssh-agent); echo $SSH_AGENT_PID >~/job`),
        }),
        'bash with a background job': stock(`${chosen}\nsleep 200 & echo $! >~/job`),
      }),
      bash: { '.profile': old, '.bashrc': `printf hello; export PATH="${node}:$PATH" CHOSEN="it's so"` },
      zsh: { '.zprofile': old, '.zshrc': `printf hello; export PATH="${node}:$PATH" CHOSEN="it's so"` },
      tcsh: {
        '.cshrc': 'printf hello\n',
        '.login': `setenv PATH "${node}:$PATH"\nsetenv CHOSEN "it's so"\n`,
      },
      fish: {
        '.config/fish/config.fish': `printf hello; if status is-login; set -gx PATH "${node}" $PATH; set -gx CHOSEN "it's so"; end`,
      },
    }
    for (const [name, files] of Object.entries(shells).filter(([name]) =>
      existsSync(`/bin/${name.split(' ')[0]}`),
    ))
      it(name, () => {
        write('old/node', '#!/bin/sh\nexit 1\n')
        for (const [path, text] of Object.entries(files)) write(path, text)
        const shows = write('shows.cjs', 'console.error(process.env.CHOSEN)')
        const env = {
          HOME: folder(),
          SHELL: `/bin/${name.split(' ')[0]}`,
          PATH: `${folder()}/old:/usr/bin:/bin`,
          NODE_OPTIONS: `--require "${shows}"`,
        }
        // Without a terminal, as over SSH.
        const options = { env, input: `${startScript()}\n`, encoding: 'utf8', detached: true } as const
        const { stdout, stderr } = spawnSync(env.SHELL, ['-c', remoteCommand], options)
        assert.ok(stdout.endsWith(`${MARK}{"call":0}\n`), stdout + stderr)
        assert.match(stderr, /it's so/)
        if (name.endsWith('job')) assert.ok(!isRunning(Number(readFileSync(join(folder(), 'job'), 'utf8'))))
      })
  })

  if (process.platform !== 'win32')
    it('hosts that share a home agree on its id, even if they create it at the same time', () => {
      const env = { HOME: folder(), SHELL: '/bin/sh', PATH: process.env.PATH }
      const input = `${startScript()}\n${JSON.stringify({ call: 1, name: 'facts', args: [] })}\n`
      const options = { env, input, encoding: 'utf8', detached: true } as const
      const cacheId = () =>
        /"cacheId":"(.*?)"/.exec(spawnSync('sh', ['-c', remoteCommand], options).stdout)?.[1]
      const unwritten = write('.cache/skein/packages/id', '')
      const first = cacheId()
      assert.ok(first)
      appendFileSync(unwritten, crypto.randomUUID())
      assert.equal(cacheId(), first)
    })
})
