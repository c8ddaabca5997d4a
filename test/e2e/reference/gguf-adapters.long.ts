// In llama.cpp, a base with `--lora` predicts the same as the merged model, by the commands that the export prints.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { writePeft } from '../../../src/peer/pretrained/peft.js'
import { decoderOf, openPretrained, writePretrained } from '../../../src/peer/pretrained/pretrained.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { Workplace } from '../../cli/processes.js'
import { baseModel, saveModel, wholeModel } from '../../peer/pretrained/model-folder.js'
import { shaken } from '../../training/model/with-adapters.js'
import { logProbabilitiesAfter, programOf, serveGguf, whyNoProgram } from './programs.js'

const sizes = { preset: 'nano', width: 64, layers: 2, heads: 4, context: 64 }
const llama = { ...sizes, kind: 'llama', keyHeads: 2, hidden: 96 }
const models = {
  llama,
  qwen2: { ...llama, variant: 'qwen2' },
  qwen3: { ...llama, variant: 'qwen3', headSize: 32 },
  gpt2: { ...sizes, kind: 'gpt' },
}

/** At this rank, B too is written in 8 bits. */
const adapter = adapterSchema.parse({ rank: 32, alpha: 24 })

/** In nats: the largest difference that rounding explains. */
const tolerances = { f16: 0.02, q8_0: 0.25 }

describe('Adapters for llama.cpp', function () {
  this.timeout(600_000)
  const place = new Workplace()
  const at = (...names: string[]) => join(place.folder, ...names)
  let vocabulary: number
  async function skein(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await place.run(...args)
    assert.equal(code, 0, stderr)
    return stdout
  }

  before(async function () {
    const reason = whyNoProgram('llama.cpp')
    if (reason !== null) {
      console.log(`    skipped, no llama.cpp here: ${reason}`)
      this.skip()
    }
    const given = await openPretrained(await saveModel(at('tokens'), baseModel))
    const speech = { tokenizer: given.tokenizer! }
    vocabulary = given.vocabulary
    for (const [name, choice] of Object.entries(models)) {
      const model = modelSchema.parse(choice)
      const [weights, theta] = [undefined, adapter].map((one) =>
        shaken(architectureOf(model, { vocabulary }, one)),
      )
      await writePretrained(at(`${name}-base`), wholeModel(model, vocabulary, weights), speech)
      await writePeft(
        at(name),
        { adapter, theta },
        decoderOf(model, vocabulary),
        { name: `${name}-base` },
        speech,
      )
    }
  })
  after(() => place.remove())

  /** Of every token after a text, by id. */
  async function logProbabilities(file: string, ...options: string[]): Promise<number[]> {
    const server = await serveGguf(file, ...options)
    try {
      return await logProbabilitiesAfter(server, 'The wren is on the moor.', vocabulary)
    } finally {
      await server.stop()
    }
  }

  const cases = [...Object.keys(models).map((name) => [name, 'f16'] as const), ['llama', 'q8_0'] as const]
  for (const [name, precision] of cases)
    it(`of a ${name} in ${precision} turn its base into the merged model`, async () => {
      const printed = await skein('export', name, '--adapter', '--gguf', precision)
      const [, toWrite] = / (export .*--base.*)/.exec(printed) ?? assert.fail(printed)
      const [, options, base, lora, text] =
        /llama-completion (-m (\S+) --lora (\S+) .*) -p ["'](.*)["']/.exec(printed) ?? assert.fail(printed)
      await skein(...toWrite.split(' '))
      const words = [...options.split(' '), '-p', text, '-t', '1']
      await promisify(execFile)(programOf('llama.cpp', 'llama-completion'), words, { cwd: place.folder })

      await skein('export', name, '--gguf')
      const merged = await logProbabilities(at(name, 'export', 'model-f16.gguf'))
      const distance = (other: number[]) => Math.max(...other.map((one, id) => Math.abs(one - merged[id])))
      const [adapted, bare] = [
        distance(await logProbabilities(at(base), '--lora', at(lora))),
        distance(await logProbabilities(at(base))),
      ]
      assert.ok(adapted < tolerances[precision] && bare > 1, `${adapted} nats with adapters, ${bare} without`)
    })
})
