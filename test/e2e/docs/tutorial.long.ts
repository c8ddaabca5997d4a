// Follows the tutorial in an empty folder, with the installed package, the real model and Ollama. Every command runs as
// printed, and has to give the output that the page shows, apart from its numbers.
import assert from 'node:assert/strict'
import { appendFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { recordsOfRun } from '../../../src/lab/report/run-records.js'
import { type RunRecord, recordsOf } from '../../../src/protocol/records.js'
import type { Running } from '../../cli/processes.js'
import { assertSameDigests, assertSameModels } from '../../peer/same-digests.js'
import { downloadOrSkip } from '../reference/hub.js'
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

/**
 * One peer or two give about 39 right answers. Two get wider margins, because their rounds depend on timing.
 */
const bounds = { alone: { answers: 33, drift: 0.25 }, together: { answers: 31, drift: 0.35 } }

function assertAnswers(evaluation: string, least: number): void {
  const answers = Math.round(0.4 * Number(/^contains the answer.* ([\d.]+) %/m.exec(evaluation)?.[1]))
  console.log(`      ${answers} of 40 answers are right`)
  assert.ok(answers >= least, evaluation)
}

function assertDrift(records: readonly RunRecord[], most: number): void {
  const { changed } = recordsOf(records, 'drift').at(-1) ?? assert.fail('the drift was not measured')
  console.log(`      the drift is ${changed.toFixed(3)}`)
  assert.ok(changed <= most, `the drift is ${changed}`)
}

describe('The tutorial with the published model', function () {
  this.timeout(30 * 60_000)
  const [, example, train, test, invite, accept, ollama, ...unknown] = blocksIn(tutorial, 'sh').map(typedIn)
  const [written, trained, tested, invited, joined, answered] = blocksIn(tutorial, 'text').map(patternsFor)
  const [mine, friends] = ['mine', 'friends'].map((whose) => join(shell.home, 'tutorial', whose))
  const [foundersRun, friendsRun] = [join(mine, 'runs/pair'), join(friends, 'runs/finetune')]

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
    await downloadOrSkip(this, /(?<=hf:\/\/)\S+/.exec(train[0])![0], shell.home)
  })
  afterEach(() => shell.interrupt())

  it('writes the dataset', () => assertPrints(example, written))

  it('fine-tunes without a warning', async () =>
    assert.doesNotMatch(await assertPrints(train, trained), /warning/))

  it('forgets little', async () =>
    assertDrift(await recordsOfRun(join(mine, 'runs/finetune')), bounds.alone.drift))

  it('answers most of the test questions', async () =>
    assertAnswers(await assertPrints(test, tested), bounds.alone.answers))

  /** Resolves once the second peer has contributed. */
  async function startPair(): Promise<readonly Running[]> {
    // The two share this machine. If each took all its cores, their threads would spin while they wait for each other.
    const founder = start(`${invite[0]} --threads 1`)
    const [ticket] = /skein1\w+/.exec(await founder.shows(invited[0]))!
    const friend = start(`${accept[0].replace('skein1...', ticket)} --threads 1`, friends)
    await Promise.all([friend.shows('enters run'), ...joined.map(founder.shows)])
    return [founder, friend]
  }

  it('trains with a second peer in int8, and both end with the same good model', async () => {
    await Promise.all((await startPair()).map(succeeds))
    const records = (await Promise.all([foundersRun, friendsRun].map(recordsOfRun))).flat()
    const [{ versions }] = recordsOf(records, 'run-finished')
    for (const name of ['wren', 'attic']) {
      const own = records.filter(({ peer }) => peer === name)
      assert.match(recordsOf(own, 'engine')[0].reason, /^int8 products/, name)
      assert.equal(recordsOf(own, 'digest').at(-1)?.version, versions, name)
    }
    // The leader promotes a joiner only if the run is long enough to pay for the snapshot, which depends on the machine's load.
    const { replica } = recordsOf(records, 'joined').findLast(({ name }) => name === 'attic')!
    console.log(`      attic ends as a ${replica ? 'replica' : 'worker'}`)
    if (replica) assertSameDigests(records)
    else assertSameModels(records)
    const evaluation = await assertPrints(
      [`skein eval '${friendsRun}' --corpus test.jsonl --metric short`],
      [],
    )
    assertAnswers(evaluation, bounds.together.answers)
    assertDrift(records, bounds.together.drift)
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
