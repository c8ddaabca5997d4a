// Pretrains with real processes on a dataset of 317 GB, which a hub on loopback makes up from the sentences of a text.
// SKEIN_MAIN_CORPUS names that text, and SKEIN_TOKENIZER a tokenizer.json whose speed is to be measured.
import assert from 'node:assert/strict'
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { median, sum } from '../../../src/base/statistics.js'
import { sectionsOf } from '../../../src/data/stream/sections.js'
import { gpt2 } from '../../../src/data/tokenizers/gpt2.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { peerPaths, runPaths } from '../../../src/peer/store/run-paths.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { recordsOf, roundsIn } from '../../../src/protocol/records.js'
import { parseGenesis } from '../../../src/protocol/swarmfile/genesis.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { decodeBlock } from '../../../src/protocol/wire/block.js'
import { type Running, Workplace } from '../../cli/processes.js'
import { HubServer } from '../../data/hub/hub-server.js'
import { documentsIn, webDataset } from '../../data/hub/web-dataset.js'
import { jsonLines } from '../../data/stream/streams.js'

const minutes = 60_000
const corpus = ['--corpus', 'hf://allenai/c4/en']
const micro = [
  '--set',
  'run.model.preset=micro',
  '--set',
  'run.model.context=256',
  '--set',
  'run.inner.batch=4',
]
const textOf = () =>
  readFileSync(process.env.SKEIN_MAIN_CORPUS ?? assert.fail('set SKEIN_MAIN_CORPUS to a text file'), 'utf8')
const parsed = (lines: string): EventRecord[] =>
  lines.split('\n').flatMap((line) => (line.endsWith('}') ? JSON.parse(line) : []))
const say = (text: string) => console.log(`      ${text}`)

