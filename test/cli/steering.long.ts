// A run refuses the changes that it cannot take, with a remedy that works, and a model never drifts to the built-in stories.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseGenesis } from '../../src/protocol/swarmfile/genesis.js'
import { Workplace } from './processes.js'

describe('A run on a mixture', () => {
  const place = new Workplace()
  const read = (...path: string[]) => readFileSync(join(place.folder, ...path), 'utf8')
  const genesisIn = (folder: string) => parseGenesis(read(folder, 'genesis.json'))
  const resume = ['up', '--resume', '--out', 'run']

  async function works(...args: string[]) {
    const ended = await place.run(...args)
    assert.equal(ended.code, 0, ended.stderr)
    return ended
  }

  async function refused(args: readonly string[], cause: RegExp): Promise<string> {
    const { code, stderr } = await place.run(...args)
    assert.equal(code, 2, stderr)
    assert.match(stderr, cause)
    return stderr
  }

  /** Runs the command that a remedy ends with, in a shell. */
  function follow(remedy: string, folder: string): void {
    const [, line] = /start a new run with it: (.*)/.exec(remedy) ?? assert.fail(remedy)
    const { status, stderr } = spawnSync(`${line} --out ${folder}`, {
      cwd: place.folder,
      shell: true,
      encoding: 'utf8',
    })
    assert.equal(status, 0, stderr)
  }

  before(async () => {
    for (const name of ['web', 'code']) {
      const lines = Array.from(
        { length: 1_500 },
        (_, i) => `{"text": "${name} ${i * 7919} follows ${i ** 2} geese."}\n`,
      )
      writeFileSync(join(place.folder, `${name}.jsonl`), lines.join(''))
    }
    const set = ['run.model.preset=nano', 'run.localSteps=2', 'run.stop.versions=2', 'clusters.1={name: far}']
    await works(
      ...['up', 'solo', '--corpus', 'web.jsonl=0.7,code.jsonl=0.3', '--out', 'run', '--threads', '1'],
      ...set.flatMap((one) => ['--set', one]),
    )
  })
  after(() => place.leave())

  it('takes its own weights in any scale as no change', async () => {
    await works(...resume, '--corpus', 'web.jsonl=7,code.jsonl=3')
    assert.equal(genesisIn('run').continues, undefined)
  })

  it('goes on with other weights as a next stage, unless the rest of the command is refused', async () => {
    cpSync(join(place.folder, 'run'), join(place.folder, 'mixed'), { recursive: true })
    const other = ['up', '--resume', '--out', 'mixed', '--corpus', 'web.jsonl=0.2,code.jsonl=0.8']
    await refused([...other, '--set', 'run.seed=2'], /cannot be changed/)
    await refused([...other, '--checkpoint', '1'], /give --checkpoint one of: 2/)
    assert.deepEqual(genesisIn('mixed'), genesisIn('run'))
    assert.match((await works(...other)).stderr, /as stage 2, but it had finished/)
    const { stdout } = await works(...other, '--stop-after', '4')
    assert.match(stdout, /version 4 of 4/)
    const [, first] = /"type":"validated","version":0,"loss":([\d.]+)/.exec(read('run', 'events.jsonl'))!
    assert.doesNotMatch(stdout, new RegExp(`validation loss +${Number(first).toFixed(3)}`))
    assert.match(
      stdout,
      /changes +stage 2, after version 2: data: web.jsonl 70 %, code.jsonl 30 % -> web.jsonl 20 %/,
    )
    const listed = (await works('runs')).stdout
    assert.match(listed, /mixed/)
    assert.doesNotMatch(listed, /mixed.* -> /)
  })

  it('answers --from with the command that goes back, or with one that starts from that model', async () => {
    const checkpoint = join('run', 'checkpoints', 'version-000002.safetensors')
    await refused(
      [...resume, '--from', checkpoint],
      /go back to that version: .* up --resume --out run --checkpoint 2/,
    )
    follow(await refused([...resume, '--from', 'run'], /--from has no effect/), 'back')
    assert.deepEqual(genesisIn('back').data, genesisIn('run').data)
    await refused([...resume, '--set', `run.warmStart=${checkpoint}`], /run.warmStart has no effect/)
    await works('up', '--resume', '--out', 'back', '--from', 'run')
    await refused(['up', '--checkpoint', '2'], /--checkpoint continues an existing run/)
  })

  it('refuses another outer step, and gives a command that keeps its dataset, clusters and budget', async () => {
    follow(
      await refused([...resume, '--set', 'run.outer.momentum=0.9'], /leaves that to the recipe/),
      'slower',
    )
    const [before, after] = ['run', 'slower'].map(genesisIn)
    assert.ok(after.run.given?.includes('outer.momentum'))
    assert.ok(after.warmStart !== undefined && after.reading !== undefined)
    assert.deepEqual(
      [after.data, after.clusters, after.run.stop],
      [before.data, before.clusters, before.run.stop],
    )
  })

  it('refuses another shape, and gives a command that trains it from scratch', async () => {
    follow(await refused([...resume, '--set', 'run.model.layers=3'], /cannot be changed/), 'deeper')
    assert.deepEqual([genesisIn('deeper').run.model.layers, genesisIn('deeper').warmStart], [3, undefined])
  })

  it('gives a model that trains on the built-in stories only if that is asked for', async () => {
    await works('export', 'run', '--out', 'exported')
    cpSync(
      join(place.folder, 'run', 'checkpoints', 'version-000002.safetensors'),
      join(place.folder, 'loose.safetensors'),
    )
    const short = ['--set', 'run.localSteps=2', '--stop-after', '1', '--threads', '1']
    for (const model of ['run', 'loose.safetensors', 'exported'])
      await refused(['up', '--from', model, '--out', 'stories', ...short], /would train on the built-in data/)
    assert.ok(!existsSync(join(place.folder, 'stories')))
    await refused(['lab', 'solo', '--from', 'run'], /would train on the built-in data/)

    await works('up', '--from', 'run', '--corpus', 'builtin', '--out', 'stories', ...short)
    await works('export', 'stories', '--out', 'stories-exported')
    await works('up', '--from', 'stories', '--set', 'run.data.heldOut=0.1', ...short)
    await works('up', '--from', 'stories-exported', ...short)
  })

  it('is not founded with columns or a speaker that its dataset lacks', async () => {
    const solo = ['up', 'solo', '--set', 'run.model.preset=nano']
    await refused(
      [...solo, '--column', 'story'],
      /--column has no effect, because the run trains on the built-in/,
    )
    await refused([...solo, '--corpus', place.text(), '--column', 'story'], /the dataset has no columns/)
    await refused([...solo, '--corpus', 'web.jsonl', '--speaker', 'Ada'], /no WhatsApp chat/)
  })
})
