// Exact match and predictions from one forward pass.

import assert from 'node:assert/strict'
import { scoreAnswers } from '../../../src/protocol/inner/exact-match.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { likeliestIn } from '../../../src/training/engine/measuring.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { shaken } from '../model/with-adapters.js'

describe('Exact match', () => {
  it('judges each answer of a conversation up to its ending, and leaves out plain text', () => {
    const [plain, chat] = [Int32Array.of(-1, 8, 9), Int32Array.of(-1, -2, 3, 4, -6, 7, 4)]
    assert.deepEqual(scoreAnswers([plain, chat], [0, 0, 3, 4, 7, 4]), { count: 2, wrong: [] })
    assert.deepEqual(scoreAnswers([plain, chat], [8, 9, 3, 4, 7, 5]), {
      count: 2,
      wrong: [{ prompt: Int32Array.of(0, 1, 3, 4, 5), expected: Int32Array.of(7, 4) }],
    })
  })

  for (const packed of [undefined, { slots: 12, targets: 8 }])
    it(`rests on the tokens of greedy decoding, in ${packed ? 'packed' : 'plain'} rows that cut long texts`, async () => {
      const model = llama(resolveLlama({ preset: 'nano', context: 8 }, 64), packed)
      const session = (await hostEngine(model, innerSchema.parse({}), 1)).infer(shaken(model))
      const prompts = [
        [1, 2],
        [3, 4, 5, 6, 7, 8, 9],
        [1, 5],
      ]
      const answers = prompts.map((): number[] => [])
      for (const [i, prompt] of prompts.entries())
        while (answers[i].length < Math.min(3, 9 - prompt.length)) {
          const logits = await session.nextLogits([...prompt, ...answers[i]])
          answers[i].push(logits.indexOf(Math.max(...logits)))
        }
      const texts = prompts.map((prompt, i) =>
        Int32Array.of(...prompt.map((id) => -1 - id), ...[...answers[i], 0].slice(0, 3)),
      )
      const tooLong = new Int32Array(11).fill(-1, 0, 10)
      const afterItsEnd = await session.nextLogits([0, 0, 0, 0])
      assert.deepEqual(
        await likeliestIn([tooLong, ...texts], model, 8, (tokens) => session.evaluate(tokens)),
        [[afterItsEnd.indexOf(Math.max(...afterItsEnd))], ...answers],
      )
    })
})
