// Whole peers: a real network on loopback, real folders, and a real engine thread where the results matter.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { UserError } from '../../src/base/user-error.js'
import { latestCheckpoint } from '../../src/peer/checkpoints/checkpoints.js'
import { endless, Nest, type RunningPeer, ticketOf, tinySwarm } from './peers.js'

const nest = new Nest()

/** Fields in events.jsonl that scripts may rely on; `left`, `refused` and `expired` need an accident. */
const promisedFields = {
  'run-started': ['run', 'name', 'config', 'parameters', 'resumed'],
  joined: ['name', 'id', 'cluster'],
  leader: ['term', 'leader', 'reason'],
  assigned: [
    ...['assignment', 'worker', 'version', 'steps', 'shard', 'position'],
    ...['speed', 'maxSpeed', 'learningRate', 'window'],
  ],
  'step-loss': ['version', 'step', 'steps', 'loss', 'ms'],
  contributed: ['assignment', 'bytes', 'codec', 'norm', 'loss'],
  applied: ['version', 'term', 'worker', 'assignment', 'staleness', 'steps', 'loss', 'speed'],
  digest: ['version', 'digest', 'stateDigest'],
  validated: ['version', 'loss', 'perplexity'],
  checkpoint: ['version', 'path'],
  sample: ['version', 'prompt', 'text'],
  'peer-finished': ['steps', 'utilisation', 'emulated', 'eventLoopP99Ms', 'bytesSent', 'bytesReceived'],
  'run-finished': [
    ...['reason', 'ok', 'versions', 'steps', 'tokens', 'lossBefore', 'loss', 'perplexity', 'seconds'],
    ...['utilisation', 'bytes', 'interClusterBytes'],
  ],
}

describe('A lone peer', () => {
  // Trains to its end once for all tests, on an engine that runs kernel by kernel.
  let anser: RunningPeer
  before(async () => {
    await nest.open()
    anser = nest.start({ name: 'anser', founder: true, swarm: tinySwarm(), engine: 'wasm' })
    await anser.ended
  })
  after(() => nest.close())

  it('trains until its stop rule applies, and leaves events and a checkpoint', async () => {
    assert.deepEqual(await anser.ended, { kind: 'finished', reason: '4 versions applied' })
    const [finished] = anser.of('run-finished')
    assert.equal(finished.versions, 4)
    assert.ok(finished.loss !== null && finished.lossBefore !== null && finished.loss < finished.lossBefore)
    assert.equal(finished.steps, 12)
    const lines = (await readFile(join(nest.folder('anser'), 'events.jsonl'), 'utf8')).trim().split('\n')
    const records = lines.map((line) => JSON.parse(line) as Record<string, unknown>)
    for (const [type, fields] of Object.entries(promisedFields)) {
      const found = records.filter((record) => record.type === type)
      assert.ok(found.length > 0, type)
      for (const record of found)
        for (const field of ['time', 'peer', ...fields]) assert.ok(field in record, `${type} has ${field}`)
    }
    const checkpoint = await latestCheckpoint(join(nest.folder('anser'), 'checkpoints'))
    assert.match(checkpoint ?? '', /version-000004\.safetensors$/)
  })

  it('shows a sample from the model at the end', () => {
    assert.equal(anser.of('sample').at(-1)?.version, 4)
  })

  it('continues after a stop with the same run, version and loss', async () => {
    // At full speed it might finish before it is told to stop.
    const peer = { name: 'anser', founder: true, folder: nest.folder('stopped'), slowdown: 16 }
    const swarm = tinySwarm({ stop: { versions: 6 } })
    const first = nest.start({ ...peer, swarm })
    await first.next('applied', ({ version }) => version === 3)
    assert.deepEqual(await first.stop(), { kind: 'stopped' })
    const stoppedAt = Math.max(...first.of('digest').map(({ version }) => version))
    const digest = first.of('digest').find(({ version }) => version === stoppedAt)

    const second = nest.start({ ...peer, swarm, resume: true })
    assert.equal((await second.ended).kind, 'finished')
    assert.equal(second.of('run-started')[0].run, first.of('run-started')[0].run)
    const [restored] = second.of('digest')
    assert.ok(restored.version >= stoppedAt)
    if (restored.version === stoppedAt) assert.equal(restored.stateDigest, digest?.stateDigest)
    assert.equal(second.of('leader')[0].term, first.of('leader')[0].term + 1)
    // Entries that were committed but not in the snapshot yet are committed and reported again.
    const versions = [...first.of('applied'), ...second.of('applied')].map(({ version }) => version)
    assert.deepEqual([...new Set(versions)], [1, 2, 3, 4, 5, 6])
    const losses = [...first.of('validated'), ...second.of('validated')].map(({ loss }) => loss)
    assert.ok(losses.at(-1)! < losses[0])
  })

  it('refuses to resume with a different configuration, and names the differences', async () => {
    const second = nest.start({
      name: 'anser',
      founder: true,
      swarm: tinySwarm({ localSteps: 5 }),
      resume: true,
    })
    await assert.rejects(second.ended, (error: UserError) => {
      assert.ok(error instanceof UserError)
      assert.match(error.message, /localSteps is 3 .* 5/)
      return true
    })
  })

  it("leaves parameters from which another run can start, and which only that run's founder needs", async () => {
    const start = (warmStart: string) => tinySwarm({ warmStart, stop: { versions: 2 } }, ['heron', 'branta'])
    const heron = nest.start({ name: 'heron', founder: true, swarm: start(nest.folder('anser')) })
    const { bootstrap } = await ticketOf(heron)
    const branta = nest.start({ name: 'branta', bootstrap, swarm: start('nowhere') })
    await Promise.all([heron.ended, branta.ended])
    assert.equal(heron.of('digest')[0].digest, anser.of('digest').at(-1)?.digest)
  })
})

