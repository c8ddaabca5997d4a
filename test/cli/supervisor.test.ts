// How the supervisor reacts when peers end, tested with fake child processes.
import assert from 'node:assert/strict'
import { peerId } from '../../src/base/ids.js'
import { UserError } from '../../src/base/user-error.js'
import type { ChildListener } from '../../src/cli/supervisor/child-process.js'
import { Supervisor, type SwarmEnd } from '../../src/cli/supervisor/supervisor.js'
import type { Report } from '../../src/protocol/core/reports.js'

interface Started {
  readonly name: string
  readonly bootstrap: readonly string[]
  readonly again: boolean
}

class Swarm {
  readonly started: Started[] = []
  readonly signals: string[] = []
  readonly notes: string[] = []
  /** Peers whose end was announced. */
  readonly gone: string[] = []
  readonly supervisor: Supervisor
  readonly end: Promise<SwarmEnd>
  readonly #listeners = new Map<string, ChildListener>()

  constructor(
    peers: readonly string[],
    limits: { readonly lingerMs?: number; readonly cores?: number; readonly hasHosts?: boolean } = {},
  ) {
    this.supervisor = new Supervisor({
      ...limits,
      peers,
      founder: peers[0],
      startPeers: 1,
      start: (name, bootstrap, again, listener) => {
        this.started.push({ name, bootstrap, again })
        this.#listeners.set(name, listener)
        return {
          kill: (signal) => this.#signal(name, signal),
          giveWay: () => this.#signal(name, 'give way'),
          tell: (message) => this.#signal(name, (message as { readonly kind: string }).kind),
        }
      },
      record: () => {},
      note: (text, gone) => {
        this.notes.push(text)
        if (gone !== undefined) this.gone.push(gone)
      },
    })
    this.end = this.supervisor.run()
    for (const name of peers) this.listens(name)
  }

  listens(name: string): void {
    this.says(name, { type: 'listening', id: peerId(name), addresses: [`/${name}`], ticket: null })
  }

  says(name: string, report: Report): void {
    const record = { time: '2026-01-01T00:00:00.000Z', peer: name, ...report }
    this.#listeners.get(name)?.message({ kind: 'record', record })
  }

  leads(name: string, term: number): void {
    this.says(name, { type: 'leader', term, leader: name, id: peerId(name), reason: 'chosen' })
  }

  /** Three peers vote, the first one leads, and the run has begun. */
  begins(voters: readonly string[]): void {
    this.leads(voters[0], 1)
    this.says(voters[0], { type: 'voters', voters, next: null, reason: 'they have proved themselves' })
    this.says(voters[0], {
      type: 'assigned',
      assignment: 'a1' as never,
      worker: voters[0],
      version: 0,
      steps: 1,
      shard: 0,
      position: 0,
      speed: null,
      maxSpeed: null,
      learningRate: 0.1,
      window: 0,
    })
  }

  /** The peer has reached the end of the run, but its process is still running. */
  isThrough(name: string, reason = 'done'): void {
    this.#listeners.get(name)?.message({ kind: 'outcome', outcome: { kind: 'finished', reason } })
  }

  finishes(name: string): void {
    this.isThrough(name)
    this.dies(name, 0, null)
  }

  stops(name: string): void {
    this.#listeners.get(name)?.message({ kind: 'outcome', outcome: { kind: 'stopped' } })
    this.dies(name, 130, null)
  }

  dies(name: string, code: number | null = null, signal: string | null = 'SIGKILL'): void {
    this.#listeners.get(name)?.ended({ code, signal, lastOutput: [] })
  }

  #signal(name: string, signal: string): void {
    this.signals.push(`${name} ${signal}`)
  }
}

const three = ['anser', 'branta', 'cygnus']

describe('A swarm with hosts', () => {
  it('restarts a peer that crashes three times, and then continues without it', () => {
    const swarm = new Swarm(three, { hasHosts: true })
    swarm.begins(three)
    for (let crashes = 0; crashes < 4; crashes++) swarm.dies('cygnus')
    assert.equal(swarm.started.filter(({ again }) => again).length, 3)
    assert.match(swarm.notes[3], /the others continue/)
    assert.deepEqual(swarm.signals, [])
  })

  it('stops with its founder, without which the model would not reach this machine', async () => {
    const swarm = new Swarm(three, { hasHosts: true })
    swarm.begins(three)
    for (const name of three) swarm.stops(name)
    assert.deepEqual(swarm.signals, ['branta all-stop', 'cygnus all-stop'])
    assert.deepEqual(await swarm.end, { kind: 'stopped' })
  })
})

