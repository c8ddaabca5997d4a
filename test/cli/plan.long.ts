// `skein plan` with small swarm files.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { CrowdPlan } from '../../src/lab/experiments/crowd-plan.js'
import { parseSwarmFile } from '../../src/protocol/swarmfile/parse.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

const three = `name: three
run: { startPeers: 4, stop: { versions: 8 } }
clusters: [{ name: a }, { name: b }, { name: c }]
links: [{ between: [a, b], bytesPerSecond: 1000000 }]
devices: { count: 3 }
`

const slow = `name: slow
run: { model: { preset: nano }, startPeers: 2, stop: { versions: 8 } }
clusters: [{ name: a }]
links: [{ within: a, bytesPerSecond: 1 }]
devices: { count: 2, secondsPerStep: [0.01] }
`

const recipe = `name: recipe
run: { recipe: auto, model: { preset: nano }, startPeers: 2, stop: { steps: 24000 } }
clusters: [{ name: a }, { name: b }]
links: [{ between: [a, b], bytesPerSecond: 100000000 }]
devices: { count: 2, secondsPerStep: [0.01] }
`

const crowd = `name: crowd
run: { recipe: auto, model: { kind: llama, width: 2048, layers: 20, heads: 16, keyHeads: 16, hidden: 5632, context: 2048 }, stop: { tokens: 1e12 } }
clusters: [{ name: a }]
links: [{ within: a, bytesPerSecond: 125000000 }]
devices: { count: 10000, secondsPerStep: [4] }
`

describe('skein plan', () => {
  const place = new Workplace()
  before(() => {
    writeFileSync(join(place.folder, 'three.yaml'), three)
    writeFileSync(join(place.folder, 'slow.yaml'), slow)
    writeFileSync(join(place.folder, 'crowd.yaml'), crowd)
    writeFileSync(join(place.folder, 'recipe.yaml'), recipe)
  })
  after(() => place.remove())

  it('rejects files that cannot run in virtual time, like skein lab', async () => {
    const { code, stderr } = await answer(['plan', 'three.yaml'], place)
    assert.notEqual(code, 0)
    assert.match(stderr, /line 2: run\.startPeers is 4, but the file has 3 peers/)
    assert.match(stderr, /line 4: links has no entry for a and c; add/)
  })

  it('calculates a run that no leader would admit, and says so', async () => {
    const { stdout } = await answer(['plan', 'crowd.yaml'], place)
    assert.match(stdout, /^crowd: 10000 peers, 1\S* parameters, on paper/)
    assert.match(stdout, /flat +int4 /)
    assert.match(stdout, /\n +100 +int4 /)
    assert.match(stdout, /a run admits at most 1000 members/)
  })

  it('calculates on request that a leader takes m b / W to receive a round', async () => {
    const { stdout } = await answer(['plan', 'slow.yaml', '--on-paper', '--json'], place)
    const { parameters, choices } = JSON.parse(stdout)
    assert.deepEqual([choices[0].codec, choices[0].lineSeconds], ['fp32', 2 * 4 * parameters])
  })

  it("prints the recipe's plan for a run from scratch, without a dataset", async () => {
    const devices = ['--set', 'peers=null', '--set', 'devices={count: 8, secondsPerStep: [0.4]}']
    const args = ['plan', 'pretrain', '--on-paper', ...devices]
    const { recipe } = JSON.parse((await answer([...args, '--json'], place)).stdout)
    assert.deepEqual(
      [recipe.optimizer, recipe.learningRate, recipe.batchTokens, recipe.warmupSteps],
      ['muon', 0.0042, 131_072, 824],
    )
    const { stdout } = await answer([...args, '--set', 'run.inner.batch=4'], place)
    assert.match(stdout, /batch .* 4 sequences per machine \(you set run\.inner\.batch\)/)
  })

  it('calculates that a leader receives one contribution for 16 machines of a cluster', async () => {
    const { stdout } = await answer(
      [
        'plan',
        'recipe.yaml',
        '--set',
        'devices.count=64',
        '--set',
        'run.outer.aggregate=true',
        '--on-paper',
        '--json',
      ],
      place,
    )
    const { choices }: CrowdPlan = JSON.parse(stdout)
    const [flat, two] = choices.filter(({ codec }) => codec === 'fp32')
    assert.deepEqual([two.layout, two.clusters, two.bytesIn], ['aggregated', 2, flat.bytesIn / 16])
  })

  it('goes by the rounds that a recipe chooses for the whole run, and leaves them to it', async () => {
    const { stdout } = await answer(['plan', 'recipe.yaml'], place)
    const [, chosen] = /H = (\d+) \(chosen by its recipe\)/.exec(stdout) ?? assert.fail(stdout)
    const [, taken] = /round +\S+ s, (\S+) steps/.exec(stdout) ?? assert.fail(stdout)
    assert.ok(Number(chosen) > 30 && Math.abs(Number(taken) / Number(chosen) - 1) < 0.2, stdout)
    assert.doesNotMatch(stdout, /run\.localSteps/)
  })

  const cases: [what: string, set: string[], shown: RegExp][] = [
    [
      'single gradients',
      [
        'run.inner.method=gradient',
        'run.localSteps=1',
        'devices.secondsPerStep=[10]',
        'links.0.bytesPerSecond=4e4',
      ],
      /localSteps=1 .*With single gradients, probing for faulty workers is off/s,
    ],
    [
      'a limit in steps',
      ['devices.count=4', 'links.0.bytesPerSecond=2e4'],
      /best: .*run\.outer\.aggregate=true/,
    ],
  ]
  for (const [what, own, shown] of cases)
    it(`recommends settings that combine with ${what}`, async () => {
      const set = ['run.recipe=off', ...own]
      const { stdout } = await answer(['plan', 'recipe.yaml', ...set.flatMap((one) => ['--set', one])], place)
      assert.match(stdout, shown)
      const [, best] = /\nbest: --set (.*)/.exec(stdout) ?? assert.fail(stdout)
      parseSwarmFile(recipe, 'recipe.yaml', [...set, ...best.replace(/['"]/g, '').split(' --set ')])
    })

  it('recommends nothing if the links are too slow, and says what rate would be enough', async () => {
    const { code, stdout } = await answer(['plan', 'slow.yaml'], place)
    assert.equal(code, 0)
    assert.match(stdout, /\nflat +fp32 +none *\n/)
    assert.match(
      stdout,
      /\nbest: none\. These links are too slow: .*\nlinks of .*B\/s would be enough for rounds of 30 steps\n/,
    )
  })
})
