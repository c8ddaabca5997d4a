// Custom language models: their loss, gradient and texts, and the errors for invalid files.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as tf from '@tensorflow/tfjs-core'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { requireFiniteStart } from '../../../src/training/engine/checks/finite-start.js'
import { refuseLookahead } from '../../../src/training/engine/checks/lookahead.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerEngine } from '../../../src/training/engine/eager/eager.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { TextReader } from '../../../src/training/engine/generation/text-reader.js'
import { sizesOf } from '../../../src/training/model/config.js'
import { customModel } from '../../../src/training/model/custom/custom.js'
import type { CustomModule } from '../../../src/training/model/custom/exports.js'
import { customModule, loadCustomModel } from '../../../src/training/model/custom/load.js'
import { type Model, unpack } from '../../../src/training/model/model.js'
import { lossAndGradients } from '../../../src/training/model/step.js'
import { made, onBackend, relativeDifference } from './backend.js'

const config = sizesOf({ preset: 'nano', width: 5, context: 6 }, 11)
const { vocabulary: V, width: D, context: T } = config

/** Computes logits from the mean of all tokens so far. */
const module: CustomModule = {
  file: 'model.mjs',
  parameters: () => ({ embedding: { shape: [V, D], deviation: 1 }, bias: { shape: [V], value: 0.5 } }),
  logits: (_, { embedding, bias }, tokens) => {
    const [B] = tokens.shape
    const x = tf.reshape(tf.gather(embedding, tf.reshape(tokens, [-1])), [B, T, D])
    const until = tf.tensor2d(
      Array.from({ length: T * T }, (_, i) => Number(i % T <= Math.floor(i / T))),
      [T, T],
    )
    const means = tf.div(tf.matMul(tf.tile(tf.expandDims(until, 0), [B, 1, 1]), x), T)
    const flat = tf.matMul(tf.reshape(means, [B * T, D]), tf.transpose(embedding) as tf.Tensor2D)
    return tf.reshape(tf.add(flat, bias), [B, T, V])
  },
}

