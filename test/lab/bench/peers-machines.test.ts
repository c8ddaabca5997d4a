// The processes of a contestant of `skein bench peers`, replaced by fakes that train nothing.
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { fileURLToPath } from 'node:url'
import { churnTiming, speedChanges, withChurn } from '../../../src/lab/bench/peers/churn.js'
import { Machines } from '../../../src/lab/bench/peers/machines.js'
import { loopback, runIn } from '../../../src/lab/bench/peers/network.js'
import { SkeinProgram } from '../../../src/lab/bench/peers/skein-program.js'
import { torchCommand, torchProgram } from '../../../src/lab/bench/peers/torch-program.js'
import type { TrainingEvent } from '../../../src/lab/bench/peers/training.js'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { assignment } from '../../../src/protocol/swarmfile/assignments.js'
import { paceChanges } from '../../../src/protocol/swarmfile/devices.js'

const fake = fileURLToPath(new URL('./fake-machine.js', import.meta.url))

describe('A contestant in PyTorch', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-peers-'))
  const job = join(folder, 'job')
  mkdirSync(job)
  writeFileSync(join(job, 'job.json'), '{}')
  after(() => rmSync(folder, { recursive: true, force: true }))

  /** Runs the fake script in Node, which receives the path of the Python script as an unused argument. */
  const program = (method: string) => torchProgram([method], `${process.execPath} ${fake}`, job)

  /** Starts a contestant. `reached` resolves at its first event of this type. */
  const until = (method: string, type: TrainingEvent['type']) => {
    const events: TrainingEvent[] = []
    let resolveReached = () => {}
    const reached = new Promise<void>((resolve) => {
      resolveReached = resolve
    })
    const training = new Machines(program(method), loopback, folder, (event) => {
      events.push(event)
      if (event.type === type) resolveReached()
    })
    return { training, events, reached }
  }

  it('begins once all machines have started, using the address that the first one reports', async () => {
    const { training, events, reached } = until('diloco', 'began')
    await reached
    assert.equal(events.filter(({ type }) => type === 'began').length, 1)
    const validation = events.find((event) => event.type === 'loss')
    assert.equal(validation?.loss, 2.5)
    await training.end()
    assert.deepEqual(readdirSync(folder), ['job'])
  })

  it('continues without a machine that was killed', async () => {
    const { training, events, reached } = until('diloco', 'began')
    await reached
    await training.kill('coordinator')
    const before = events.length
    while (events.length === before) await new Promise((resolve) => setTimeout(resolve, 5))
    assert(!events.some(({ type }) => type === 'ended'))
    await training.end()
  })

  it('reports the last line on stderr if all machines exit', async () => {
    const { training, events, reached } = until('dies', 'ended')
    await reached
    assert.deepEqual(events, [{ type: 'ended', reason: 'exited: out of cheese' }])
    await training.end()
  })

  it('finds its Python script in the package', () => {
    const [script, method] = torchCommand('python3', ['look']).arguments
    assert(existsSync(script), script)
    assert.equal(method, 'look')
  })
})

describe('skein as a contestant', () => {
  const program = () => new SkeinProgram({ script: 'skein', file: 'trio', peers: ['a', 'b'], set: ['k=v'] })
  const time = '2000-01-01T00:00:00Z'

  it('starts each peer in its namespace, and all but the first with a ticket in a file', () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-contestant-'))
    const place = { address: '10.0.0.2', device: 'eth0', namespace: 'second' }
    const { file, arguments: args } = runIn(place.namespace, program().command(1, place, folder, 'skein1x'))
    assert.equal(readFileSync(join(folder, 'ticket-1'), 'utf8'), 'skein1x')
    rmSync(folder, { recursive: true })
    assert.match(
      [file, ...args].join(' '),
      /^ip netns exec second .* peer trio --name b .*--listen 10\.0\.0\.2 .*--ticket @.*ticket-1 --set k=v$/,
    )
    assert(!program().command(0, place, 'out', null).arguments.includes('--ticket'))
  })

  it('begins with the first assignment, and knows who leads', () => {
    const skein = program()
    assert.deepEqual(skein.read({ type: 'assigned', time }), { type: 'began', atMs: Date.parse(time) })
    assert.equal(skein.read({ type: 'assigned', time }), null)
    skein.read({ type: 'leader', time, leader: 'b' })
    assert.equal(skein.coordinator, 1)
  })
})

describe('Churn', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setTimeout'] }))
  afterEach(() => mock.timers.reset())

  it('kills one machine at a time once training has begun, and none after the end', async () => {
    const log: string[] = []
    let report = (_: TrainingEvent) => {}
    const training = withChurn((listener) => {
      report = listener
      return {
        leave: (machine) => log.push(`${machine} leaves`),
        rejoin: (machine) => log.push(`${machine} rejoins`),
        kill: async () => {},
        end: async () => {},
      }
    })(() => {})
    const pass = (ms: number) => {
      for (let passed = 0; passed < ms; passed += 1000) mock.timers.tick(1000)
    }
    pass(churnTiming.everyMs)
    assert.deepEqual(log, [])
    report({ type: 'began', atMs: 0 })
    pass(2 * churnTiming.everyMs)
    await training.end()
    pass(churnTiming.everyMs)
    assert.deepEqual(log, ['4 leaves', '4 rejoins', '1 leaves', '1 rejoins'])
  })

  it('lets two machines of each cluster trade their speeds, and trade them back', () => {
    const changes = speedChanges(readSwarmFile('peers/race.yaml', []))
    const race = readSwarmFile('peers/race.yaml', [assignment('devices.changes', changes)])
    const slowdowns = (turn: number) =>
      race.peers.map((peer) => peer.slowdown * (paceChanges(race, peer)[turn]?.factor ?? 1))
    assert.deepEqual(slowdowns(0), [1.5, 1.25, 1, 2.5, 1, 2.5, 1.5, 1.25])
    assert.deepEqual(slowdowns(1), [1, 1.25, 1.5, 2.5, 1, 1.25, 1.5, 2.5])
  })
})
