// The ready-made swarms in peers/.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { parseSweep } from '../../../src/protocol/swarmfile/parse-sweep.js'

const folder = 'peers'
const text = (file: string) => readFileSync(`${folder}/${file}`, 'utf8')
const read = (file: string) => parseSwarmFile(text(file), file)

describe('The ready-made swarm files', () => {
  const files = readdirSync(folder).filter((file) => file.endsWith('.yaml'))

  it('include solo, trio and two-clusters', () => {
    for (const file of ['solo.yaml', 'trio.yaml', 'two-clusters.yaml']) assert.ok(files.includes(file), file)
  })

  for (const file of files)
    it(`can be parsed, sweeps included, and are named after their file: ${file}`, () =>
      assert.equal(`${parseSweep(new SwarmDocument(text(file), file), false).name}.yaml`, file))

  it('give trio three unequal peers in two clusters', () => {
    const { run, peers } = read('trio.yaml')
    assert.deepEqual(
      peers.map((peer) => peer.slowdown),
      [1, 1.5, 2.5],
    )
    assert.equal(new Set(peers.map((peer) => peer.cluster)).size, 2)
    assert.deepEqual([run.startPeers, run.stop], [3, { versions: 144 }])
  })

  it("leave everything to the recipe, unless they are a paper's experiment", () => {
    for (const name of ['solo', 'trio', 'two-clusters', 'storm', 'own-model']) {
      const { recipe, given } = read(`${name}.yaml`).run
      assert.deepEqual([recipe, given], ['auto', name === 'storm' ? ['inner.batch'] : []], name)
    }
  })

  it('put a slow link between two clusters of two peers each', () => {
    const { links, peers } = read('two-clusters.yaml')
    assert.equal(links.length, 1)
    assert.ok(links[0].latencyMs > 0)
    assert.deepEqual(
      [links[0].between ?? []]
        .flat()
        .map((cluster) => peers.filter((peer) => peer.cluster === cluster).length),
      [2, 2],
    )
  })
})