describe('A swarm on one machine', () => {
  it('continues without its founder while a majority of the voters is running', async () => {
    const swarm = new Swarm(three)
    swarm.begins(three)
    swarm.dies('anser')
    assert.match(swarm.notes.join(), /peer anser ended unexpectedly .*\nthe others continue/)
    assert.deepEqual(swarm.gone, ['anser'])
    assert.equal(swarm.supervisor.crashes.length, 1)
    swarm.leads('branta', 2)
    swarm.finishes('cygnus')
    swarm.finishes('branta')
    assert.deepEqual(await swarm.end, { kind: 'finished' })
    assert.equal(swarm.started.length, 3, 'nobody is started again')
  })

  it('fails with the reason if the majority of the voters is gone', async () => {
    const swarm = new Swarm(three)
    swarm.begins(three)
    swarm.dies('anser')
    swarm.dies('cygnus')
    assert.deepEqual(swarm.signals, ['branta all-stop'])
    swarm.stops('branta')
    const end = await swarm.end
    assert.ok(end.kind === 'failed' && /peer cygnus ended unexpectedly/.test(end.error.message))
  })

  it('continues if its leader is told to stop and others can lead', async () => {
    const swarm = new Swarm(three)
    swarm.begins(three)
    swarm.stops('anser')
    assert.match(swarm.notes.join(), /peer anser was stopped; the others continue/)
    assert.deepEqual(swarm.gone, ['anser'])
    swarm.supervisor.interrupt(1)
    for (const name of ['branta', 'cygnus']) swarm.stops(name)
    assert.deepEqual(await swarm.end, { kind: 'stopped' })
  })

  it('restarts a peer that was killed on purpose, with the addresses of the others', async () => {
    const swarm = new Swarm(three)
    swarm.begins(three)
    swarm.supervisor.kill('anser')
    assert.deepEqual(swarm.supervisor.up(), ['branta', 'cygnus'])
    swarm.dies('anser')
    assert.deepEqual(swarm.notes, [])
    swarm.supervisor.restart('anser')
    assert.deepEqual(swarm.started.at(-1), { name: 'anser', bootstrap: ['/branta', '/cygnus'], again: true })
    assert.deepEqual(swarm.supervisor.crashes, [])
    swarm.supervisor.interrupt(1)
    for (const name of three) swarm.stops(name)
    assert.deepEqual(await swarm.end, { kind: 'stopped' })
  })

  it('restarts no peer once the end of the run is reached', async () => {
    const swarm = new Swarm(three)
    swarm.begins(three)
    swarm.supervisor.kill('cygnus')
    swarm.dies('cygnus')
    swarm.finishes('branta')
    swarm.supervisor.restart('cygnus')
    assert.equal(swarm.started.length, 3)
    swarm.finishes('anser')
    assert.deepEqual(await swarm.end, { kind: 'finished' })
  })

  it('counts as finished if the leader is killed after the others have reached the end', async () => {
    const swarm = new Swarm(three)
    swarm.begins(three)
    swarm.supervisor.kill('anser')
    swarm.dies('anser')
    swarm.finishes('branta')
    swarm.finishes('cygnus')
    assert.deepEqual(await swarm.end, { kind: 'finished' })
  })

  it("lets the other loops go on when the leader's has ended", async () => {
    const swarm = new Swarm(three, { lingerMs: 1 })
    const reason = "this peer's loop has ended"
    swarm.begins(three)
    for (const name of three) {
      swarm.isThrough(name, reason)
      swarm.dies(name, 0, null)
    }
    assert.deepEqual([await swarm.end, swarm.signals], [{ kind: 'finished', reason }, []])
  })

  it('stops peers that do not exit after the end of the run, including the leader', async () => {
    const swarm = new Swarm(three, { lingerMs: 1 })
    swarm.begins(three)
    for (const name of three) swarm.isThrough(name)
    while (swarm.signals.length === 0) await new Promise(setImmediate)
    assert.deepEqual(
      swarm.signals,
      three.map((name) => `${name} all-stop`),
    )
    assert.match(swarm.notes.join(), /the run is finished, but anser, branta, cygnus did not exit; stopping/)
    for (const name of three) swarm.dies(name, 0, null)
    assert.deepEqual(await swarm.end, { kind: 'finished' })
  })

  it('does not count as finished if the leader dies before it has written the summary, and says why it died', async () => {
    const [first, last] = [new Swarm(three), new Swarm(three)]
    for (const swarm of [first, last]) swarm.begins(three)
    first.dies('anser')
    for (const swarm of [first, last]) for (const name of ['branta', 'cygnus']) swarm.finishes(name)
    last.dies('anser')
    assert.deepEqual(await first.end, { kind: 'stopped' })
    assert.match(first.notes.join(), /peer anser ended unexpectedly/)
    const end = await last.end
    assert.ok(end.kind === 'failed' && /peer anser ended unexpectedly/.test(end.error.message))
  })

  it('resumes a paused peer so that it can stop with the others', async () => {
    const swarm = new Swarm(three)
    swarm.begins(three)
    swarm.supervisor.pause('branta')
    assert.deepEqual(swarm.supervisor.up(), ['anser', 'cygnus'])
    swarm.supervisor.interrupt(1)
    assert.deepEqual(
      swarm.signals.filter((signal) => signal.startsWith('branta')),
      ['branta SIGSTOP', 'branta all-stop', 'branta SIGCONT'],
    )
    for (const name of three) swarm.stops(name)
    await swarm.end
  })

  it('stops its peers together, unless a peer on another machine can continue without them', () => {
    const stopped = (...reports: readonly Report[]) => {
      const swarm = new Swarm(three)
      swarm.begins(three)
      for (const report of reports) swarm.says('anser', report)
      swarm.supervisor.interrupt(1)
      for (const name of three) swarm.stops(name)
      return swarm.signals
    }
    const all = (how: string) => three.map((name) => `${name} ${how}`)
    const joined = (name: string, replica = true): Report => {
      return { type: 'joined', name, id: peerId(name), cluster: 'north', replica }
    }
    const left: Report = {
      type: 'left',
      name: 'dafila',
      id: peerId('dafila'),
      cluster: 'north',
      reason: 'stopped by its user',
    }
    assert.deepEqual(stopped(joined('branta'), joined('dafila', false)), all('all-stop'))
    assert.deepEqual(stopped(joined('dafila')), all('SIGINT'))
    assert.deepEqual(stopped(joined('dafila'), left), all('all-stop'))
  })
})

