// Real peers on a streamed dataset: from the hub through an outage, from members, with a damaged file, and
// on conversations and archives.
import assert from 'node:assert/strict'
import { cp, mkdir, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { quoted } from '../../../src/base/node/shell.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { formatOf, type StreamManifest } from '../../../src/peer/dataset/stream/dataset-stream.js'
import { peerPaths, runPaths } from '../../../src/peer/store/run-paths.js'
import { parseGenesis } from '../../../src/protocol/swarmfile/genesis.js'
import { decodeBlock } from '../../../src/protocol/wire/block.js'
import { type OpenTrainer, openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { zipOf } from '../../data/documents/written.js'
import { HubServer } from '../../data/hub/hub-server.js'
import { documentsIn, webDataset } from '../../data/hub/web-dataset.js'
import { documents, jsonLines } from '../../data/stream/streams.js'
import { endless, Nest, type RunningPeer, ticketOf, tinySwarm } from '../peers.js'

const sentences = Array.from(
  { length: 50 },
  (_, i) => `Goose ${i} follows goose ${i + 1} to the south.`,
).join(' ')
const real = { engine: 'onnx-cpu' } as const

describe('A run on a streamed dataset', () => {
  const nest = new Nest()
  const given = process.env
  const made = { ...webDataset(sentences, { files: 1_024, fileBytes: 1e8 }), redirects: true }
  const revisions = { main: '' }
  let hub: HubServer
  beforeEach(async () => {
    await nest.open()
    revisions.main = made.revisions.main
    hub = new HubServer({ ...made, revisions })
    process.env = { ...given, HF_ENDPOINT: await hub.open(), XDG_CACHE_HOME: nest.folder('cache') }
  })
  afterEach(async () => {
    process.env = given
    await nest.close()
    await hub.close()
  })
  const onHub = { shards: 4, corpus: 'hf://allenai/c4/en' }
  const genesisOf = async (name: string) =>
    parseGenesis(await readFile(runPaths(nest.folder(name)).genesis, 'utf8'))
  const warnings = (peer: RunningPeer) => peer.of('warning').map(({ message }) => message)

  /** The text of the blocks in a peer's cache, by shard and number. */
  async function blocksOf(name: string): Promise<Map<string, string>> {
    const format = formatOf((await genesisOf(name)).data as StreamManifest)
    const folder = peerPaths(nest.folder(name), name).blocks
    const blocks = new Map<string, string>()
    for (const file of await readdir(folder)) {
      const { tokens } = decodeBlock(await readFile(join(folder, file)), format)
      blocks.set(file.replace(/-\w+$/, ''), format.packing ? tokens.join() : byteTokenizer.decode(tokens))
    }
    return blocks
  }

  /** Starts a second peer, which has no dataset of its own. */
  const joinSlowly = async (founder: RunningPeer) =>
    nest.start({ name: 'branta', corpus: null, ...(await ticketOf(founder)), ...real, slowdown: 20 })

  it('starts on 100 GB with a budget of 10B tokens, and gives each worker documents of its own', async () => {
    const swarm = tinySwarm({ ...endless, data: onHub, stop: { tokens: 1e10 } }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus: null, ...real, slowdown: 20 })
    const branta = await joinSlowly(anser)
    for (const name of ['anser', 'branta'])
      await anser.next('applied', ({ worker, version }) => worker === name && version > 4)
    await Promise.all([anser.stop(), branta.stop()])
    const shardsOf = (name: string) => [
      ...new Set(anser.of('assigned').flatMap(({ worker, shard }) => (worker === name ? shard : []))),
    ]
    assert.deepEqual([...shardsOf('anser'), ...shardsOf('branta')].sort(), [0, 1])
    const read = documentsIn(
      [...(await blocksOf('anser')).values(), ...(await blocksOf('branta')).values()].join('\n'),
    )
    assert.equal(new Set(read).size, read.length)
    assert.ok(new Set(read.map((number) => number.split('-')[0])).size >= 16)
    assert.ok(hub.sent < 2e8, `${hub.sent} bytes`)
  })

  it('reads parts of batches in shared steps', async () => {
    const inner = { batch: 8, shareSteps: true }
    const swarm = tinySwarm({
      ...endless,
      data: onHub,
      recipe: 'auto',
      given: ['localSteps'],
      inner,
      startPeers: 2,
    })
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus: null, ...real, slowdown: 4 })
    nest.start({
      name: 'branta',
      cluster: 'north',
      corpus: null,
      ...(await ticketOf(anser)),
      ...real,
      slowdown: 7,
    })
    const { assignment } = await anser.next('assigned', ({ position }) => !Number.isInteger(position))
    await anser.next('applied', (one) =>
      [one, ...(one.parts ?? [])].some((part) => part.assignment === assignment),
    )
    assert.deepEqual(anser.of('refused'), [])
  })

  it('takes no rounds while the hub is down and nothing is at hand, and then goes on by itself', async () => {
    const swarm = tinySwarm({ ...endless, data: onHub, localSteps: 1 })
    const whileDown: OpenTrainer = (...asked) => {
      hub.isDown = true
      return openTrainer(...asked)
    }
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus: null }, undefined, whileDown)
    await anser.next('paused', ({ paused, forData }) => paused && forData === true)
    await anser.next('warning', ({ message }) => /dataset.*503/.test(message))
    hub.isDown = false
    await anser.next('applied')
    assert.deepEqual(
      anser
        .of('assigned')
        .slice(0, 2)
        .map(({ position }) => position),
      [0, 0],
    )
  })

  it('resumes during an outage, on what it has read ahead', async () => {
    const swarm = tinySwarm({ data: onHub, stop: { versions: 6 } })
    const anser = { name: 'anser', founder: true, swarm, corpus: null, ...real }
    await nest.start({ ...anser, stopAfter: 2 }).ended
    hub.isDown = true
    const resumed = nest.start({ ...anser, resume: true })
    assert.equal((await resumed.ended).kind, 'finished')
    assert.deepEqual(
      resumed.of('assigned').map(({ position }) => position),
      [6, 9, 12, 15],
    )
  })

  it('supplies tokens to a worker that reaches the hub but not its download servers', async () => {
    const swarm = tinySwarm({ ...endless, data: onHub, startPeers: 1 }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus: null, ...real, slowdown: 20 })
    await anser.next('applied')
    const behindFirewall = Object.assign(new HubServer(made), { isBlocked: true })
    try {
      // The peers share this process, and a reading thread keeps the environment that it was started with.
      process.env.HF_ENDPOINT = await behindFirewall.open()
      const onceReading: OpenTrainer = (...asked) => {
        process.env.HF_ENDPOINT = hub.endpoint
        return openTrainer(...asked)
      }
      const options = { name: 'branta', corpus: null, ...(await ticketOf(anser)), ...real }
      const branta = nest.start(options, undefined, onceReading)
      await branta.next('warning', ({ message }) =>
        /cannot be read at the moment.*members.*download servers/.test(message),
      )
      await anser.next('applied', ({ worker }) => worker === 'branta')
      await Promise.all([anser.stop(), branta.stop()])
      assert.equal(behindFirewall.sent, 0)
      const [served, fetched] = [await blocksOf('anser'), await blocksOf('branta')]
      assert.ok(fetched.size > 0)
      for (const [block, text] of fetched) assert.equal(served.get(block), text)
    } finally {
      await behindFirewall.close()
    }
  })

  it('resumes with the same tokens and a larger budget after the history was squashed, without its caches', async () => {
    const anser = { name: 'anser', founder: true, corpus: null, ...real }
    await nest.start({ ...anser, swarm: tinySwarm({ data: onHub, stop: { versions: 2 } }) }).ended
    const before = await blocksOf('anser')
    revisions.main = 'd'.repeat(40)
    for (const cache of [nest.folder('cache'), peerPaths(nest.folder('anser'), 'anser').blocks])
      await rm(cache, { recursive: true })
    const resumed = nest.start({
      ...anser,
      swarm: tinySwarm({ data: onHub, stop: { versions: 4 } }),
      resume: true,
    })
    assert.equal((await resumed.ended).kind, 'finished')
    assert.ok(resumed.of('contributed').length >= 2)
    assert.doesNotMatch(warnings(resumed).join('\n'), /cannot be read/)
    assert.equal((await blocksOf('anser')).get('0-0'), before.get('0-0') ?? assert.fail())
  })

  it('goes on if its folder of blocks is deleted', async () => {
    const swarm = tinySwarm({ ...endless, data: { shards: 1, tokens: 20_000 }, localSteps: 10 })
    const anser = nest.start({
      name: 'anser',
      founder: true,
      swarm,
      corpus: await localFolder(false),
      ...real,
    })
    await anser.next('applied')
    await rm(peerPaths(nest.folder('anser'), 'anser').blocks, { recursive: true, maxRetries: 20 })
    const later = anser.of('applied').length + 4
    await anser.next('applied', ({ version }) => version > later)
    await anser.stop()
    assert.doesNotMatch(warnings(anser).join('\n'), /ENOENT/)
    assert.ok((await blocksOf('anser')).size > 0)
  })

  it('lets a worker join through a holder alone', async () => {
    const swarm = tinySwarm({ ...endless, data: onHub })
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus: null })
    const holder = nest.start({ name: 'attic', role: 'holder', corpus: null, ...(await ticketOf(anser)) })
    await holder.next('digest')
    await anser.stop()
    await nest.start({ name: 'branta', corpus: null, ...(await ticketOf(holder)) }).next('run-started')
  })

  async function localFolder(damaged: boolean): Promise<string> {
    const folder = nest.folder('texts')
    await mkdir(folder, { recursive: true })
    for (let file = 0; file < 9; file++) {
      const whole = gzipSync(jsonLines(documents('web', 60, 60 * file)))
      await writeFile(
        join(folder, `${file}.json.gz`),
        damaged && file === 4 ? whole.subarray(0, whole.length - 99) : whole,
      )
    }
    return folder
  }

  it('serves its blocks to a worker without the files', async () => {
    const swarm = tinySwarm({ ...endless, data: { shards: 2, tokens: 20_000 } }, ['anser', 'branta'])
    const anser = nest.start({
      name: 'anser',
      founder: true,
      swarm,
      corpus: await localFolder(false),
      ...real,
      slowdown: 20,
    })
    const branta = await joinSlowly(anser)
    await anser.next('applied', ({ worker, version }) => worker === 'branta' && version > 10)
    await Promise.all([anser.stop(), branta.stop()])
    assert.match(warnings(branta).join('\n'), /fetching the tokens it needs from members/)
    const [served, fetched] = [await blocksOf('anser'), await blocksOf('branta')]
    assert.ok(fetched.size > 1)
    for (const [block, text] of fetched) assert.equal(served.get(block), text)
  })

  const chats = Array.from({ length: 2_000 }, (_, i) =>
    JSON.stringify({ prompt: `Goose ${i}?`, completion: 'It flies south.' }),
  ).join('\n')
  for (const [name, content] of Object.entries({
    'chats.jsonl': chats,
    'chats.zip': zipOf({ 'chats.jsonl': chats }),
    'texts.zip': zipOf({ 'a.jsonl': jsonLines(documents('web', 900)), 'b.txt': sentences }),
  }))
    it(`learns from ${name}, serves it to a worker without the file, and resumes where it was`, async () => {
      const corpus = nest.folder(name)
      await writeFile(corpus, content)
      const swarm = tinySwarm(
        { ...endless, data: { shards: 2, tokens: 50_000 }, localSteps: 10, replicas: 1 },
        ['anser', 'branta'],
      )
      const options = { name: 'anser', founder: true, swarm, corpus, ...real }
      const anser = nest.start(options)
      const branta = nest.start({ name: 'branta', corpus: null, ...(await ticketOf(anser)), ...real })
      for (const name of ['anser', 'branta'])
        await anser.next('assigned', ({ worker, position }) => worker === name && position > 40)
      await branta.stop()
      await anser.stop()
      const { data } = await genesisOf('anser')
      assert.equal(data.packing !== undefined && data.learned === 'answers', name.startsWith('chats'))
      const [served, fetched] = [await blocksOf('anser'), await blocksOf('branta')]
      assert.ok(fetched.size > 1)
      for (const [block, text] of fetched) assert.equal(served.get(block), text)
      for (const losses of [anser, branta].map((peer) => peer.of('contributed').map(({ loss }) => loss)))
        assert.ok(losses.at(-1)! < losses[0] && losses[0] > 3, String(losses))

      await rm(peerPaths(nest.folder('anser'), 'anser').blocks, { recursive: true })
      const resumed = nest.start({ ...options, resume: true })
      const { shard, position } = await resumed.next('assigned', ({ worker }) => worker === 'anser')
      // Not for a version, which may come from a contribution that was saved before the stop.
      await resumed.next('contributed')
      await resumed.stop()
      const again = await blocksOf('anser')
      assert.ok(position > 0 && again.size > 0 && !again.has(`${shard}-0`), [...again.keys()].join())
      for (const [block, text] of again) assert.equal(served.get(block) ?? text, text)
    })

  it('waits for a file that is missing when it resumes, and goes on once that is back', async () => {
    const swarm = tinySwarm({ ...endless, data: { shards: 1, tokens: 20_000, heldOut: 0 }, localSteps: 50 })
    const options = { name: 'anser', founder: true, swarm, corpus: await localFolder(false), ...real }
    await nest.start({ ...options, stopAfter: 1 }).ended
    await rm(peerPaths(nest.folder('anser'), 'anser').blocks, { recursive: true })
    await rm(join(options.corpus, '4.json.gz'))
    const resumed = nest.start({ ...options, resume: true })
    await resumed.next('warning', ({ message }) => /4\.json\.gz is missing.*put it back/.test(message))
    assert.ok(
      warnings(resumed)
        .join()
        .includes(`--out ${quoted(nest.folder('anser'))} --new-data`),
    )
    await localFolder(false)
    await resumed.next('warning', ({ message }) => /can be read again/.test(message))
    assert.doesNotMatch(warnings(resumed).join(), /goes on without/)
  })

  it('refuses a changed copy when a member joins, and does without it when one resumes', async () => {
    const swarm = tinySwarm({ ...endless, data: { shards: 2, tokens: 20_000 } }, ['anser', 'branta'])
    const [corpus, copy] = [await localFolder(false), nest.folder('copy')]
    await cp(corpus, copy, { recursive: true })
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus, ...real, slowdown: 20 })
    const options = { name: 'branta', corpus: copy, ...(await ticketOf(anser)), ...real }
    const branta = nest.start(options)
    await branta.next('contributed')
    await branta.stop()
    await rm(peerPaths(nest.folder('branta'), 'branta').blocks, { recursive: true })
    await truncate(join(copy, '4.json.gz'), 99)
    const message = /4\.json\.gz differs/
    await assert.rejects(nest.start({ ...options, name: 'cygnus' }).ended, {
      message,
      remedy: /leave out --corpus/,
    })
    const resumed = nest.start({ ...options, resume: true })
    await resumed.next('contributed')
    assert.match(warnings(resumed).join('\n'), /4\.json\.gz differs.*from members/s)
  })

  it('skips a truncated file with a warning, and refuses its repair and another dataset', async () => {
    const swarm = tinySwarm({ ...endless, data: { shards: 1, tokens: 20_000, heldOut: 0 }, localSteps: 50 })
    const options = { name: 'anser', founder: true, swarm, corpus: await localFolder(true), ...real }
    const first = nest.start(options)
    await first.next('warning', ({ message }) =>
      /4\.json\.gz is not a complete gzip file.*goes on without.*--new-data/.test(message),
    )
    await first.next('applied')
    await first.stop()
    await localFolder(false)
    await assert.rejects(nest.start({ ...options, resume: true }).ended, {
      message: /4\.json\.gz differs from the file that the run began with/,
      remedy: /--new-data$/,
    })
    await localFolder(true)
    const second = nest.start({ ...options, resume: true, stopAfter: first.of('applied').length + 2 })
    assert.equal((await second.ended).kind, 'finished')
    assert.equal(second.of('sample').length, 1)
    await assert.rejects(nest.start({ ...options, resume: true, corpus: nest.corpus }).ended, {
      message: /the run trains on other files, such as 0\.json\.gz/,
    })
  })
})
