// A peer that holds the model for others and does not train.
import assert from 'node:assert/strict'
import { UserError } from '../../src/base/user-error.js'
import { latestCheckpoint } from '../../src/peer/checkpoints/checkpoints.js'
import { endless, Nest, ticketOf, tinySwarm } from './peers.js'

describe('A peer whose role is to hold the model', () => {
  const nest = new Nest()
  beforeEach(() => nest.open())
  afterEach(() => nest.close())
  const holder = { role: 'holder', corpus: null } as const

  it('needs no engine, leads when the others are gone, and provides the model and text to new peers', async () => {
    const anser = nest.start({ name: 'anser', founder: true, swarm: tinySwarm(endless) })
    const keeper = nest.start({ name: 'keeper', ...holder, ...(await ticketOf(anser)) })
    await keeper.next('digest', ({ version }) => version > 0)
    assert.deepEqual(await anser.stop(), { kind: 'stopped' })
    await keeper.next('leader', ({ leader }) => leader === 'keeper')
    const held = Math.max(...keeper.of('digest').map(({ version }) => version))

    const branta = nest.start({ name: 'branta', corpus: null, ...(await ticketOf(keeper)) })
    const { worker } = await keeper.next('applied', ({ version }) => version === held + 1)
    assert.equal(worker, 'branta')
    for (const type of ['engine', 'text', 'validated'] as const) assert.deepEqual(keeper.of(type), [], type)
    await branta.stop()
    await keeper.stop()
    assert.ok((await latestCheckpoint(`${nest.folder('keeper')}/checkpoints`)) !== null)
  })

  const refusal = async (ended: Promise<unknown>): Promise<string> => {
    const error = await ended.then(
      () => assert.fail('it was accepted'),
      (error: unknown) => error,
    )
    assert.ok(error instanceof UserError)
    return `${error.message}; ${error.remedy}`
  }

  it('cannot found a run', async () => {
    const founding = nest.start({ name: 'anser', founder: true, swarm: tinySwarm(), role: 'holder' })
    assert.match(await refusal(founding.ended), /founds the run.*let this one join/)
  })
})