describe('A crowd on one machine', () => {
  const names = Array.from({ length: 20 }, (_, at) => `peer-${at}`)
  const ready = { type: 'engine', engine: 'onnx-cpu', reason: '', threads: 1, stepsPerSecond: 1 } as const

  it('starts as many peers at a time as there are cores, and none once the run is over', async () => {
    const swarm = new Swarm(names, { cores: 2 })
    const started = () => swarm.started.map(({ name }) => name)
    assert.deepEqual(started(), names.slice(0, 3))
    swarm.says('peer-1', ready)
    swarm.dies('peer-2')
    assert.deepEqual(started(), names.slice(0, 5))
    for (const name of ['peer-0', 'peer-1', 'peer-3', 'peer-4']) swarm.finishes(name)
    assert.deepEqual([await swarm.end, started().length], [{ kind: 'finished' }, 5])
  })

  it('lets its replicas go before its workers', () => {
    const swarm = new Swarm(names, { cores: 2 })
    for (const [name, replica] of [
      ['peer-1', true],
      ['peer-2', false],
    ] as const)
      swarm.says('peer-0', { type: 'joined', name, id: peerId(name), cluster: 'home', replica })
    assert.deepEqual(swarm.signals, ['peer-2 give way'])
  })
})

describe('A peer whose plan cannot be made', () => {
  it('fails like one that reports an error', async () => {
    const start = () => {
      throw new UserError('storage', 'the key is gone', 'restore it')
    }
    const end = await new Supervisor({
      peers: ['a'],
      founder: 'a',
      startPeers: 1,
      start,
      record() {},
      note() {},
    }).run()
    assert.equal(end.kind === 'failed' && end.error.message, 'peer a: the key is gone')
  })
})