describe('A custom model', () => {
  onBackend('cpu')

  const model = customModel(config, module)
  const ids = (length: number) => Array.from(made(length, 3), (x) => Math.floor(((x + 1) / 2) * V))
  const parameters = () => unpack(tf.tensor1d(model.initial(1)), model.layout)

  it('starts with the values that its file defines, which depend only on the seed', () => {
    assert.deepEqual(model.initial(7), model.initial(7))
    assert.deepEqual(Array.from(model.initial(7).subarray(V * D)), new Array(V).fill(0.5))
    assert.equal(model.layout.decayed, V * D)
  })

  it('uses the mean cross-entropy of its logits as its loss, with the matching gradient', () => {
    const rows = tf.tensor2d(ids(2 * (T + 1)), [2, T + 1], 'int32')
    const { loss, gradients } = lossAndGradients(parameters(), rows, model)
    const named = model.layout.tensors.map(({ name }) => name)
    const plain = (...leaves: tf.Tensor[]) => {
      const given = Object.fromEntries(leaves.map((leaf, i) => [named[i].replace('model.', ''), leaf]))
      const logits = tf.reshape(module.logits(tf, given, tf.slice(rows, [0, 0], [2, T]), config), [2 * T, V])
      const targets = tf.oneHot(tf.reshape(tf.slice(rows, [0, 1], [2, T]), [2 * T]), V)
      return tf.mean(
        tf.sub(tf.logSumExp(logits, 1), tf.sum(tf.mul(tf.cast(targets, 'float32'), logits), 1)),
      ) as tf.Scalar
    }
    const leaves = named.map((name) => parameters()[name])
    const expected = tf.valueAndGrads(plain)(leaves)
    assert.ok(relativeDifference(loss.dataSync(), expected.value.dataSync()) < 1e-6)
    for (const [i, gradient] of gradients.entries())
      assert.ok(relativeDifference(gradient.dataSync(), expected.grads[i].dataSync()) < 1e-5, named[i])
    assert.ok(relativeDifference(model.evaluate(parameters(), rows).loss.dataSync(), loss.dataSync()) < 1e-6)
  })

  it('continues a text as if it read all of it at once', async () => {
    const p = parameters()
    const reader = new TextReader(model.text!, async ({ tokens, places, last, memory }) => {
      const { logits, kept } = model.text!.forwardWithCache(p, {
        tokens: tf.tensor1d(tokens, 'int32'),
        places: tf.tensor1d(places, 'int32'),
        last: tf.tensor1d(last, 'int32'),
        memory: { text: tf.tensor3d(memory.text, [1, T, 1]) },
      })
      return {
        logits: logits.dataSync() as Float32Array,
        kept: { text: kept.text.dataSync() as Float32Array },
      }
    })
    const text = ids(T)
    const whole = module.logits(
      tf,
      { embedding: p['model.embedding'], bias: p['model.bias'] },
      asRow(text),
      config,
    )
    const at = (place: number) => tf.slice(tf.reshape(whole, [T, V]), [place, 0], [1, V]).dataSync()
    for (const length of [2, 3, T, 4])
      assert.ok(
        relativeDifference(await reader.nextLogits(text.slice(0, length)), at(length - 1)) < 1e-6,
        `${length}`,
      )
  })

  const asRow = (text: readonly number[]) => tf.tensor2d([...text], [1, T], 'int32')

  it('is refused if it sees the tokens that it has to predict', async () => {
    const peeking: CustomModule = {
      ...module,
      logits: (tf, { embedding, bias }, tokens) => {
        const x = tf.gather(embedding, tf.reshape(tokens, [-1]))
        const mean = tf.reshape(tf.mean(x, 0), [1, D])
        const logits = tf.add(tf.matMul(tf.add(x, mean), embedding as tf.Tensor2D, false, true), bias)
        return tf.reshape(logits, [...tokens.shape, V])
      },
    }
    const engineOf = async (one: Model) =>
      eagerEngine(await openBackend('cpu', 1), one, innerSchema.parse({}))
    await refuseLookahead(await engineOf(model), model, 'model.mjs')
    const wrong = customModel(config, peeking)
    await assert.rejects(refuseLookahead(await engineOf(wrong), wrong, 'model.mjs'), {
      message: /model\.mjs sees the tokens that it should predict/,
    })
  })

  const rows = () => tf.tensor2d(ids(T + 1), [1, T + 1], 'int32')

  it('is refused if its logits have the wrong shape', () => {
    const wrong: Model = customModel(config, { ...module, logits: (_, { bias }) => bias })
    assert.throws(() => wrong.loss(parameters(), rows()), /logits have the shape \[11\], not \[1,6,11\]/)
  })

  it('is refused if it returns no logits', () => {
    const given = (logits: unknown) => {
      const wrong: Model = customModel(config, { ...module, logits: () => logits as tf.Tensor })
      return () => wrong.loss(parameters(), rows())
    }
    assert.throws(given(undefined), /model\.mjs returns undefined as its logits, not a tensor/)
    assert.throws(given(Promise.resolve()), /model\.mjs returns a promise as its logits/)
  })

  it('is refused with the names of parameters that no logit depends on', () => {
    const shape = [2]
    const wrong = customModel(config, {
      ...module,
      parameters: () => ({ ...module.parameters(config), spare: { shape }, other: { shape } }),
    })
    const named = () => unpack(tf.tensor1d(wrong.initial(1)), wrong.layout)
    assert.throws(() => lossAndGradients(named(), rows(), wrong), {
      kind: 'config',
      message: /model\.mjs has logits that do not depend on the parameters spare, other/,
    })
  })

  it('is reported together with the parameters whose shapes do not fit', () => {
    const wrong = customModel(config, {
      ...module,
      logits: (_, p) => tf.concat([p.embedding, tf.zeros([1, 3])]),
    })
    assert.throws(() => wrong.loss(parameters(), rows()), /\(parameter embedding is \[11,5\]\)$/)
  })

  it('is refused if its initial loss or gradient is not finite', async () => {
    const failing = async (logits: CustomModule['logits']) => {
      const wrong = customModel(config, { ...module, logits })
      const engine = await eagerEngine(await openBackend('cpu', 1), wrong, innerSchema.parse({}))
      const session = engine.train(wrong.initial(1), freshInner(wrong.layout.size))
      const tokens = Int32Array.from(ids(T + 1))
      try {
        await requireFiniteStart(session, tokens, await session.step(tokens, 0), wrong)
      } finally {
        session.dispose()
      }
    }
    const ours = (p: Readonly<Record<string, tf.Tensor>>, tokens: tf.Tensor2D) =>
      module.logits(tf, p, tokens, config)
    await failing((_, p, tokens) => ours(p, tokens))
    await assert.rejects(
      failing((_, p, tokens) => tf.log(tf.sub(ours(p, tokens), 100))),
      /model\.mjs has a loss of NaN with its initial parameters/,
    )
    await assert.rejects(
      failing((_, p, tokens) => {
        const bias = tf.sqrt(tf.sub(p.bias, 0.5))
        return tf.add(ours({ ...p, bias: tf.zeros([V]) }, tokens), bias)
      }),
      /model\.mjs has a gradient that is not finite in bias, with its initial parameters/,
    )
  })
})

