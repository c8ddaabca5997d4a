// `faults` in a swarm file: which values are valid, and what `skein up` does with them, using fake peers.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseSwarmFile } from '../../src/protocol/swarmfile/parse.js'
import { problemsWith, small } from '../protocol/swarmfile/swarm-files.js'
import { answer, begin } from './answers.js'
import { fakePeer, Workplace } from './processes.js'

describe('The faults of a swarm file', () => {
  it('are off by default', () => {
    assert.equal(parseSwarmFile(small, 'test.yaml').faults, undefined)
  })

  it('have defaults for every key', () => {
    const { faults } = parseSwarmFile(`${small}faults: {}\n`, 'test.yaml')
    assert.deepEqual(faults, {
      seed: 1,
      kills: 4,
      pauses: 2,
      partitions: 3,
      everySeconds: [4, 8],
      restartAfterSeconds: 4,
    })
  })

  it('can be set on the command line', () => {
    const { faults } = parseSwarmFile(small, 'test.yaml', ['faults.kills=0', 'faults.everySeconds=[4, 9]'])
    assert.deepEqual([faults?.kills, faults?.everySeconds], [0, [4, 9]])
  })

  const mistakes: readonly [string, string, RegExp][] = [
    ['an unknown key', '{ kill: 3 }', /unknown key faults\.kill; did you mean faults\.kills\?/],
    ['an invalid number', '{ kills: many }', /faults\.kills must be a number, not "many"/],
    [
      'times in the wrong order',
      '{ everySeconds: [8, 4] }',
      /faults\.everySeconds starts with 8, .*put the smaller number first/,
    ],
    ['one time instead of two', '{ everySeconds: 4 }', /faults\.everySeconds must be a list, not 4/],
  ]
  for (const [what, faults, expected] of mistakes)
    it(`are rejected with an error about ${what}`, () =>
      assert.match(problemsWith(`${small}faults: ${faults}\n`), expected))

  it('are rejected for peers on other machines', () => {
    const text = `${small.replace('cluster: b }', 'cluster: b, local: false }')}faults: {}\n`
    assert.match(
      problemsWith(text),
      /faults require all peers to run on this machine, but peers\.1 has local: false/,
    )
  })

  it('in storm.yaml affect five peers in two clusters, and end before the run does', () => {
    const { peers, clusters, faults, run } = parseSwarmFile(
      readFileSync('peers/storm.yaml', 'utf8'),
      'storm.yaml',
    )
    assert.deepEqual([peers.length, clusters.length], [5, 2])
    assert.ok(faults !== undefined && run.stop.minutes !== undefined)
    const count = faults.kills + faults.pauses + faults.partitions
    assert.ok(count * faults.everySeconds[1] <= 60 * run.stop.minutes)
  })
})

describe('skein up with faults', () => {
  const place = new Workplace()
  after(() => place.remove())
  const fileOf = (peers: readonly string[], faults: string) =>
    place.swarm(peers, `run: { stop: { minutes: 1 } }\nfaults: ${faults}`)
  const here = { folder: place.folder, script: fakePeer }
  const up = (...args: string[]) => answer(['up', ...args], here)
  const eventsOf = (stdout: string): Record<string, unknown>[] => {
    const folder = /run folder +(\S+)/.exec(stdout)?.[1] ?? ''
    const text = readFileSync(join(place.folder, folder, 'events.jsonl'), 'utf8')
    return text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>)
  }

  it('kills a peer, restarts it with --resume in the same folder, and reports that all promises were kept', async () => {
    const faults =
      '{ kills: 1, pauses: 0, partitions: 0, everySeconds: [0.1, 0.1], restartAfterSeconds: 0.1 }'
    const { code, stdout, stderr } = await up(fileOf(['storm-a', 'storm-b'], faults))
    assert.equal(code, 0, stdout + stderr)
    const killed = /(storm-[ab]) +FAULT: killed, restarts in 0\.1 s/.exec(stdout)?.[1]
    assert.ok(killed !== undefined, stdout)
    const starts = stdout.split('\n').filter((line) => line.includes(`${killed}   warning: options`))
    assert.match(starts.at(-1) ?? '', /"resume":true/)
    assert.match(stdout, /^faults injected +1: kill 1$/m)
    assert.match(stdout, /^kept +at most one leader per term$/m)
    const fault = eventsOf(stdout).find(({ type }) => type === 'fault')
    assert.deepEqual([fault?.what, fault?.peers, fault?.forSeconds], ['kill', [killed], 0.1])
  })

  it('gives every peer its own proxies to the others if there are network faults', async () => {
    const faults =
      '{ kills: 0, pauses: 0, partitions: 1, everySeconds: [0.1, 0.1], restartAfterSeconds: 0.1 }'
    const { code, stdout, stderr } = await up(fileOf(['storm-a', 'storm-b', 'storm-c'], faults))
    assert.equal(code, 0, stdout + stderr)
    const calls = ['a', 'b', 'c'].map((name) => {
      const text = new RegExp(`storm-${name} +warning: options (.*)$`, 'm').exec(stdout)?.[1] ?? '[]'
      const { bootstrap, announce, mdns } = JSON.parse(text)
      assert.deepEqual([announce, mdns], [[], false])
      return bootstrap as string[]
    })
    assert.deepEqual(
      calls.map((addresses) => addresses.length),
      [2, 2, 2],
    )
    assert.equal(new Set(calls.flat()).size, 6)
  })

  it('makes peers listen where their proxies connect, even if the file only has their number', async () => {
    const lines = ['name: fake', 'clusters: [{ name: begin }]', 'devices: { count: 2 }', 'faults: {}']
    writeFileSync(join(place.folder, 'counted.yaml'), lines.join('\n'))
    const running = begin(['up', 'counted.yaml'], here)
    await running.shows('listens on /fake/begin-2')
    process.emit('SIGINT')
    const { stdout } = await running.ended
    // The file has no list of peers in which to set a key.
    assert.doesNotMatch(stdout, /"peers\./)
    assert.equal(stdout.match(/"listen":\["\/ip4\/127\.0\.0\.1\/tcp\/\d+"/g)?.length, 2)
  })

  it('exits with 1 and names the promise if one was broken', async () => {
    const faults =
      '{ kills: 0, pauses: 1, partitions: 0, everySeconds: [0.1, 0.1], restartAfterSeconds: 0.1 }'
    const file = place.swarm(['storm-a', 'storm-b'], `faults: ${faults}`)
    const { code, stdout } = await up(file, '--seed', '666')
    assert.equal(code, 1, stdout)
    assert.match(
      stdout,
      /^BROKEN +at most one leader per term\n +- term 1 was led by storm-a and by storm-b/m,
    )
    assert.match(stdout, /^kept +no contribution is applied twice$/m)
  })

  it('reports which promises were kept when it is stopped', async () => {
    const file = fileOf(['begin-a', 'begin-b'], '{ kills: 1, pauses: 0, partitions: 0 }')
    const running = begin(['up', file], here)
    await running.shows('listens on /fake/begin-b')
    process.emit('SIGINT')
    const { code, stdout } = await running.ended
    assert.equal(code, 130)
    assert.match(stdout, /^faults injected +0 of 1$/m)
  })
})
