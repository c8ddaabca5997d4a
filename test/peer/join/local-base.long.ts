// How peers that join a run with adapters get its base.
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { HubServer } from '../../data/hub/hub-server.js'
import { endless, Nest, tinySwarm } from '../peers.js'
import { baseModel, saveModel } from '../pretrained/model-folder.js'

describe('The base of a run with adapters', () => {
  const nest = new Nest(8)
  const given = process.env
  const engine = 'onnx-cpu'
  beforeEach(() => nest.open())
  afterEach(async () => {
    process.env = given
    await nest.close()
  })

  it('comes from Hugging Face, or else from members, and never to a holder', async () => {
    const folder = await saveModel(nest.folder('model'), baseModel)
    const files = Object.fromEntries(
      readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]),
    )
    const hub = new HubServer({
      name: 'geese/tiny',
      isModel: true,
      revisions: { main: 'd'.repeat(40) },
      files,
    })
    const HF_ENDPOINT = await hub.open()
    const cacheOf = (machine: string, part: string) => join(nest.folder(`${machine}-cache`), 'skein', part)
    const on = (machine: string, more = {}) => {
      const XDG_CACHE_HOME = nest.folder(`${machine}-cache`)
      process.env = { ...given, HF_ENDPOINT, XDG_CACHE_HOME, HF_HOME: XDG_CACHE_HOME, ...more }
    }
    const swarm = tinySwarm({
      ...{ warmStart: 'hf://geese/tiny', model: { kind: 'llama', preset: 'nano' }, adapter: { baseBits: 4 } },
      data: { shards: 4, heldOut: 0.1, tokenizer: join(folder, 'tokenizer.json') },
      ...endless,
    })
    try {
      on('home')
      const anser = nest.start({ name: 'anser', founder: true, swarm, engine })
      const bootstrap = [(await anser.next('listening')).addresses[0]]
      await anser.next('applied')
      on('near')
      await nest.start({ name: 'branta', bootstrap, engine }).next('contributed')
      on('far', { HF_HUB_OFFLINE: '1' })
      const cygnus = nest.start({ name: 'cygnus', bootstrap, engine })
      await cygnus.next('contributed')
      assert.match(cygnus.of('warning')[0].message, /base model from members instead/)
      on('keeper')
      await nest.start({ name: 'dora', bootstrap, role: 'holder' }).next('run-started')
    } finally {
      await hub.close()
    }
    const bases = (machine: string) => readdirSync(cacheOf(machine, 'bases'))
    assert.equal(bases('home').length, 1)
    for (const machine of ['near', 'far']) assert.deepEqual(bases(machine), bases('home'))
    assert.deepEqual([cacheOf('near', 'models'), cacheOf('keeper', 'bases')].map(existsSync), [true, false])
    assert.ok(!existsSync(join(nest.folder('anser'), 'checkpoints', 'base.bin')))
  })
})
