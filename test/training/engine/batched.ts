// Checks that an engine's batched answers are those that it generates one at a time.
import assert from 'node:assert/strict'
import { hash32 } from '../../../src/base/random.js'
import type { Completion } from '../../../src/protocol/ports/trainer.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { generateBatched, greedyContinuation } from '../../../src/training/engine/generation/batched.js'
import { slotBytesOf } from '../../../src/training/engine/generation/lane-cache.js'
import type { Model } from '../../../src/training/model/model.js'

/** @param lengths of the prompts, which share their first three tokens @param slots the size of the KV cache */
export async function assertBatches(
  engine: Engine,
  model: Model,
  theta: Float32Array,
  lengths: readonly number[],
  slots = 40,
): Promise<Completion[]> {
  const sizes = { ...model.text!, vocabulary: model.vocabulary }
  const tokenAt = (id: number, at: number) => hash32(at < 3 ? at : 1_000 * id + at) % model.vocabulary
  const prompts = new Map(
    lengths.map((length, id) => [id, Array.from({ length }, (_, at) => tokenAt(id, at))]),
  )
  const endings = Array.from({ length: model.vocabulary / 3 }, (_, i) => [3 * i])
  const request = { prompts, length: 5, endings }
  const session = engine.infer(theta)
  const [expected, found]: Completion[][] = [[], []]
  const [alone, together]: Float32Array[][] = [[], []]
  for (const [id, prompt] of prompts) {
    const answer = greedyContinuation(prompt, request, sizes)
    await answer.write(async (tokens) => alone[alone.push(await session.nextLogits(tokens)) - 1])
    expected.push({ id, ...answer.result })
  }
  const compile: NonNullable<typeof session.compileBatch> = async (shape) => {
    const { read, dispose } = await session.compileBatch!(shape)
    const watched: typeof read = async (inputs) => {
      const outputs = await read(inputs)
      for (let at = 0; at < outputs.logits.length; at += model.vocabulary)
        together.push(outputs.logits.slice(at, at + model.vocabulary))
      return outputs
    }
    return { read: watched, dispose }
  }
  await generateBatched(
    { ...sizes, compile, cacheBytes: slots * slotBytesOf(sizes.memory) },
    request,
    ({ completions }) => found.push(...completions),
  )
  session.dispose()
  assert.deepEqual(
    found.toSorted((a, b) => a.id - b.id),
    expected,
  )
  // A random model may choose the same tokens from a wrong context, but not with the same logits.
  for (const logits of alone)
    assert.ok(together.some((other) => other.every((logit, i) => Math.abs(logit - logits[i]) < 1e-3)))
  return found
}
