// A week of pretraining in small: a bad source, a spike, the way back, a lower rate and annealing, in two clusters.

import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { sum } from '../../src/base/statistics.js'
import { withTrainedTokens } from '../../src/cli/output/trained-tokens.js'
import { byteTokenizer } from '../../src/data/tokenizers/byte.js'
import { recordsOfRun } from '../../src/lab/report/run-records.js'
import { loadTrainedModel } from '../../src/peer/checkpoints/trained-model.js'
import { formatOf, type StreamManifest } from '../../src/peer/dataset/stream/dataset-stream.js'
import { peerPaths, runPaths } from '../../src/peer/store/run-paths.js'
import { versionPath } from '../../src/peer/store/versioned-files.js'
import { appliedRounds, changesIn, type RunRecord, recordsOf } from '../../src/protocol/records.js'
import { parseGenesis } from '../../src/protocol/swarmfile/genesis.js'
import { decodeBlock } from '../../src/protocol/wire/block.js'
import { documents, jsonLines, namesIn } from '../data/stream/streams.js'
import { pointsIn } from '../peer/history/board.js'
import { withOwnCache } from '../support/own-cache.js'
import { onLoopback, type Running, Workplace } from './processes.js'

describe('A run that is steered through a week', function () {
  this.timeout(600_000)
  const place = new Workplace()
  withOwnCache()
  after(() => place.leave())
  const at = (...names: string[]) => join(place.folder, ...names)
  const genesisIn = (folder: string) => parseGenesis(readFileSync(runPaths(at(folder)).genesis, 'utf8'))
  /** A new leader may report a contribution again. */
  async function records() {
    const all = await recordsOfRun(at('run'))
    const keyOf = (one: RunRecord) =>
      one.type === 'applied' ? `${one.version} ${one.worker} ${one.loss}` : one
    return [...new Map(all.map((one) => [keyOf(one), one])).values()]
  }
  const resume = (...changes: string[]) => place.start('up', '--resume', '--out', 'run', '--json', ...changes)

  /** The documents in the blocks that applied rounds have read, with every repetition, and those held out. */
  const [trained, heldOut] = [[] as string[], new Set<string>()]
  const [cached, counted] = [new Set<string>(), new Set<string>()]
  /** The last row that has been read of each shard of a dataset. A stage on the same data goes on within a block. */
  const rowsRead = new Map<string, number>()
  let [member, spiked, good] = [null as unknown as Running, 0, 0]

  /** Stops the founder, and notes what its stage has read. The member is left alone, and trains on. */
  async function endStage(founder: Running): Promise<string> {
    founder.process.kill('SIGINT')
    const { stderr } = await founder.ended
    const { data, run, handover } = genesisIn('run')
    const format = formatOf(data as StreamManifest)
    const all = await records()
    const blocks = new Set<string>()
    const own = appliedRounds(all).filter(({ version }) => version > (handover?.version ?? 0))
    for (const { assignment, steps, batchShare = 1 } of own) {
      const { shard, position } = recordsOf(all, 'assigned').findLast((one) => one.assignment === assignment)!
      const [first, end] = [position, position + steps * batchShare].map((step) => step * run.inner.batch)
      assert.ok(first >= (rowsRead.get(`${data.content} ${shard}`) ?? 0), `${assignment} reads rows again`)
      rowsRead.set(`${data.content} ${shard}`, end)
      const rowsInBlock = format.blockTokens / 32
      for (let block = Math.floor(first / rowsInBlock); block < end / rowsInBlock; block++)
        if (!counted.has(`${data.content} ${shard}-${block}`)) blocks.add(`${shard}-${block}`)
    }
    for (const block of blocks) counted.add(`${data.content} ${block}`)
    for (const folder of [peerPaths(at('run'), 'anser').blocks, peerPaths(at('far'), 'branta').blocks])
      for (const path of readdirSync(folder).map((name) => join(folder, name))) {
        if (!cached.has(path) && blocks.delete(/(\d+-\d+)-\w+$/.exec(path)?.[1] ?? ''))
          trained.push(...namesIn(byteTokenizer.decode(decodeBlock(readFileSync(path), format).tokens)))
        cached.add(path)
      }
    assert.deepEqual([...blocks], [])
    const held = new Uint16Array(new Uint8Array(readFileSync(runPaths(at('run')).validationSet)).buffer)
    for (const name of namesIn(byteTokenizer.decode(held))) heldOut.add(name)
    return stderr
  }
  const shows = (founder: Running, record: RegExp, times: number) =>
    founder.shows({ test: (text: string) => (text.match(record)?.length ?? 0) >= times })
  const applies = (founder: Running, worker: string, times: number) =>
    shows(founder, new RegExp(`"type":"applied".*"worker":"${worker}"`, 'g'), times)

  before(() => {
    const bad = Array.from({ length: 30_000 }, (_, i) => `<bad ${i}>${'#%'.repeat(100)}`)
    const code = documents('code', 60_000).map((text) => text.replaceAll('geese', 'f(x);'))
    for (const [name, texts] of Object.entries({ web: documents('web', 60_000), code, bad })) {
      mkdirSync(at(name))
      writeFileSync(at(name, 'part-0.jsonl'), jsonLines(texts))
    }
    for (const name of ['web', 'code']) cpSync(at(name), at('copies', name), { recursive: true })
  })

  it('begins on a mixture, with a member in another cluster that has its own copies', async () => {
    const set = [
      ...['run.model.preset=nano', 'run.stop={versions: 100000}', 'run.localSteps=20', 'run.startPeers=2'],
      ...['run.validation.everyVersions=2', 'run.checkpoints.everyVersions=2', 'run.data.shards=2'],
      ...[
        'run.inner.overlap=false',
        'run.compression.codec=int8',
        'devices.secondsPerStep=[0.02]',
        'peers.0.name=anser',
      ],
    ]
    const founder = place.start(
      ...['up', 'solo', '--corpus', 'web=0.7,code=0.3', '--out', 'run', ...onLoopback],
      ...set.flatMap((one) => ['--set', one]),
    )
    const [, ticket] = /"ticket":"(\w+)"/.exec(await founder.shows(/"ticket":"\w+"/))!
    member = place.start(
      ...['join', ticket, '--name', 'branta', '--cluster', 'far', '--out', 'far', ...onLoopback],
      ...['--corpus', 'copies/web=0.7,copies/code=0.3', '--set', 'slowdown=3'],
    )
    await Promise.all([applies(founder, 'branta', 8), shows(founder, /"type":"validated"/g, 8)])
    await endStage(founder)
  })

  it('tells of the spike that a bad source causes, and the member follows by itself', async () => {
    const founder = resume('--corpus', 'bad=0.998,web=0.001,code=0.001')
    const note = new Promise<string>((resolve) => {
      let text = ''
      founder.process.stderr!.on('data', (chunk) => {
        text += chunk
        if (/--checkpoint \d+\n/.test(text)) resolve(text)
      })
    })
    await Promise.all([applies(founder, 'branta', 1), note])
    assert.match(
      await note,
      /loss on (web|code) stays far above its best.* up --resume --out run --checkpoint/s,
    )
    good = Number(/--checkpoint (\d+)/.exec(await note)![1])
    member.process.kill('SIGINT')
    await member.ended
    await endStage(founder)
  })

  it('goes back without that source while the member is offline, and keeps the abandoned model', async () => {
    const founder = resume('--checkpoint', `${good}`, '--corpus', 'web=0.7,code=0.3')
    await applies(founder, 'anser', 3)
    const told = await endStage(founder)
    assert.match(told, new RegExp(`back to version ${good}`))
    const abandoned = Number(/checkpoints as version (\d+)/.exec(told)![1])
    spiked = genesisIn('run').handover!.version
    const parametersOf = (version: number) => {
      const bytes = readFileSync(versionPath(runPaths(at('run')).checkpoints, version))
      return bytes.subarray(8 + bytes.readUInt32LE())
    }
    assert.ok(abandoned >= spiked - 2 && !parametersOf(abandoned).equals(parametersOf(good)))
    const digestOf = (version: number, all: Awaited<ReturnType<typeof records>>) =>
      recordsOf(all, 'digest').findLast((one) => one.version === version)!.digest
    assert.equal(digestOf(spiked + 1, await records()), digestOf(good, await records()))
  })

  it('takes a lower rate and a larger batch, and the member comes back two stages later', async () => {
    const founder = resume('--set', 'run.inner.learningRate=0.0004', '--set', 'run.inner.batch=16')
    member = place.start('join', '--resume', '--out', 'far', '--json')
    const printed = await applies(founder, 'branta', 2)
    await endStage(founder)
    const rates = [...printed.matchAll(/"type":"assigned".*"learningRate":([\d.e-]+)/g)].map(([, rate]) =>
      Number(rate),
    )
    assert.deepEqual([...new Set(rates)], [0.0004])
    assert.deepEqual(genesisIn('far'), genesisIn('run'))
  })

  it('anneals on other weights, which the member reads from its own copies', async () => {
    const { version } = recordsOf(await records(), 'applied').at(-1)!
    const founder = resume('--corpus', 'code=0.9,web=0.1', '--set', 'run.validation.everyVersions=3')
    await applies(founder, 'branta', 2)
    const { timeSpent, bottleneck } = JSON.parse(await place.succeed('status', 'run', '--json'))
    assert.ok(timeSpent.length > 0 && typeof bottleneck === 'string')
    await endStage(founder)
    await place.succeed('up', '--resume', '--out', 'run', '--for', '5s')
    assert.doesNotMatch((await member.ended).stdout.split('"stage":5')[1], /fetching the tokens/)
    assert.ok(genesisIn('far').handover!.version >= version)
  })

  it('has read no document twice, and none that was ever held out', () => {
    assert.ok(trained.length > 3_000 && heldOut.size > 3_000, `${trained.length} and ${heldOut.size}`)
    assert.equal(new Set(trained).size, trained.length)
    assert.deepEqual(
      trained.filter((name) => heldOut.has(name)),
      [],
    )
  })

  it('is one run in its history, its report and TensorBoard, with a mark for each change', async () => {
    const all = await records()
    const [end] = recordsOf(all, 'run-finished')
    const versions = recordsOf(all, 'applied').map(({ version }) => version)
    assert.deepEqual(
      versions.sort((a, b) => a - b),
      Array.from({ length: end.versions }, (_, i) => i + 1).filter((version) => version !== spiked + 1),
    )
    const changes = changesIn(all)
    assert.deepEqual(
      changes.map(({ stage }) => stage),
      [2, 3, 4, 5],
    )
    assert.equal(end.tokens, 256 * changes[2].steps + 512 * (end.steps - changes[2].steps))

    const board = pointsIn(join(runPaths(at('run')).tensorboard, 'anser'))
    assert.deepEqual(
      board['stage/by_tokens'],
      changes.map(({ tokens, stage }) => [tokens, stage]),
    )
    for (const tag of ['training_loss', 'validation_loss', 'validation_loss_web']) {
      const tokens = board[`${tag}/by_tokens`].map(([step]) => step)
      assert.deepEqual(
        tokens,
        tokens.toSorted((a, b) => a - b),
        tag,
      )
      assert.ok(tokens.at(-1)! <= end.tokens, tag)
    }

    await place.succeed('report', 'run')
    const page = readFileSync(at('run', 'report.html'), 'utf8')
    assert.match(
      page,
      new RegExp(`<dt>stage 3</dt><dd>after version ${spiked}: back to version ${good}; data: bad`),
    )
    assert.ok(existsSync(at('run', 'plots', 'loss-by-source.svg')))
    assert.match(
      readFileSync(at('run', 'curves.csv'), 'utf8'),
      /^.*,validation_loss_web,validation_loss_code,validation_loss_bad\n/,
    )
    const rows = [...page.matchAll(/<dt>time of (\w+)<\/dt><dd>(.*?)</g)]
    assert.ok(
      rows.some(([, name]) => name === 'anser'),
      page.slice(0, 5_000),
    )
    for (const [, , shares] of rows) assert.equal(sum(shares.match(/\d+/g)!.map(Number)), 100)
  })

  it('tells in its model card how it was made, without a path or a text', async () => {
    await place.succeed('export', 'run')
    const card = readFileSync(at('run', 'export', 'README.md'), 'utf8')
    const all = await records()
    const lost =
      changesIn(all)[1].tokens -
      256 * sum(appliedRounds(all).map(({ version, steps }) => (version <= good ? steps : 0)))
    const tokens = recordsOf(all, 'run-finished')[0].tokens - lost
    for (const row of [
      `tokens in training | ${tokens.toLocaleString('en-US')} |`,
      'sources | code 90 %, web 10 % |',
      'optimizer | muon at a peak learning rate of 0.0004',
      'seed | 1 |',
      `stage 3, after version ${spiked} | back to version ${good}`,
      'trained by | 2 machines in 2 clusters |',
      'version of skein | 0.',
    ])
      assert.ok(card.includes(`| ${row}`), `${row} is not in ${card}`)
    assert.doesNotMatch(card, /skein-cli-|part-0|geese|anser|branta|127\.0/)
  })

  it('has those tokens in the card of a machine that got the final model without its ledger', async () => {
    const { name, origin } = await loadTrainedModel(at('run'))
    const without = { ...origin, training: { ...origin!.training!, tokens: undefined } }
    const { training } = await withTrainedTokens(without, at('run'), name)
    const row = `| tokens in training | ${training?.tokens?.toLocaleString('en-US')} |`
    assert.ok(readFileSync(at('run', 'export', 'README.md'), 'utf8').includes(row), row)
  })
})
