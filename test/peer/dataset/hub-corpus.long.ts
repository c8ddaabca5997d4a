// A run on a dataset from Hugging Face: founded on a fixed commit, and joined with and without the hub.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { examineCorpus } from '../../../src/peer/doctor/training.js'
import { comparableRun } from '../../../src/peer/join/founding.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { parseGenesis } from '../../../src/protocol/swarmfile/genesis.js'
import { HubServer } from '../../data/hub/hub-server.js'
import { endless, Nest, tinySwarm } from '../peers.js'

const commit = 'c'.repeat(40)
const lines = (bird: string) =>
  Array.from({ length: 500 }, (_, i) =>
    JSON.stringify({ text: `${bird} ${i % 7} follows ${bird} ${i % 5}.` }),
  ).join('\n')

const chats = (bird: string) =>
  Array.from({ length: 500 }, (_, i) =>
    JSON.stringify({ prompt: `${bird[0]}${i}?`, completion: `${i + 1}.` }),
  ).join('\n')

describe('A run on a dataset from Hugging Face', () => {
  const files = { 'train.jsonl': lines('goose'), 'validation.jsonl': lines('heron') }
  const server = new HubServer({ name: 'geese/stories', revisions: { main: commit }, files })
  const nest = new Nest(8)
  const given = process.env
  beforeEach(() => nest.open())
  afterEach(async () => {
    process.env = given
    await nest.close()
  })

  it('uses a fixed commit, whose tokens come from members if the hub cannot be reached', async () => {
    const data = { shards: 4, heldOut: 0.1, corpus: 'hf://geese/stories' }
    process.env = { ...given, HF_ENDPOINT: await server.open(), XDG_CACHE_HOME: nest.folder('cache') }
    const swarm = tinySwarm({ data, ...endless })
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus: null })
    const bootstrap = [(await anser.next('listening')).addresses[0]]
    await anser.next('applied')
    const genesis = parseGenesis(await readFile(runPaths(nest.folder('anser')).genesis, 'utf8'))
    assert.deepEqual([genesis.run.data.corpus, genesis.data.revision], [data.corpus, commit])

    await server.close()
    process.env.XDG_CACHE_HOME = nest.folder('elsewhere')
    const branta = nest.start({ name: 'branta', bootstrap, corpus: null })
    await branta.next('corpus')
    assert.match(branta.of('warning')[0].message, /gave no information about the dataset geese\/stories/)
  })

  it('continues with its own commit if the dataset is given again, without needing the hub', async () => {
    const near = new HubServer({ name: 'geese/stories', revisions: { main: commit }, files })
    process.env = { ...given, HF_ENDPOINT: await near.open(), XDG_CACHE_HOME: nest.folder('cache') }
    const corpus = 'hf://geese/stories'
    const swarm = tinySwarm({ data: { shards: 4, heldOut: 0.1, corpus }, stop: { versions: 2 } })
    const anser = { name: 'anser', founder: true, swarm, corpus }
    await nest.start({ ...anser, stopAfter: 1 }).ended
    await near.close()
    assert.equal((await nest.start({ ...anser, resume: true }).ended).kind, 'finished')
  })

  it('streams conversations', async () => {
    const names = [0, 1, 2, 3].map((i) => `train-0000${i}-of-00004.jsonl`)
    const parts = [...names, 'validation-00000-of-00001.jsonl'].map((name) => [name, chats(name)])
    const stored = { name: 'geese/stories', revisions: { main: commit }, files: Object.fromEntries(parts) }
    const large = new HubServer(stored)
    process.env = { ...given, HF_ENDPOINT: await large.open(), XDG_CACHE_HOME: nest.folder('cache') }
    const data = { shards: 4, corpus: 'hf://geese/stories', tokens: 40_000 }
    const swarm = tinySwarm({ data, stop: { versions: 1 } })
    const anser = nest.start({ name: 'anser', founder: true, swarm, corpus: null })
    try {
      assert.equal((await anser.ended).kind, 'finished')
      const genesis = parseGenesis(await readFile(runPaths(nest.folder('anser')).genesis, 'utf8'))
      assert.ok(genesis.data.stream && genesis.data.packing)
    } finally {
      await large.close()
    }
  })

  it('names the location and nature of an error in its text once it gets there', async () => {
    const text = lines('goose').replaceAll('{"text"', '{"txt"')
    const data = { shards: 4, heldOut: 0.1, tokens: 4_000 }
    const corpus = await nest.write('broken.jsonl', `${text}\n${lines('heron')}`)
    const anser = nest.start({ name: 'anser', founder: true, swarm: tinySwarm({ data, ...endless }), corpus })
    const { message } = await anser.next('warning')
    assert.match(
      message,
      /^line 1( after byte \d+)? of .*broken\.jsonl has no `text` string.*run\.data\.column: txt/,
    )
  })

  it('is looked up by the doctor without fetching it', async () => {
    const near = new HubServer({ name: 'geese/stories', revisions: { main: commit }, files })
    process.env = { ...given, HF_ENDPOINT: await near.open(), XDG_CACHE_HOME: nest.folder('cache') }
    const toldOf = async (path: string) => {
      const facts: unknown[] = []
      const text = { path, isGiven: true }
      const request = { run: tinySwarm().run, genesis: null, text, folder: nest.folder('runs') }
      await examineCorpus(
        request,
        (fact) => facts.push(fact),
        (_, work) => work(),
      )
      return JSON.stringify(facts)
    }
    try {
      assert.match(
        await toldOf('hf://geese/stories'),
        /exists; its 0\.0 MB will be fetched when the peer starts/,
      )
      assert.match(await toldOf('hf://geese/poems'), /no dataset geese\/poems that you can access/)
      assert.deepEqual(near.ranges, [])
    } finally {
      await near.close()
    }
  })

  it('is the same run whatever revision its file names, because that is fixed when it is founded', () => {
    const on = (corpus: string) => comparableRun(tinySwarm({ data: { corpus } }).run)
    assert.equal(on('hf://geese/stories/en@v1'), on('hf://geese/stories/en'))
    assert.notEqual(on('hf://geese/stories/de'), on('hf://geese/stories/en'))
  })
})
