// A run folder is enough to resume: without the swarm file and the first model, elsewhere, from any directory.
import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../src/base/node/package-root.js'
import type { PeerOptions, RunPeer } from '../../src/peer/options/peer-options.js'
import { runPeer } from '../../src/peer/run-peer.js'
import type { EventRecord } from '../../src/protocol/core/reports.js'
import { openFakeTrainer } from '../peer/fake-trainer.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

const ours = (path: string) => fileURLToPath(new URL(path, packageRoot))
const samples = ours('test/e2e/compat/moved')

describe('A run is resumed', () => {
  let place: Workplace
  const at = (...path: string[]) => join(place.folder, ...path)
  beforeEach(() => {
    place = new Workplace()
    for (const folder of ['project', 'elsewhere']) mkdirSync(at(folder))
  })
  afterEach(() => place.remove())

  /** Runs a command with a real peer, which is stopped once it leads; with `isReal` false, with none. */
  async function skein(directory: string, line: string, isReal = true) {
    const asked: PeerOptions[] = []
    const records: EventRecord[] = []
    const peer: RunPeer = async (options, watch) => {
      asked.push(options)
      if (!isReal) return { kind: 'stopped' }
      const stop = new AbortController()
      const heard = (record: EventRecord) => {
        records.push(record)
        watch(record)
        if (record.type === 'leader') stop.abort()
      }
      return runPeer({ ...options, mdns: false }, heard, stop.signal, openFakeTrainer)
    }
    const ended = await answer(line.split(' '), { folder: at(directory), loadPeer: async () => peer })
    return { ...ended, options: asked[0], run: records.find((record) => record.type === 'run-started')?.run }
  }
  /** The arguments of the last command in a text. */
  const printed = (text: string) => /.* ((?:up|peer|join) .*--resume.*)\n$/s.exec(text)?.[1] ?? text

  const swarm = (run: string) =>
    `name: mine\nrun: { stop: { versions: 9 }, ${run} }\nclusters: [{ name: a }]\npeers: [{ name: one, cluster: a, slowdown: 2 }]\n`
  async function found(model = 'preset: nano', more = '') {
    renameSync(at(place.text()), at('project/book.txt'))
    writeFileSync(at('project/mine.yaml'), swarm(`model: { ${model} }, data: { corpus: book.txt${more} }`))
    const founded = await skein('project', 'peer mine.yaml --name one --out runs/mine')
    assert.equal(founded.code, 130, founded.stderr)
    return founded
  }
  const again = (folder: string) => `peer --name one --resume --out ${folder}`

  it('from another directory, and in a copy of its project that has no swarm file', async () => {
    const { run, stdout } = await found()
    assert.equal(printed(stdout), again('runs/mine'))
    cpSync(at('project'), at('copy'), { recursive: true })
    const first = await skein('elsewhere', again('../project/runs/mine'))
    assert.deepEqual([first.run, first.stderr], [run, ''])
    for (const path of ['project', 'copy/mine.yaml']) rmSync(at(path), { recursive: true })
    const second = await skein('elsewhere', again('../copy/runs/mine'))
    assert.match(second.stderr, /^the swarm file .*mine\.yaml is gone; using the copy in .*given\.yaml\n$/)
    assert.deepEqual([second.run, second.options.slowdown], [run, 2])
  })

  it('with the command that asks for a text that has moved, and remembers its new place', async () => {
    const { run } = await found()
    renameSync(at('project/book.txt'), at('elsewhere/book.txt'))
    const lost = await skein('project', again('runs/mine'))
    assert.equal(lost.code, 4)
    assert.match(
      lost.stderr,
      /trains on book\.txt, which is no longer at .*\n.*--corpus FOLDER\/book\.txt\n$/,
    )
    const { stderr } = await skein('elsewhere', again('../project/runs/mine'), false)
    assert.equal(stderr, '', 'the path of the swarm file leads to it from here')
    assert.equal((await skein('project', printed(lost.stderr).replace('FOLDER', '../elsewhere'))).run, run)
    assert.equal((await skein('.', again('project/runs/mine'))).run, run)
  })

  it('before its first checkpoint, without the files of its model and tokenizer', async () => {
    cpSync(ours('peers/own-model.mjs'), at('project/own.mjs'))
    cpSync(join(samples, 'chat/checkpoints/tokenizer.json'), at('project/words.json'))
    const { run } = await found('kind: own, module: own.mjs, preset: nano', ', tokenizer: words.json')
    rmSync(at('project/words.json'))
    writeFileSync(at('project/own.mjs'), '// The next experiment.')
    const changed = await skein('project', again('runs/mine'))
    assert.match(changed.stderr, /^the run's own model own\.mjs has changed .*; using the copy/)
    rmSync(at('project/own.mjs'))
    assert.deepEqual([changed.run, (await skein('project', again('runs/mine'))).run], [run, run])
    const joined = await skein(
      'project',
      'join --name one --resume --out runs/mine --listen 127.0.0.1 --model own.mjs',
    )
    assert.equal(joined.run, run, joined.stderr)
  })

  it("with a new stop rule in place of a ready-made file's", async () => {
    await skein('project', `peer solo --name wren --corpus ../${place.text()} --out runs/solo`)
    const line = 'peer --name wren --resume --out runs/solo --set run.stop.tokens=2.9e9'
    assert.deepEqual((await skein('project', line, false)).options.swarm?.run.stop, { tokens: 2.9e9 })
  })

  it('with its own stop rule, whatever has become of its swarm file', async () => {
    await found()
    writeFileSync(
      at('project/mine.yaml'),
      readFileSync(at('project/mine.yaml'), 'utf8').replace('versions', 'steps'),
    )
    const stopWith = async (more: string) =>
      (await skein('project', again(`runs/mine${more}`), false)).options.swarm?.run.stop
    assert.deepEqual(await stopWith(''), { versions: 9 })
    assert.deepEqual(await stopWith(' --set run.stop.minutes=5'), { versions: 9, minutes: 5 })
    writeFileSync(at('project/mine.yaml'), 'name: [')
    const { stderr, options } = await skein('project', again('runs/mine'), false)
    assert.match(stderr, /mine\.yaml no longer describes this run; using the copy/)
    assert.equal(options.slowdown, 2)
  })

  it('by the command that started it, which `up` names', async () => {
    const { run } = await found()
    const { stderr } = await skein('project', 'up --resume --out runs/mine')
    assert.match(stderr, /was not started with skein up/)
    assert.equal((await skein('project', printed(stderr))).run, run)
  })

  describe('from the folder of an earlier version', () => {
    beforeEach(() => cpSync(samples, at('old'), { recursive: true }))

    it('of a fine-tune whose swarm file, first model and text were on another machine', async () => {
      const { code, stderr } = await skein('elsewhere', 'up --resume --out ../old/chat')
      assert.equal(code, 4)
      assert.match(
        stderr,
        /solo\.yaml is gone; using the ready-made solo.*\nerror: the run trains on chats\.jsonl/,
      )
      assert.equal(printed(stderr), 'up --resume --out ../old/chat --corpus ../old/chats.jsonl')
      const resumed = await skein(
        'elsewhere',
        `${printed(stderr)} --stop-after 5 --engine onnx-cpu --set peers.0.slowdown=1`,
      )
      assert.equal(resumed.code, 0, resumed.stderr)
      assert.match(resumed.stdout, /version 5 of 5/)
      assert.doesNotMatch(resumed.stdout, /version 1 of/)
    })

    it('with the ready-made file that has its peers, but with its own configuration', async () => {
      const { options, stderr } = await skein('old', 'peer --name branta --resume --out flat', false)
      assert.match(stderr, /^the run folder has no swarm file; using the ready-made trio[^\n]*\n$/)
      const { run } = JSON.parse(readFileSync(at('old/flat/genesis.json'), 'utf8'))
      assert.deepEqual(JSON.parse(JSON.stringify(options.swarm?.run)), run)
      assert.deepEqual([options.slowdown, options.founder], [1.5, false])
    })

    it('with the peers in it, if no ready-made file has them', async () => {
      renameSync(at('old/hierarchy/peers/anser'), at('old/hierarchy/peers/wren'))
      const swarmOf = async () => {
        const { options, stderr } = await skein(
          'old',
          'peer gone.yaml --name corvus --resume --out hierarchy',
          false,
        )
        assert.match(stderr, /^the swarm file gone\.yaml is gone; using the peers in the run folder[^\n]*\n$/)
        return (
          options.swarm?.peers.map(({ name, cluster, local }) => `${local ? name : 'absent'} ${cluster}`) ??
          []
        )
      }
      const peers = await swarmOf()
      assert.deepEqual([peers.length, peers[0], peers.includes('corvus east')], [9, 'wren north', true])
      rmSync(at('old/hierarchy/peers/wren'), { recursive: true })
      assert.equal((await swarmOf())[0], 'absent north')
    })
  })
})
