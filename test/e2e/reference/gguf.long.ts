// Reads the output of `skein export --gguf` with llama.cpp's Python libraries.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Workplace } from '../../cli/processes.js'
import { runPython, whyNoLlamaCpp, whyNoPython } from './python.js'

/** A text that a model memorizes within seconds, so that the most likely token is clear. */
const poem = `The goose flew north over the quiet lake, and the heron watched her from the reeds. When the frost came, both of
them sat by the old mill and counted 17 stars. "Why seventeen?" asked the goose; nobody knew.\n\n`

const sizes = ['preset=nano', 'width=96', 'layers=2', 'context=64']
const kinds = {
  llama: ['kind=llama'],
  qwen3: ['kind=llama', 'variant=qwen3'],
  gpt2: ['kind=gpt'],
} as const

/** A single round, whose steps are applied without change. */
const training = ['localSteps=500', 'inner.scheduleSteps=500', 'inner.learningRate=0.006', 'stop.versions=1']
const asTaken = ['outer.method=sgd', 'outer.learningRate=1', 'compression.codec=fp32']

/**
 * Largest differences of a tensor, relative to its largest value:
 * half a unit of 11 bits, and of 127 steps with a scale of 11.
 */
const most = { f16: 2 ** -11, q8_0: 1 / 254 + 2 ** -11 } as const

interface Read {
  readonly metadata: Readonly<Record<string, unknown>>
  readonly differences: Readonly<Record<string, number | null>>
  readonly others: readonly string[]
}

describe('A file for llama.cpp', function () {
  this.timeout(3_600_000)
  const place = new Workplace()
  before(function () {
    const reason = whyNoPython()
    if (reason === null) return writeFileSync(join(place.folder, 'poem.txt'), poem.repeat(300))
    console.log(`    skipped, no reader of such files here: ${reason}`)
    this.skip()
  })
  after(() => place.leave())

  const skein = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await place.run(...args)
    assert.equal(code, 0, stderr)
    return stdout
  }

  for (const [kind, own] of Object.entries(kinds))
    describe(`of a ${kind}`, () => {
      const file = (precision: string) =>
        join(place.folder, `${kind}-${precision}`, `model-${precision}.gguf`)
      before(async () => {
        const model = [...sizes, ...own].map((setting) => `model.${setting}`)
        const set = [...model, ...training, ...asTaken].flatMap((setting) => ['--set', `run.${setting}`])
        await skein('up', 'solo', '--corpus', 'poem.txt', '--out', kind, ...set)
        await skein('export', kind, '--out', `${kind}-folder`)
        for (const precision of Object.keys(most))
          await skein('export', kind, '--gguf', precision, '--out', `${kind}-${precision}`)
      })

      it('has the same sizes, tokens and tensors as the export for transformers', () => {
        const folder = join(place.folder, `${kind}-folder`)
        const config = JSON.parse(readFileSync(join(folder, 'config.json'), 'utf8'))
        for (const [precision, largest] of Object.entries(most)) {
          const read: Read = JSON.parse(runPython('gguf_file.py', file(precision), folder))
          const { metadata, differences, others } = read
          assert.equal(metadata['general.architecture'], kind)
          assert.equal(metadata[`${kind}.block_count`], 2)
          assert.equal(metadata[`${kind}.embedding_length`], 96)
          assert.equal(metadata[`${kind}.context_length`], 64)
          assert.equal(metadata[`${kind}.attention.head_count`], config.num_attention_heads ?? config.n_head)
          assert.equal((metadata['tokenizer.ggml.tokens'] as string[]).length, config.vocab_size)
          assert.deepEqual(others, [])
          for (const [name, difference] of Object.entries(differences))
            assert(
              difference !== null && difference <= largest,
              `${precision}: ${name} differs by ${difference}`,
            )
        }
      })

      it('continues a text in llama.cpp as in skein', async function () {
        const reason = whyNoLlamaCpp()
        if (reason !== null) {
          console.log(`        skipped, no llama.cpp here: ${reason}`)
          this.skip()
        }
        const [prompt, length] = ['The goose', '50']
        const own = await skein('sample', kind, prompt, '--temperature', '0', '--length', length)
        assert.equal(runPython('greedy.py', file('f16'), prompt, length), own)
        // A model that has learned nothing repeats one or two letters, which would prove nothing.
        assert(new Set(own).size > 12, own)
      })
    })
})
