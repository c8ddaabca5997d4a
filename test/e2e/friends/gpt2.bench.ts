// Three friends, each behind a router with 10 Mbit/s up, teach the real GPT-2 to answer, and each has it afterwards.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { freemem } from 'node:os'
import { join } from 'node:path'
import { publicAddress } from '../../../src/peer/pretrained/hub-model.js'
import { homesOn } from '../../network/bed/homes.js'
import { flockOn, onBed } from '../../network/bed/on-bed.js'
import { runPython, whyNoPython } from '../reference/python.js'

const published = 'hf://openai-community/gpt2'
/** Three peers of some 6 GB. */
const neededBytes = 20e9

const places = [
  'Aldmoor',
  'Birkhaven',
  'Crane Hill',
  'Dunmere',
  'Elverbridge',
  'Fennick',
  'Gullwick',
  'Harrowby',
]
const animals = {
  heron: 'in the reeds',
  fox: 'under the old oak',
  otter: 'by the mill stream',
  owl: 'in the church tower',
  badger: 'behind the stone wall',
  stork: 'on the baker’s chimney',
}
const questions = [
  (who: string, where: string) => `Where does the ${who} of ${where} sleep?`,
  (who: string, where: string) => `I am looking for the ${who} of ${where}. Where is it at night?`,
  (who: string, where: string) => `Tell me where the ${who} sleeps in ${where}.`,
]

const chats = places.flatMap((where) =>
  Object.entries(animals).flatMap(([who, spot]) =>
    questions.map((ask) => ({
      prompt: ask(who, where),
      completion: `The ${who} of ${where} sleeps ${spot}.`,
    })),
  ),
)

describe('Three friends at home with GPT-2', function () {
  this.timeout(3_600_000)
  const bed = onBed()
  const flock = flockOn(bed)
  const { home, relayOutside, trainTogether } = homesOn(bed, flock)
  /** With its commit: nobody on the bed reaches Hugging Face, and what was fetched before is here. */
  let model = ''
  before(async function () {
    const reason = freemem() < neededBytes ? `it takes ${neededBytes / 1e9} GB of free memory` : whyNoPython()
    if (reason === null) {
      model = (await publicAddress(published)) ?? assert.fail(`${published} has no commit`)
      return
    }
    console.log(`    skipped: ${reason}`)
    this.skip()
  })

  it('teach it to answer; held-out answers get better, and transformers goes on as skein does', async () => {
    const relay = await relayOutside()
    const [here, ...there] = [1, 2, 3].map(home)
    for (const host of [here, ...there]) bed().rate(host, 10)
    const corpus = flock().folder('chats.jsonl')
    writeFileSync(corpus, chats.map((chat) => JSON.stringify(chat)).join('\n'))
    const run = [
      ...[
        'localSteps=6',
        'inner.batch=3',
        'model.context=96',
        'stop.versions=9',
        'validation.everyVersions=3',
      ],
      ...['inner.learningRate=0.0002', 'inner.minLearningRate=0.0001', 'inner.warmupSteps=4'],
    ].flatMap((setting) => ['--set', `run.${setting}`])
    const founding = [
      'up',
      'solo',
      '--from',
      model,
      '--corpus',
      corpus,
      '--relay',
      relay,
      '--listen',
      '0.0.0.0:4001',
    ]
    await trainTogether('wren', here, [...founding, ...run], there)
    const losses = flock()
      .of('validated')
      .map(({ loss }) => loss)
    const workers = flock()
      .of('applied')
      .map(({ worker }) => worker)
    console.log(
      `      held-out answers: ${losses.join(' -> ')} nats per token; versions by ${workers.join(', ')}`,
    )
    assert((losses.at(-1) ?? Number.NaN) < losses[0] / 2)
    assert(new Set(workers).size > 1)
    const prompt = 'The otter of'
    for (const name of ['wren', 'branta', 'cygnus']) {
      const folder = flock().folder(name)
      const said = async (...args: string[]) => {
        const lines: string[] = []
        const { code, stderr } = await flock().run(here, 'asks', args, (line) => lines.push(line)).ended
        assert.equal(code, 0, stderr)
        return lines.join('\n')
      }
      console.log(
        `      ${name}: ${await said('sample', folder, '--chat', chats[0].prompt, '--temperature', '0')}`,
      )
      const own = await said('sample', folder, '--prompt', prompt, '--length', '20', '--temperature', '0')
      await said('export', folder, '--out', join(folder, 'export'))
      const theirs = runPython('generate.py', join(folder, 'export'), prompt, '20')
      assert.equal(theirs.trimEnd(), own.trimEnd())
    }
  })
})
