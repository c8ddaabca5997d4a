// Checkpoints and their tokenizer, which is stored beside them and cannot be replaced by another.
import assert from 'node:assert/strict'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { runId } from '../../../src/base/ids.js'
import { UserError } from '../../../src/base/user-error.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { tokenizerOfFile } from '../../../src/data/tokenizers/file.js'
import type { Tokenizer } from '../../../src/data/tokenizers/tokenizer.js'
import { checkpointTokenizer, writeCheckpoint } from '../../../src/peer/checkpoints/run-checkpoints.js'
import { warmStartDigest } from '../../../src/peer/checkpoints/warm-start.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { withFiles } from '../../data/files.js'

const run = runSchema.parse({ model: { kind: 'quadratic' } })
const model = architectureOf(run.model, { vocabulary: 1, sample: [2] })
const data = { content: '0'.repeat(64), vocabulary: 1, trainTokens: 1, heldOutTokens: 1 }

const none = { train: new Uint16Array(), heldOut: new Uint16Array() }

/** Two files that differ only in a space. */
const withTokenizers = (use: (folder: string, own: Tokenizer, other: Tokenizer) => Promise<void>) =>
  withFiles(
    { 'own.json': byteTokenizer.json(), 'other.json': `${byteTokenizer.json()} ` },
    async (folder) => {
      const [own, other] = ['own.json', 'other.json'].map((name) => tokenizerOfFile(join(folder, name)))
      await use(folder, await own, await other)
    },
  )

const checkpointWith = (folder: string, tokenizer: Tokenizer): Promise<string> => {
  const made = { id: runId('0'.repeat(64)), genesis: { run, data }, figures: { model }, tokenizer }
  return writeCheckpoint({ ...made, folder: join(folder, 'checkpoints') }, 1, model.initial(1), null)
}

const refusal =
  (...words: readonly RegExp[]) =>
  (error: unknown) =>
    error instanceof UserError && words.every((some) => some.test(error.message))

describe('A checkpoint of a run with a custom tokenizer', () => {
  it('has the tokenizer beside it', () =>
    withTokenizers(async (folder, own) => {
      const path = await checkpointWith(folder, own)
      const found = await checkpointTokenizer(path, own.name)
      assert.equal(found.json(), own.json())
    }))

  it('cannot be used with a different tokenizer or without one', () =>
    withTokenizers(async (folder, own, other) => {
      const path = await checkpointWith(folder, own)
      const beside = join(folder, 'checkpoints', 'tokenizer.json')
      await writeFile(beside, other.json())
      await assert.rejects(checkpointTokenizer(path, own.name), refusal(/is not the tokenizer that/))
      await rm(beside)
      await assert.rejects(checkpointTokenizer(path, own.name), refusal(/needs its tokenizer/))
    }))

  it('cannot start a run in which tokens have a different meaning', () =>
    withTokenizers(async (folder, own, other) => {
      const path = await checkpointWith(folder, own)
      const start = (tokenizer: Tokenizer) =>
        warmStartDigest(
          { ...run, warmStart: path },
          { tokens: { ...none, vocabulary: 1, sample: [2] }, tokenizer },
        )
      assert.equal((await start(own))?.length, 64)
      await assert.rejects(
        start(other),
        refusal(
          /trained with the tokenizer/,
          new RegExp(own.name.slice(0, 12)),
          new RegExp(other.name.slice(0, 12)),
        ),
      )
    }))
})