describe('A run with a warm start', () => {
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it('is refused if there is nothing to start from', async () => {
    const anser = nest.start({ name: 'anser', founder: true, swarm: tinySwarm({ warmStart: 'nowhere' }) })
    await assert.rejects(anser.ended, /run\.warmStart: there is no checkpoint at nowhere/)
  })
})

describe('A peer that joins by ticket without a file', () => {
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it('trains in the run and has every version with the same digest', async () => {
    // The founder waits for each round of the other. On a busy machine it could finish the run alone.
    const swarm = tinySwarm({ grace: 'all', stop: { versions: 8 } }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const branta = nest.start({ name: 'branta', cluster: 'south', ...(await ticketOf(anser)) })
    await Promise.all([anser.ended, branta.ended])
    const workers = new Set(anser.of('applied').map(({ worker }) => worker))
    assert.deepEqual([...workers].sort(), ['anser', 'branta'])
    const theirs = new Map(branta.of('digest').map(({ version, stateDigest }) => [version, stateDigest]))
    for (const { version, stateDigest } of anser.of('digest')) {
      if (theirs.has(version)) assert.equal(theirs.get(version), stateDigest, `version ${version}`)
    }
    assert.ok(theirs.has(8), 'both have the last version')
  })

  it('gets the text from a founder that is still preparing its engine, and trains once that is ready', async () => {
    const swarm = tinySwarm({ replicas: 1, ...endless }, ['anser', 'branta'])
    let ready = () => {}
    const prepared = new Promise<void>((resolve) => (ready = resolve))
    const anser = nest.start({ name: 'anser', founder: true, swarm }, prepared)
    const branta = nest.start({ name: 'branta', corpus: null, cluster: 'south', ...(await ticketOf(anser)) })
    await branta.next('run-started')
    assert.deepEqual(anser.of('run-started'), [])
    ready()
    await anser.next('applied', ({ worker }) => worker === 'branta')
  })

  it('as a pure worker fetches each version from which it starts', async () => {
    const swarm = tinySwarm({ replicas: 1, ...endless }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const branta = nest.start({ name: 'branta', cluster: 'south', ...(await ticketOf(anser)) })
    const first = await anser.next('applied', ({ worker }) => worker === 'branta')
    await anser.next('applied', ({ worker, version }) => worker === 'branta' && version > first.version)
    const held = new Map(anser.of('digest').map(({ version, digest }) => [version, digest]))
    assert.ok(branta.of('digest').length > 1)
    for (const { version, digest, stateDigest } of branta.of('digest')) {
      assert.equal(digest, held.get(version), `version ${version}`)
      assert.equal(stateDigest, null, 'it only has theta')
    }
  })
})

describe('A peer that does not match the run', () => {
  const swarm = tinySwarm({}, ['anser', 'branta'])
  // The founder waits for a second worker, which none of these peers becomes.
  let anser: RunningPeer
  before(async () => {
    await nest.open()
    anser = nest.start({ name: 'anser', founder: true, swarm })
  })
  after(() => nest.close())

  it('is told which corpus it needs if its text is a different one', async () => {
    const corpus = await nest.write('other.txt', 'another text altogether. '.repeat(800))
    const cygnus = nest.start({ name: 'cygnus', corpus, ...(await ticketOf(anser)) })
    await assert.rejects(
      cygnus.ended,
      (error: UserError) => error instanceof UserError && error.kind === 'data',
    )
  })

  it('is refused with the key and both values if its file differs', async () => {
    const { bootstrap } = await ticketOf(anser)
    const branta = nest.start({
      name: 'branta',
      bootstrap,
      swarm: tinySwarm({ localSteps: 7 }, ['anser', 'branta']),
    })
    await assert.rejects(branta.ended, (error: UserError) => {
      assert.ok(error instanceof UserError)
      assert.match(error.message, /localSteps is 3 .* 7/)
      return true
    })
    assert.ok(anser.of('refused').some(({ what }) => what === 'hello'))
  })

  it('is refused if its name is taken', async () => {
    const again = nest.start({ ...(await ticketOf(anser)), name: 'anser', folder: nest.folder('again') })
    await assert.rejects(again.ended, /named 'anser'/)
  })
})
