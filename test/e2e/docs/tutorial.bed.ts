// Follows the tutorial in an empty folder, with the installed package, the real model and Ollama. Every command runs as
// printed, and has to give the output that the page shows, apart from its numbers.
import assert from 'node:assert/strict'
import { appendFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { type Running, realMain, run } from '../../cli/processes.js'
import { programOf, whyNoProgram } from '../reference/programs.js'
import { shell } from './installed.js'
import { blocksIn, tutorial, typedIn } from './pages.js'
import { succeeds } from './shell.js'

/** A pattern for each line of the page's output, in which `...` stands for any text. */
const patternsFor = (block: string): RegExp[] =>
  typedIn(block).map((line) => {
    const literal = line.trim().replace(/[()[\]?*+|.]/g, '\\$&')
    return new RegExp(
      literal
        .replaceAll('\\.\\.\\.', '.*')
        .replace(/\d+(\\\.\d+)?/g, '[\\d.]+')
        .replace(' steps of', ' steps? of')
        .replace(/ +/g, ' +'),
    )
  })

describe('The tutorial with the published model', function () {
  this.timeout(30 * 60_000)
  const [, example, train, test, invite, accept, ollama, ...unknown] = blocksIn(tutorial, 'sh').map(typedIn)
  const [written, trained, tested, invited, joined, answered] = blocksIn(tutorial, 'text').map(patternsFor)
  const [mine, friends] = ['mine', 'friends'].map((whose) => join(shell.home, 'tutorial', whose))

  const start = (line: string, folder = mine): Running =>
    shell.start(`HF_HUB_OFFLINE=1 exec ${line.replace(/^ollama /, `'${programOf('ollama')}' `)}`, folder)

  async function assertPrints(lines: readonly string[], expected: readonly RegExp[]): Promise<string> {
    let output = ''
    for (const line of lines) {
      const running = start(line)
      await succeeds(running)
      output += (await running.ended).stdout
    }
    for (const pattern of expected) assert.match(output, pattern)
    return output
  }

  before(async function () {
    assert.deepEqual(unknown, [], 'the page has commands that this test does not run')
    for (const folder of [mine, friends]) mkdirSync(folder, { recursive: true })
    // The terminal has no route to the hub, so the model is first downloaded into the cache that it shares.
    const { code, stderr } = await run(realMain, ['export', /hf:\S+/.exec(train[0])![0]], shell.home)
    if (code !== 4) return assert.equal(code, 0, stderr)
    console.log(`    skipped, the model cannot be fetched here: ${stderr}`)
    this.skip()
  })
  afterEach(() => shell.interrupt())

  it('writes the dataset', () => assertPrints(example, written))

  it('fine-tunes without a warning', async () =>
    assert.doesNotMatch(await assertPrints(train, trained), /warning/))

  it('answers most of the test questions', async () => {
    const output = await assertPrints(test, tested)
    assert.ok(Number(/(\d+) of 40/.exec(output)?.[1]) >= 28, output)
  })

  it('trains with a second peer', async () => {
    const founder = start(invite[0])
    const [ticket] = /skein1\w+/.exec(await founder.shows(invited[0]))!
    const friend = start(accept[0].replace('skein1...', ticket), friends)
    await Promise.all([friend.shows('enters run'), ...joined.map(founder.shows)])
  })

  it('answers in Ollama', async () => {
    assert.equal(whyNoProgram('ollama'), null)
    const server = `env HOME='${shell.home}' OLLAMA_NO_CLOUD=1 '${programOf('ollama')}' serve 2>&1`
    await start(server).shows('Listening on')
    const [exporting, ...asking] = ollama
    await succeeds(start(exporting))
    // Ollama would sample with a random seed.
    appendFileSync(join(mine, 'runs/finetune/export/Modelfile'), '\nPARAMETER seed 1\n')
    await assertPrints(asking, answered)
  })
})
