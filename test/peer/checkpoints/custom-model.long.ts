// A run that trains a custom model: peers that join need its file, which is never sent to them.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { checksOf } from '../../../src/cli/output/doctor-checks.js'
import { examineModel } from '../../../src/peer/doctor/doctor.js'
import type { Fact } from '../../../src/peer/doctor/facts.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { contentOfModule } from '../../../src/training/model/custom/load.js'
import { endless, Nest, tinySwarm } from '../peers.js'

const counting = `
export const parameters = ({ vocabulary }) => ({ table: { shape: [vocabulary, vocabulary], deviation: 0.01 } })
export function logits(tf, { table }, tokens, { vocabulary }) {
  const [B, T] = tokens.shape
  return tf.reshape(tf.gather(table, tf.reshape(tokens, [B * T])), [B, T, vocabulary])
}`

describe('A run that trains a custom model', () => {
  const nest = new Nest(8)
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it("passes the doctor's check with the model's file, but not without it", async () => {
    const examined = async (module: string, ...places: string[]) => {
      const facts: Fact[] = []
      const asked = modelSchema.parse({ kind: 'own', module, preset: 'nano' })
      const model = await examineModel(asked, places, (fact) => facts.push(fact))
      const [{ ok, what, remedy }] = facts.flatMap(checksOf)
      return { module: model?.module, check: `${ok} ${what} ${remedy ?? ''}` }
    }
    const module = await nest.write('counting.mjs', counting)
    assert.equal((await examined(module, module)).module, module)
    assert.equal((await examined(contentOfModule(module), module)).module, module)
    const gone = await examined('gone.mjs', 'gone.mjs')
    assert.equal(gone.module, undefined)
    assert.match(gone.check, /^fail there is no model at gone\.mjs check run\.model\.module/)
    assert.match((await examined(contentOfModule(module))).check, /^fail .* was not told .* --model$/)
  })

  it('admits peers with the same file, continues with the stored copy, and refuses others with an explanation', async () => {
    const module = await nest.write('counting.mjs', counting)
    const model = { kind: 'own', module, preset: 'nano' }
    const swarm = tinySwarm({ model, ...endless })
    const anser = nest.start({ name: 'anser', founder: true, swarm, engine: 'onnx-cpu', slowdown: 40 })
    const bootstrap = [(await anser.next('listening')).addresses[0]]
    await anser.next('applied')

    const copy = await nest.write('copy.mjs', counting)
    const branta = nest.start({ name: 'branta', bootstrap, model: copy })
    await anser.next('applied', ({ worker }) => worker === 'branta')
    assert.ok(existsSync(runPaths(nest.folder('branta')).model))
    await branta.stop()
    const again = nest.start({ name: 'branta', bootstrap, resume: true })
    await again.next('contributed')

    const cygnus = nest.start({ name: 'cygnus', bootstrap })
    await assert.rejects(cygnus.ended, { kind: 'config', remedy: /look at what it does, .* --model/ })
    const other = await nest.write('other.mjs', `${counting}\n`)
    const corvus = nest.start({ name: 'corvus', bootstrap, model: other })
    await assert.rejects(corvus.ended, {
      kind: 'refused',
      message: /trains a different model from the one in .*other/,
    })
  })
})
