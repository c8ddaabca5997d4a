// Commands replace only their own unchanged output, and never leave parts of two versions.

import assert from 'node:assert/strict'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  watch,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { Workplace } from './processes.js'

describe('Output', () => {
  const place = new Workplace()
  after(() => place.leave())
  const at = (path: string) => join(place.folder, path)
  const textOf = (path: string) => readFileSync(at(path), 'utf8')
  const contentsOf = (folder: string) =>
    Object.fromEntries(
      readdirSync(at(folder))
        .filter((name) => !name.startsWith('.'))
        .map((name) => [name, readFileSync(join(at(folder), name), 'base64')]),
    )
  function writeMine(path: string): void {
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), 'mine')
  }
  const succeed = (line: string) => place.succeed(...line.split(' '))
  /** The command has to refuse, keep the file, and work once the file is moved as it advises. */
  async function keeps(path: string, line: string): Promise<void> {
    writeMine(path)
    const { code, stderr } = await place.run(...line.split(' '))
    assert.notEqual(code, 0)
    assert.ok(stderr.includes(`move ${join(path)} elsewhere`), stderr)
    assert.equal(textOf(path), 'mine')
    renameSync(at(path), at('moved'))
    await succeed(line)
  }

  before(async () => {
    const keys = [
      'model.preset=nano',
      'stop.versions=2',
      'checkpoints.everyVersions=1',
      'validation.batches=1',
    ]
    await succeed(
      `up solo --corpus ${place.text()} --out run --threads 1 --set run.${keys.join(' --set run.')}`,
    )
  })

  it("of an export leaves the user's folder of that name alone", async () => {
    cpSync(at('run/checkpoints/version-000002.safetensors'), at('project/m.safetensors'))
    await keeps('project/export/config.json', 'export project/m.safetensors')
  })

  it('of an export has both formats of one version, and nothing of another', async () => {
    const usage = await succeed('export run --checkpoint 1 --gguf')
    assert.match(usage, /-m run.export.model-f16\.gguf /)
    await succeed('export run --checkpoint 1')
    assert.ok(['model-f16.gguf', 'model.safetensors'].every((name) => name in contentsOf('run/export')))
    await succeed('export run --checkpoint 2')
    await succeed('export run --checkpoint 2 --out second')
    assert.deepEqual(contentsOf('run/export'), contentsOf('second'))
  })

  it('of an export keeps an edited model card', () => keeps('run/export/README.md', 'export run --gguf'))

  it("of an export never stands beside the user's quantized copy of another version", () =>
    keeps('run/export/run-q4_k_m.gguf', 'export run --checkpoint 1'))

  it('of a killed export is no mixture, and does not hinder the next', async () => {
    const first = contentsOf('run/export')
    const killed = place.start('export', 'run', '--checkpoint', '2')
    const watcher = watch(at('run/export'), () => killed.process.kill('SIGKILL'))
    await killed.ended
    watcher.close()
    const left = Object.entries(contentsOf('run/export'))
    assert.ok(
      [first, contentsOf('second')].some((one) => left.every(([name, content]) => one[name] === content)),
    )
    await succeed('export run --checkpoint 2')
    assert.deepEqual(readdirSync(at('run/export')).sort(), readdirSync(at('second')).sort())
  })

  it("of `tokenizer train` replaces its own tokenizer, but not the user's", async () => {
    await keeps('tokenizer.json', 'tokenizer train text.txt --vocabulary 258')
    const first = textOf('tokenizer.json')
    await succeed('tokenizer train text.txt --vocabulary 260')
    assert.notEqual(textOf('tokenizer.json'), first)
  })

  it("of a report keeps the user's table and plots", async () => {
    writeMine('paper/plots/speedup.svg')
    await keeps('paper/table.md', 'report run --out paper')
    assert.equal(textOf('paper/plots/speedup.svg'), 'mine')
  })

  it('of a bench is checked before anything is measured', async () => {
    writeMine('results.json')
    const { stderr } = await place.run('bench', 'failover', '--out', 'results.json')
    assert.match(stderr, /move results\.json elsewhere/)
  })

  it("of a peer that is ended before its run begins is discarded without the user's swarm files", async () => {
    writeMine('work/peers/mine.yaml')
    const waiting = place.start(
      'peer',
      place.swarm(['ada', 'bob'], 'run: { membership: open }'),
      '--name',
      'bob',
      '--out',
      'work',
      '--listen',
      '127.0.0.1',
      '--json',
    )
    await waiting.shows('"type":')
    // Both signals are pending when it wakes up, so the second ends it by force.
    for (const signal of ['SIGSTOP', 'SIGINT', 'SIGTERM', 'SIGCONT'] as const) waiting.process.kill(signal)
    await waiting.ended
    assert.equal(textOf('work/peers/mine.yaml'), 'mine')
  })

  it('of a lab does not go to a folder that merely has a lab.json', async () => {
    writeMine('experiments/lab.json')
    const { stderr } = await place.run('lab', 'solo', '--out', 'experiments')
    assert.match(stderr, /contains something other than a lab's runs/)
    assert.deepEqual([textOf('experiments/lab.json'), existsSync(at('experiments/trials'))], ['mine', false])
  })
})