describe('Streaming', () => {
  const given = process.env
  const truncated = new Map<number, number>()
  let [place, hub] = [] as unknown as [Workplace, HubServer]
  beforeEach(async () => {
    place = new Workplace()
    hub = new HubServer(webDataset(textOf(), { files: 1_024, fileBytes: 3.1e8, truncated }))
    process.env = { ...given, HF_ENDPOINT: await hub.open(), XDG_CACHE_HOME: join(place.folder, 'cache') }
  })
  afterEach(async () => {
    process.env = given
    await place.leave()
    await hub.close()
  })
  const genesisIn = (folder: string) =>
    parseGenesis(readFileSync(runPaths(join(place.folder, folder)).genesis, 'utf8'))
  const stop = (running: Running) => running.process.kill('SIGINT') && running.ended

  it('starts as soon with a budget of 10B tokens as with 10M', async () => {
    const waits: Record<string, number[]> = {}
    for (const [turn, budget] of ['1e7', '1e10', '1e7', '1e10', '1e7', '1e10'].entries()) {
      const timed = async (who: string, ...args: string[]) => {
        const began = performance.now()
        const running = place.start(...args, '--threads', '1', '--json')
        await running.shows('"step-loss"')
        waits[`${who}, ${budget}`] = [
          ...(waits[`${who}, ${budget}`] ?? []),
          (performance.now() - began) / 1000,
        ]
        return running
      }
      const founder = await timed(
        'founder',
        'up',
        'pretrain',
        ...corpus,
        ...micro,
        '--set',
        `run.stop.tokens=${budget}`,
        '--out',
        `a${turn}`,
      )
      const { ticket } = recordsOf(parsed(await founder.shows('"ticket"')), 'listening')[0]
      const joiner = await timed('joiner', 'join', ticket!, '--role', 'worker', '--out', `b${turn}`)
      await Promise.all([stop(joiner), stop(founder)])
      await stop(await timed('resumed peer', 'up', '--resume', '--out', `a${turn}`))
    }
    for (const [what, seconds] of Object.entries(waits).sort())
      say(`${what}: ${median(seconds).toFixed(1)} s`)
  })

  it('feeds a worker that always waits for its tokens', async () => {
    const tokenizer = process.env.SKEIN_TOKENIZER ?? assert.fail('set SKEIN_TOKENIZER to a tokenizer.json')
    const documents = textOf().match(/[\s\S]{1,2000}\S*/g)!
    const numbered = Array.from({ length: 60_000 }, (_, i) => `${i} ${documents[i % documents.length]}`)
    const path = join(place.folder, 'web.jsonl')
    writeFileSync(path, jsonLines(numbered))
    const run = runSchema.parse({ data: { tokenizer, tokens: 1e9, shards: 1 } })
    const { stream, manifest } = await loadDataset(run, path, undefined, { mayStream: true })
    const [warmBlocks, blocks] = [48, 48]
    await stream!.feed.tokensOf(0, warmBlocks)
    const began = performance.now()
    await stream!.feed.tokensOf(0, warmBlocks + blocks)
    const seconds = (performance.now() - began) / 1000
    await stream!.close()
    const rate = Math.round((blocks * manifest.stream!.blockTokens) / seconds)
    say(`${rate} tokens per second on ${availableParallelism()} cores`)
  })

  it('tokenizes little more than four workers train on', async () => {
    const names = ['anser', 'branta', 'cygnus', 'dafila']
    const run =
      'run: { model: { kind: llama, preset: nano }, inner: { batch: 32 }, recipe: auto, startPeers: 4, stop: { tokens: 2e7 } }'
    const { code, stderr } = await place.run('up', place.swarm(names, run), ...corpus, '--out', 'four')
    assert.equal(code, 0, stderr)
    const blocks = sum(
      names.map((name) => readdirSync(peerPaths(join(place.folder, 'four'), name).blocks).length),
    )
    say(
      `${((blocks * genesisIn('four').data.stream!.blockTokens) / 2e7).toFixed(2)} times the tokens that were trained on`,
    )
  })

  it('trains three peers for half an hour, through an outage, a truncated file, a kill and an extension', async function () {
    this.timeout(60 * minutes)
    const files = Array.from({ length: 1_024 }, (_, i) => ({
      path: `${i}`,
      bytes: 3.1e8,
      access: 'compressed' as const,
    }))
    const [[first]] = sectionsOf(
      { files, growth: 2, grain: 1, address: '' },
      { seed: runSchema.parse({}).seed, shards: 32 },
    )[1]
    // A shard reads 23 files in turns, and a slow machine gets through only the first kilobytes of each.
    truncated.set(Number(first.file.path), 20_000)
    const names = ['anser', 'branta', 'cygnus']
    const peers =
      '[{name: anser, cluster: north}, {name: branta, cluster: north}, {name: cygnus, cluster: south}]'
    const settings = [
      'clusters=[{name: north}, {name: south}]',
      `peers=${peers}`,
      'run.startPeers=3',
      'run.inner.overlap=true',
    ]
    const start = (name: string, limit: number, ...more: string[]) =>
      place.start(
        ...[
          'peer',
          'pretrain',
          '--name',
          name,
          '--out',
          name,
          '--threads',
          '1',
          '--json',
          ...corpus,
          ...micro,
        ],
        ...[...settings, `run.stop.minutes=${limit}`].flatMap((setting) => ['--set', setting]),
        ...more,
      )
    const running = [start('anser', 24)]
    const { ticket } = recordsOf(parsed(await running[0].shows(/"ticket".*\n/)), 'listening')[0]
    running.push(...names.slice(1).map((name) => start(name, 24, '--ticket', ticket!)))
    const memory: number[] = []
    const watch = setInterval(
      () =>
        memory.push(
          Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${running[1].process.pid}/status`, 'utf8'))![1]) >>
            10,
        ),
      2 * minutes,
    )

    await setTimeout(8 * minutes)
    hub.isDown = true
    await setTimeout(1 * minutes)
    running[0].process.kill('SIGKILL')
    await setTimeout(1 * minutes)
    running[0] = start('anser', 24, '--resume')
    await setTimeout(3 * minutes)
    hub.isDown = false
    await setTimeout(10 * minutes)
    clearInterval(watch)
    const finish = async (all: readonly Running[]) => {
      for (const { code, stderr } of await Promise.all(all.map(({ ended }) => ended)))
        assert.equal(code, 0, stderr)
    }
    await finish(running)
    await finish(names.map((name) => start(name, 31, '--resume')))
    if (process.env.SKEIN_KEEP) cpSync(place.folder, process.env.SKEIN_KEEP, { recursive: true })

    const records = names.flatMap((name) =>
      parsed(readFileSync(runPaths(join(place.folder, name)).events, 'utf8')),
    )
    const ends = recordsOf(records, 'run-finished').sort((a, b) => a.time.localeCompare(b.time))
    const applied = [...new Map(recordsOf(records, 'applied').map((one) => [one.version, one])).values()]
    const assigned = new Map(recordsOf(records, 'assigned').map((one) => [one.assignment, one]))
    const steps = applied.flatMap(roundsIn).flatMap(({ assignment, steps: count }) => {
      const { shard, position } = assigned.get(assignment)!
      return Array.from({ length: count }, (_, i) => `${shard} ${position + i}`)
    })
    assert.equal(new Set(steps).size, steps.length, 'a position was trained on twice')

    const { blockTokens } = genesisIn('anser').data.stream!
    const tokenizer = gpt2()
    const blocks = new Map<string, string>()
    for (const name of names)
      for (const file of readdirSync(peerPaths(join(place.folder, name), name).blocks)) {
        const bytes = readFileSync(join(peerPaths(join(place.folder, name), name).blocks, file))
        const [block, text] = [
          file.replace(/-\w+$/, ''),
          tokenizer.decode(decodeBlock(bytes, { blockTokens, isWide: false }).tokens),
        ]
        assert.equal(blocks.get(block) ?? text, text, `block ${block} differs between peers`)
        blocks.set(block, text)
      }
    const documents = documentsIn([...blocks.values()].join('\n'))
    assert.equal(new Set(documents).size, documents.length, 'a document is in two places')
    const warnings = recordsOf(records, 'warning').map(
      ({ time, peer, message }) => `${time.slice(11, 19)} ${peer}: ${message}`,
    )
    assert.match(warnings.join('\n'), new RegExp(`c4-train\\.0*${first.file.path}-of.*goes on without`))
    assert.doesNotMatch(warnings.join('\n'), /Could not/)
    for (const line of [...warnings.sort(), ...ends.map((end) => JSON.stringify(end))]) say(line)
    say(
      `${steps.length} steps and ${documents.length} documents, each once; memory of one peer in MB: ${memory.join(', ')}`,
    )
  })
})
