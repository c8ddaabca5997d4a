// What a site reveals about its dataset, and what it gives to members that ask.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { CorpusCopy } from '../../../src/peer/dataset/fetched-corpus.js'
import { declared, loadOwnText, withoutText } from '../../../src/peer/dataset/site-dataset.js'
import { portableRun } from '../../../src/peer/join/founding.js'
import { whyNoBrowser } from '../../../src/peer/join/startup-tickets.js'
import { runFigures } from '../../../src/peer/setup.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { Workplace } from '../../cli/processes.js'

const file = `name: homes
run: { recipe: auto, data: { at: home } }
clusters: [{ name: one }]
peers: [{ name: anser, cluster: one }]`
const runWith = (...set: string[]) => parseSwarmFile(file, 'homes.yaml', set).run

describe("A site's dataset", () => {
  const place = new Workplace()
  after(() => place.remove())
  const loaded = (...set: string[]) =>
    loadOwnText(runWith(`run.data.corpus=${JSON.stringify(join(place.folder, place.text()))}`, ...set))

  it('is given to nobody who asks for it, in whatever parts', async () => {
    const { serve } = new CorpusCopy(withoutText((await loaded()).dataset), 1)
    for (const name of [{ kind: 'corpus' }, { kind: 'held-out' }, { kind: 'file-list' }] as const)
      assert.equal(await serve(name), null)
    assert.notEqual(await serve({ kind: 'tokenizer' }), null)
  })

  it('has a revision that changes with it, and that nobody else can compute', async () => {
    const revision = async (secret: number, ...set: string[]) => {
      const text = await loaded(...set)
      return declared(text, runFigures(text, text.dataset), Uint8Array.of(secret)).revision
    }
    assert.equal(await revision(1), await revision(1))
    assert.notEqual(await revision(1), await revision(2))
    assert.notEqual(await revision(1), await revision(1, 'run.data.tokenizer=gpt2'))
  })

  it('gets its least steps only from the founder of a fine-tune', async () => {
    const stepsWith = async (...set: string[]) => (await loaded(...set)).run.data.homeSteps
    assert.equal(await stepsWith('run.warmStart=model'), 150)
    assert.equal(await stepsWith('run.warmStart=model', 'run.data.homeSteps=0'), 0)
    assert.equal(await stepsWith(), undefined)
  })

  it("is not named in the run's settings, even if it is public", () => {
    const { data } = portableRun(runWith('run.data.corpus=hf://clinic/letters', 'run.data.column=diagnosis'))
    assert.doesNotMatch(JSON.stringify(data), /clinic|diagnosis/)
  })
})

describe('What a federated run does not support', () => {
  const cases = {
    'run.recipe=off': /set run\.recipe=auto/,
    'run.roundsAhead=1': /before a site's share is known/,
    'run.fragments={count: 2}': /sites may skip rounds/,
    'run.inner.method=gradient': /can be recovered from its gradient/,
    'run.validation.by=anser': /no site can validate for the others/,
    'run.merge=better': /merge: better .* no site can validate/,
    'run.data.tokens=100000': /every dataset to the same size/,
    'run.model={kind: mlp}': /only train language models/,
  }
  for (const [setting, reason] of Object.entries(cases))
    it(`is refused with its reason: ${setting}`, () => assert.throws(() => runWith(setting), reason))

  it('includes tabs', () => assert.match(whyNoBrowser({ run: runWith() }) ?? '', /a tab has none/))

  it('has no settings in other runs', () => {
    for (const setting of ['run.data.shares=equal', 'run.data.leastTokens=9', 'peers.0.corpus=a.txt'])
      assert.throws(() => runWith('run.data.at=null', setting), /only applies to a private run/)
  })
})