// Kept out of the suite above, because TensorFlow.js leaks the tensors of a gradient that fails.
describe('An operation in a custom model', () => {
  it('is named if it has no gradient', async () => {
    await openBackend('cpu', 1)
    const wrong = customModel(config, {
      ...module,
      logits: (_, p, tokens) => {
        const all = module.logits(tf, p, tokens, config)
        return tf.mul(all, tf.mean(tf.diag(tf.reshape(all, [-1]))))
      },
    })
    const parameters = unpack(tf.tensor1d(wrong.initial(1)), wrong.layout)
    assert.throws(() => lossAndGradients(parameters, tf.zeros([1, T + 1], 'int32'), wrong), {
      message: /model\.mjs uses the operation Diag, which has no gradient/,
      remedy: /docs\/reference\/operations\.md/,
    })
  })
})

describe('The parameters of a custom model', () => {
  const refused = (given: unknown, message: RegExp) => {
    const parameters = () => given as ReturnType<CustomModule['parameters']>
    assert.throws(() => customModel(config, { ...module, parameters }), {
      kind: 'config',
      message,
      remedy: /`shape`/,
    })
  }

  it('are refused by name if one has an unknown key, a missing shape or an invalid value', () => {
    const shape = [2, 3]
    refused({ w: { shape, stddev: 0.1 } }, /the parameter w in model\.mjs has the unknown key `stddev`$/)
    refused({ w: { shape, deviaton: 0.1 } }, /unknown key `deviaton`; did you mean `deviation`\?/)
    refused({ w: { deviation: 0.1 } }, /w in model\.mjs has no shape/)
    refused({ w: { shape: [2, 2.5] } }, /has the shape \[2, 2\.5\], which is not a list of positive integers/)
    refused({ w: { shape: [2, undefined] } }, /has the shape \[2, undefined\]/)
    refused({ w: { shape: 3 } }, /has the shape 3,/)
    refused({ w: { shape, deviation: 1, value: 1 } }, /has both a `deviation` and a `value`/)
    refused({ w: { shape, deviation: Number.NaN } }, /has the deviation NaN/)
    refused({ w: { shape, value: '1' } }, /has the value "1", which is not a number/)
    refused({ w: [2, 3] }, /is \[2, 3\], not an object/)
    refused({}, /model\.mjs defines no parameters/)
    refused(undefined, /model\.mjs defines no parameters/)
  })
})

describe('The file of a custom model', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-own-'))
  after(() => rmSync(folder, { recursive: true }))
  const load = (name: string, text: string) => {
    writeFileSync(join(folder, name), text)
    return loadCustomModel(modelSchema.parse({ kind: 'own', module: join(folder, name) }))
  }

  it('is refused if it is not a valid program, or lacks an export', async () => {
    await assert.rejects(load('broken.mjs', 'export const = 1'), /broken\.mjs cannot be loaded: /)
    await assert.rejects(
      load('half.mjs', 'export const logits = () => {}'),
      /does not export `parameters` and/,
    )
  })

  it('is named, with the line, if one of its exports fails', async () => {
    const file = join(folder, 'failing.mjs')
    const text = `export function parameters({ layers }) {
  if (layers > 0) throw new Error('too deep')
}
export const logits = (tf) =>
  tf.rellu(1)`
    await load('failing.mjs', text)
    const failing = customModule(file)
    assert.throws(
      () => customModel(config, failing),
      /failing\.mjs fails in `parameters` at line 2: too deep$/,
    )
    const half = customModel(config, { ...failing, parameters: module.parameters })
    assert.throws(
      () => half.loss({}, tf.zeros([1, T + 1], 'int32')),
      /failing\.mjs fails in `logits` at line 5: tf\.rellu is not a function$/,
    )
  })

  it('is asked for if only its hash is known', () =>
    assert.rejects(loadCustomModel(modelSchema.parse({ kind: 'own', module: 'a'.repeat(64) })), {
      message: /was not told which file contains it/,
      remedy: /pass it with --model/,
    }))
})
