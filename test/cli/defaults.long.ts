// A run that chooses nothing gets the settings of `solo`, and a stored run keeps those that it was founded with.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createPeer } from '../../src/api/peer.js'
import { type Genesis, parseGenesis } from '../../src/protocol/swarmfile/genesis.js'
import { Workplace } from './processes.js'

const swarmWith = (run: object) => ({
  name: 'own',
  run: { model: { kind: 'llama', preset: 'nano' } as const, localSteps: 5, stop: { versions: 2 }, ...run },
  clusters: [{ name: 'home' }],
  peers: [{ name: 'wren', cluster: 'home' }],
})

/** What a file that chose neither the recipe nor its companions stood for, in the release that founded the run. */
const earlierDefaults = [
  { written: {}, meant: { recipe: 'off' } },
  { written: { recipe: 'auto' }, meant: { compression: { codec: 'fp32' }, apart: 'wait' } },
]

describe('The settings of a run', () => {
  let place: Workplace
  beforeEach(() => {
    place = new Workplace()
    place.text()
  })
  afterEach(() => place.leave())

  const inPlace = (...path: string[]) => join(place.folder, ...path)
  const genesisIn = (folder: string): Genesis =>
    parseGenesis(readFileSync(inPlace(folder, 'genesis.json'), 'utf8'))
  const write = (run: object) => writeFileSync(inPlace('own.yaml'), JSON.stringify(swarmWith(run)))

  async function up(...args: string[]) {
    const ended = await place.run('up', ...args, '--corpus', 'text.txt', '--threads', '1')
    assert.equal(ended.code, 0, ended.stderr)
    return ended
  }

  const embedded = (run: object, more: object = {}) =>
    createPeer({
      ...{ name: 'wren', swarm: swarmWith(run), folder: inPlace('embedded'), corpus: inPlace('text.txt') },
      ...{ threads: 1, ...more },
    }).outcome

  it('are those of solo for a file or an object that chooses no outer method', async () => {
    write({})
    const likeOwn = ['run.model.preset=nano', 'run.localSteps=5', 'run.stop.versions=2']
    await up('solo', '--out', 'solo', ...likeOwn.flatMap((one) => ['--set', one]))
    await up('own.yaml', '--out', 'own')
    await embedded({})
    for (const folder of ['own', 'embedded']) assert.deepEqual(genesisIn(folder).run, genesisIn('solo').run)
    const model = (folder: string) => place.run('eval', folder, '--corpus', 'text.txt', '--json')
    const [solo, own] = [await model('solo'), await model('own')].map(({ stdout }) => JSON.parse(stdout).loss)
    assert.ok(solo > 0)
    assert.equal(own, solo)
  })

  it('have a buffer of one for a single worker without the recipe', async () => {
    write({ recipe: 'off', stop: { versions: 9 } })
    const { stdout, stderr } = await up('own.yaml', '--out', 'own')
    assert.equal(genesisIn('own').run.outer.bufferSize, 1)
    assert.doesNotMatch(stdout + stderr, /bufferSize/)
  })

  for (const { written, meant } of earlierDefaults)
    it(`stay ${JSON.stringify(meant)} when it is resumed with a file that leaves them open`, async () => {
      write({ ...written, ...meant })
      await up('own.yaml', '--out', 'own')
      write(written)
      const { stdout, stderr } = await up('own.yaml', '--out', 'own', '--resume', '--stop-after', '3')
      assert.doesNotMatch(stderr, /swarm file has changed/)
      assert.match(stdout, /version 3/)

      await embedded({ ...written, ...meant })
      assert.equal((await embedded(written, { resume: true, stopAfter: 3 })).kind, 'finished')
    })
})
