// `skein up finetune` as people use it: train adapters, talk to them, and hand them on.

import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gguf } from '@huggingface/gguf'
import { HistoryReader } from '../../src/peer/history/history-reader.js'
import { runPaths } from '../../src/peer/store/run-paths.js'
import { type RunRecord, recordsOf } from '../../src/protocol/records.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { withOwnCache } from '../support/own-cache.js'
import { realMain, run, Workplace } from './processes.js'

describe('A fine-tune with adapters', () => {
  const place = new Workplace()
  const cache = withOwnCache()
  const at = (...names: string[]) => join(place.folder, ...names)
  const basesIn = (folder: string) => readdirSync(join(folder, 'skein', 'bases'))
  const recordsIn = (stdout: string): RunRecord[] =>
    stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  const quick = ['--corpus', 'chats.jsonl', '--threads', '1', '--set', 'run.inner.learningRate=0.002']

  async function skein(...args: string[]) {
    const ended = await place.run(...args)
    assert.equal(ended.code, 0, ended.stderr)
    return ended
  }
  const lossOf = async (model: string): Promise<number> =>
    JSON.parse((await skein('eval', model, '--corpus', 'chats.jsonl', '--batches', '2', '--json')).stdout)
      .loss
  const assertSame = (loss: number, other: number) =>
    assert.ok(Math.abs(loss - other) < 1e-3, `${loss}, not ${other}`)
  const firstLoss = (stdout: string) => recordsOf(recordsIn(stdout), 'validated')[0].loss

  let trained: RunRecord[]
  let loss: number
  before(async () => {
    await saveModel(at('model'), chatModel)
    // A random model can only add a question mark to an opening, which has to give a new prompt for replay.
    const chats = Array.from({ length: 200 }, (_, i) => ({
      messages: [user(`Bird ${i}!`), assistant('ooo')],
    }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
    trained = recordsIn(
      (await skein('up', 'finetune', '--from', 'model', ...quick, '--out', 'run', '--json')).stdout,
    )
    loss = await lossOf('run')
  })
  after(() => place.leave())

  it('learns, ends after its epochs, and keeps the base once', async () => {
    assert.ok(loss < (await lossOf('model')) - 0.3, `${loss}`)
    const { run, allowsInt8 } = JSON.parse(readFileSync(at('run', 'genesis.json'), 'utf8'))
    assert.deepEqual([run.stop, allowsInt8], [{ epochs: 'auto' }, true])
    assert.match(
      (await skein('sample', 'run', '--chat', 'Bird 7!', '--temperature', '0', '--length', '3')).stdout,
      /^ooo/,
    )
    const [base] = basesIn(cache())
    assert.equal(
      statSync(at('run', 'checkpoints', 'base.bin')).ino,
      statSync(join(cache(), 'skein', 'bases', base)).ino,
    )
  })

  it('replays, and is compared with its base', () => {
    assert.ok(recordsOf(trained, 'replay')[0].conversations > 0)
    assert.deepEqual(recordsOf(trained, 'answers')[0].exact, { right: 0, of: 15 })
    assert.ok(recordsOf(trained, 'validated').every(({ exact }) => exact?.of === 15))
    const [{ changed, example }] = recordsOf(trained, 'drift')
    assert.ok(changed > 0 && example.before !== example.after)
  })

  it('learns labels from a table without replay, and keeps its best version beside its result', async () => {
    const rows = Array.from({ length: 40 }, (_, i) => `Bird ${i}?,${i % 2 ? 'odd' : 'even'}\n`)
    writeFileSync(at('birds.csv'), `text,category\n${rows.join('')}`)
    const table = [
      '--corpus',
      'birds.csv',
      '--prompt-column',
      'text',
      '--answer-column',
      'category',
      '--json',
    ]
    const records = recordsIn(
      (await skein('up', 'finetune', '--from', 'model', ...table, '--threads', '1', '--out', 'labels'))
        .stdout,
    )
    assert.match(recordsOf(records, 'replay')[0].off ?? '', /labels/)
    assert.equal(recordsOf(records, 'best').at(-1)?.isResult, false)
    assert.equal(JSON.parse(readFileSync(at('labels', 'genesis.json'), 'utf8')).run.inner.promptDropout, 0.1)
    assert.equal(
      JSON.parse((await skein('eval', 'labels', ...table, '--checkpoint', 'best')).stdout).answers,
      40,
    )
  })

  it('is split between two peers, who read the data as often as one', async () => {
    const two = ['peers=null', 'devices.count=2', 'run.startPeers=2'].flatMap((one) => ['--set', one])
    const records = recordsIn(
      (await skein('up', 'finetune', '--from', 'model', ...quick, ...two, '--out', 'two', '--json')).stdout,
    )
    assert.ok(recordsOf(records, 'applied').some(({ batchShare }) => batchShare !== undefined))
    const [alone, together] = [trained, records].map((all) => recordsOf(all, 'run-finished')[0].steps)
    assert.ok(together < 1.3 * alone, `${together} batches, not ${alone}`)
    assert.ok((await lossOf('two')) < loss + 0.1)
  })

  it("gives a late joiner the founder's samples for replay", async () => {
    const local = ['--threads', '1', '--listen', '127.0.0.1']
    const endless = ['--corpus', 'chats.jsonl', '--set', 'run.stop.epochs=1000', '--out', 'early']
    const founder = place.start('up', 'finetune', '--from', 'model', ...endless, ...local, '--verbose')
    const samples = /replays \d+ samples/
    const written = samples.exec(await founder.shows('leads term 1'))?.[0] ?? assert.fail()
    const joiner = place.start(
      'join',
      (await skein('ticket', 'early')).stdout.trim(),
      '--out',
      'late',
      ...local,
    )
    assert.equal(samples.exec(await joiner.shows(samples))?.[0], written)
    for (const peer of [joiner, founder]) {
      peer.process.kill('SIGINT')
      await peer.ended
    }
  })

  it('is validated and sampled by a much faster joiner, whose results reach the founder', async () => {
    const local = ['--listen', '127.0.0.1']
    const slow = ['--set', 'devices.secondsPerStep=[8]', '--set', 'run.stop.epochs=2', '--out', 'slow']
    const founder = place.start('up', 'finetune', '--from', 'model', ...quick, ...slow, ...local, '--verbose')
    await founder.shows('leads term 1')
    const ticket = (await skein('ticket', 'slow')).stdout.trim()
    await skein('join', ticket, '--name', 'swift', '--out', 'fast', '--threads', '1', ...local)
    const { code, stdout } = await founder.ended
    assert.equal(code, 0)
    assert.match(stdout, /drift/)
    const { history } = runPaths(at('slow'))
    const records = [...new HistoryReader(history).batches()].flat()
    const [{ versions }] = recordsOf(records, 'run-finished')
    const final = recordsOf(records, 'validated').filter(({ version }) => version === versions)
    assert.deepEqual(
      [...final, ...recordsOf(records, 'drift')].map(({ peer }) => peer),
      ['swift', 'swift'],
    )
  })

  it('can be simulated, planned and started as one peer, from the same model', async () => {
    const job = ['--corpus', 'chats.jsonl', '--set', 'run.stop.epochs=1', '--json']
    const [{ parameters }] = recordsOf(trained, 'run-started')
    const peer = await skein(
      'peer',
      'finetune',
      '--name',
      'wren',
      '--from',
      'model',
      '--threads',
      '1',
      ...job,
    )
    assert.equal(recordsOf(recordsIn(peer.stdout), 'run-started')[0].parameters, parameters)
    const { rows } = JSON.parse((await skein('lab', 'speedup', '--quick', '--from', 'model', ...job)).stdout)
    const { speedups } = JSON.parse(
      (await skein('plan', 'finetune', '--set', 'run.warmStart=model', ...job)).stdout,
    )
    const simulated = rows[0].seconds.mean / rows[1].seconds.mean
    assert.ok(
      simulated > 1.5 && Math.abs(speedups[0].speedup / simulated - 1) < 0.1,
      `${simulated}, planned ${speedups[0].speedup}`,
    )
    assert.match((await place.run('plan', 'solo', '--set', 'run.warmStart=nowhere')).stderr, /nowhere/)
  })

  it('is the same model merged, and as a folder for PEFT', async () => {
    await skein('export', 'run', '--out', 'merged')
    await skein('export', 'run', '--adapter', '--out', 'peft')
    for (const folder of ['merged', 'peft']) assertSame(await lossOf(folder), loss)
    assert.match(readFileSync(at('peft', 'README.md'), 'utf8'), /library_name: peft.*LoRA of rank 16/s)
    for (const part of ['--adapter', '--base'])
      assert.match(
        (await place.run('export', 'merged', part)).stderr,
        RegExp(`has no adapters.*leave out ${part}`, 's'),
      )
    const [merged, original] = ['merged', 'model'].map((name) => statSync(at(name, 'model.safetensors')).size)
    assert.ok(merged < 0.55 * original, `${merged} bytes, from ${original} in 32 bits`)
  })

  it('gives back its base, with a card that claims no training', async () => {
    assert.match((await skein('export', 'run', '--base')).stdout, /up finetune --from run.export-base\n$/)
    assertSame(await lossOf(join('run', 'export-base')), await lossOf('model'))
    assert.doesNotMatch(readFileSync(at('run', 'export-base', 'README.md'), 'utf8'), /LoRA|fine-tune|loss/)
  })

  it('is what skein data suggests, for its own result and for a model of transformers', async () => {
    for (const from of ['run', 'model'])
      assert.match(
        (await skein('data', 'chats.jsonl', '--from', from)).stdout,
        /next: .* up finetune --corpus/,
      )
  })

  it('is written for llama.cpp, merged or alone', async () => {
    await skein('export', 'run', '--gguf')
    await skein('export', 'run', '--gguf', '--adapter')
    const read = (...names: string[]) => gguf(at('run', ...names), { allowLocalFile: true })
    const [whole, alone] = [
      await read('export', 'model-f16.gguf'),
      await read('export-adapter', 'adapter-f16.gguf'),
    ]
    const linear = whole.tensorInfos.filter(
      ({ name, shape }) => name.startsWith('blk.') && shape.length === 2,
    )
    assert.deepEqual(
      alone.tensorInfos.map(({ name, shape }) => [name, shape]),
      linear.flatMap(({ name, shape: [inputs, outputs] }) => [
        [`${name}.lora_a`, [inputs, 16n]],
        [`${name}.lora_b`, [16n, outputs]],
      ]),
    )
  })

  it('is where further runs start, with adapters or with all weights', async () => {
    await skein('export', 'run', '--adapter', '--out', 'handed-on')
    const last = recordsOf(trained, 'validated').at(-1)!.loss
    for (const [file, from] of [
      ['finetune', 'run'],
      ['finetune', 'handed-on'],
      ['solo', 'run'],
    ]) {
      const { stdout } = await skein('up', file, '--from', from, ...quick, '--stop-after', '1', '--json')
      assertSame(firstLoss(stdout), last)
    }
    const other = await place.run('up', 'finetune', '--from', 'run', ...quick, '--set', 'run.adapter.rank=4')
    assert.match(other.stderr, /rank is 4 here and 16 there/)
  })

  it('in 4 bits resumes and answers without the model and the cache, and says what merging means', async () => {
    await saveModel(at('lost'), chatModel)
    const env = { XDG_CACHE_HOME: at('lost-cache') }
    const own = (...args: string[]) => run(realMain, args, place.folder, env)
    const begun = await own(
      'up',
      'finetune',
      '--from',
      'lost',
      ...quick,
      '--set',
      'run.adapter.baseBits=4',
      '--stop-after',
      '1',
      '--out',
      'small',
    )
    assert.equal(begun.code, 0, begun.stderr)
    for (const folder of ['lost', 'lost-cache']) rmSync(at(folder), { recursive: true })
    const resumed = await own('up', '--resume', '--out', 'small', '--stop-after', '2')
    assert.match(resumed.stdout, /version 2 of 2/, resumed.stderr)
    assert.match(
      (await own('export', 'small')).stderr,
      /trained on a base model quantized to 4 bits\. They are merged into those quantized weights/,
    )
    rmSync(at('small', 'checkpoints', 'base.bin'))
    assert.match((await own('sample', 'small', 'a')).stderr, /has only adapters.*copy base\.bin there/s)
  })

  it('is foreseen by skein doctor from the configuration alone', async () => {
    mkdirSync(at('sizes'))
    copyFileSync(at('model', 'config.json'), at('sizes', 'config.json'))
    const { stdout } = await skein('doctor', 'sizes', '--listen', '127.0.0.1')
    assert.match(stdout, /pass {2}model +sizes has .*pass {2}memory .*tokens an hour.*the base in the cache/s)
  })

  it('needs a model, and names the memory that would do', async () => {
    const bare = await place.run('up', 'finetune', '--corpus', 'chats.jsonl')
    assert.match(bare.stderr, /but none is given.*--from/s)
    const asked = ['up', 'finetune', '--from', 'model', ...quick, '--stop-after', '1', '--max-memory']
    const { stderr } = await place.run(...asked, '0.1')
    await skein(...asked, /allow --max-memory ([\d.]+),/.exec(stderr)?.[1] ?? assert.fail(stderr))
  })
})
