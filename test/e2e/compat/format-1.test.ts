// Files stored by an earlier version still open: run folders, checkpoints and tickets. The samples are
// in format 1.
import assert from 'node:assert/strict'
import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { loadTrainedModel } from '../../../src/peer/checkpoints/trained-model.js'
import { parseStoredGenesis } from '../../../src/peer/upgrade/stored-genesis.js'
import { originOf } from '../../../src/protocol/swarmfile/genesis.js'
import { readTicket } from '../../../src/protocol/wire/ticket.js'
import { Nest } from '../../peer/peers.js'

const samples = fileURLToPath(new URL('test/e2e/compat/format-1/', packageRoot))
const read = (...path: string[]) => readFileSync(join(samples, ...path), 'utf8')

/** The ids by which members of these runs and their tickets refer to the runs. */
const ids = {
  finished: '54e93780fe69adda457d9ecc75ec34aebefdc225b0acbad1877b7b13f3a0c71c',
  'stopped-flat': '1988f37b1a69053af266efa586a61f55b01723b0d23beb80c27724eeade8ad00',
  'stopped-hierarchy': '928c8a5adf8de55d42e365cf059bd8a7df2cfb44498a43e307f7d7bf62fe44c6',
  'stopped-solo': 'ffeaf014ca93471073694472071c352f0c6745bd20f2e1b6a82688de013937d1',
}
const stopped = {
  run: '5d1445ef3dadd14876562f4fee5f71f84a61e66d4434f430e627747d132c2bcf',
  version: 9,
  digest: '5e6f44cadd06240e67b6f6671f2bdea6fb807e51fbcd2e2f16a05ce1d47e70b5',
}

describe('Data stored in format 1', () => {
  it('has the same run ids, whatever keys the configuration has gained since', () => {
    const found = readdirSync(join(samples, 'genesis')).map((name) => [
      name.replace('.json', ''),
      originOf(parseStoredGenesis(read('genesis', name)), sha256),
    ])
    assert.deepEqual(Object.fromEntries(found), ids)
  })

  it('includes a ticket that leads to its run', () => {
    const { run, name, addresses, invitation } = readTicket(read('ticket.txt'))
    assert.deepEqual([run, name, addresses.length], [stopped.run, 'old', 1])
    assert.equal(invitation?.chain.length, 1)
  })

  it('includes a usable model', async () => {
    const { name, theta, tokenizer } = await loadTrainedModel(join(samples, 'stopped'))
    assert.deepEqual([name, tokenizer.name], ['version 8', 'byte'])
    assert.ok(theta.length > 1_000)
  })

  describe('with a stopped run', () => {
    const nest = new Nest(8)
    before(() => nest.open())
    after(() => nest.close())

    it('goes on from its last state as a next stage, since its text is divided differently today', async () => {
      const folder = nest.folder('stopped')
      cpSync(join(samples, 'stopped'), folder, { recursive: true })
      const corpus = await nest.write('text.txt', 'one goose follows another. '.repeat(1_000))
      const anser = nest.start({
        name: 'anser',
        founder: true,
        folder,
        corpus,
        resume: true,
        stopAfter: stopped.version + 2,
      })
      assert.equal((await anser.ended).kind, 'finished')
      const { continues } = parseStoredGenesis(readFileSync(join(folder, 'genesis.json'), 'utf8'))
      assert.deepEqual([continues?.origin, anser.of('run-started')[0].stage], [stopped.run, 2])
      const held = anser.of('digest').find(({ version }) => version === stopped.version)
      assert.equal(held?.stateDigest, stopped.digest)
      assert.equal(anser.of('run-finished')[0].versions, stopped.version + 2)
    })
  })
})
