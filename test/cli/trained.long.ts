// `skein sample`, `skein export` and `skein eval` with a generated checkpoint.
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { saveCheckpoint } from '../../src/peer/checkpoints/checkpoints.js'
import { runPaths } from '../../src/peer/store/run-paths.js'
import { modelSchema } from '../../src/protocol/swarmfile/model-schema.js'
import { resolveModel } from '../../src/training/model/config.js'
import { architectureOf } from '../../src/training/model/kinds.js'
import { initialParameters, layoutOf } from '../../src/training/model/parameters.js'
import { count } from '../../src/views/format/format.js'
import { HubServer } from '../data/hub/hub-server.js'
import { answer } from './answers.js'
import { type Ended, Workplace } from './processes.js'

describe('A trained model on the command line', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (...args: string[]) => answer(args, place)
  const sample = (folder: string, seed: string, ...prompt: string[]) =>
    skein('sample', folder, ...prompt, '--length', '12', '--top-k', '99', '--top-p', '0.9', '--seed', seed)
  let written: Ended

  before(async () => {
    const choice = modelSchema.parse({ preset: 'nano' })
    const model = resolveModel(choice, 256)
    const metadata = {
      run: 'made',
      version: 7,
      model: { ...choice, vocabulary: 256 },
      tokenizer: 'byte',
      loss: null,
    }
    const { checkpoints } = runPaths(join(place.folder, 'made'))
    await saveCheckpoint(checkpoints, initialParameters(model, 1), layoutOf(model), metadata)
    const brief = '{% for message in messages %}{{ message.content }}\n{% endfor %}'
    const talking = runPaths(join(place.folder, 'brief')).checkpoints
    const talks = { ...metadata, template: brief }
    await saveCheckpoint(talking, initialParameters(model, 1), layoutOf(model), talks)
    const resnet = modelSchema.parse({ kind: 'resnet', preset: 'nano' })
    const data = { vocabulary: 8, sample: [16, 16, 1] }
    const { layout, initial } = architectureOf(resnet, data)
    const images = runPaths(join(place.folder, 'images')).checkpoints
    await saveCheckpoint(images, initial(1), layout, { ...metadata, model: { ...resnet, ...data } })
    // A single image of 4 x 4 pixels and class 7, in the format of MNIST.
    mkdirSync(join(place.folder, 'small'))
    const extents = (...values: number[]) => Buffer.from(values.flatMap((value) => [0, 0, 0, value]))
    const small = (name: string, magic: number[], ...rest: Uint8Array[]) =>
      writeFileSync(join(place.folder, 'small', name), Buffer.concat([Buffer.from(magic), ...rest]))
    small('train-images-idx3-ubyte', [0, 0, 8, 3], extents(1, 4, 4), new Uint8Array(16))
    small('train-labels-idx1-ubyte', [0, 0, 8, 1], extents(1), Uint8Array.of(7))
    writeFileSync(join(place.folder, 'text.txt'), 'A goose flew over the lake. '.repeat(100))
    writeFileSync(join(place.folder, 'short.txt'), 'A goose.')
    writeFileSync(join(place.folder, 'other.safetensors'), 'no tensors')
    written = await sample('made', '3', 'Once')
  })

  it('continues a text, in the same way for the same seed', async () => {
    assert.equal(written.code, 0, written.stderr)
    assert.match(written.stdout, /^Once/)
    assert.equal((await sample('made', '3', '--prompt', 'Once')).stdout, written.stdout)
    assert.notEqual((await sample('made', '4', 'Once')).stdout, written.stdout)
  })

  it('exits quietly if its output is closed in the middle of a text', async () => {
    const running = place.start('sample', 'made', 'Once', '--length', '100000', '--engine', 'onnx-cpu')
    await running.shows(/^Once.{3}/s)
    running.process.stdout?.destroy()
    const { code, stderr } = await running.ended
    assert.equal(code, 0, stderr)
    // A slow machine shows what it is waiting for.
    assert.match(stderr, /^(.+ \.\.\.\n)*$/)
  })

  it('counts its right answers, and writes the wrong ones to a file that is new', async () => {
    writeFileSync(join(place.folder, 'asked.csv'), 'question,answer\nWho?,Geese.\nWhere?,South.\n')
    const judge = (corpus: string, file: string) =>
      skein('eval', 'brief', '--corpus', corpus, '--wrong', file, '--json')
    const { exactMatch, answers } = JSON.parse((await judge('asked.csv', 'wrong.jsonl')).stdout)
    assert.deepEqual([exactMatch, answers], [0, 2])
    const [first, ...others] = readFileSync(join(place.folder, 'wrong.jsonl'), 'utf8').trim().split('\n')
    assert.match(first, /^{"question":"Who\?","expected":"Geese\.","answer":".+"}$/)
    assert.equal(others.length, 1)
    assert.match((await judge('asked.csv', 'asked.csv')).stderr, /exists already/)
    assert.match((await judge('text.txt', 'other.jsonl')).stderr, /has no conversations/)
  })

  it('can be exported for llama.cpp, and prints the commands to use it', async () => {
    const { code, stdout, stderr } = await skein('export', 'made', '--gguf', 'q8_0', '--out', 'small-file')
    assert.equal(code, 0, stderr)
    assert.match(stdout, /^small-file\/model-q8_0\.gguf holds version 7 of made\./)
    assert.match(stdout, /\n {2}ollama create [\w-]+ -f small-file\/Modelfile\n/)
  })

  it('can be exported as a folder that generates the same text', async () => {
    const { code, stdout, stderr } = await skein('export', 'made', '--out', 'exported')
    assert.equal(code, 0, stderr)
    assert.match(stdout, /^exported holds version 7 of made\./)
    assert.equal((await sample('exported', '3', 'Once')).stdout, written.stdout)
  })

  it('can come from Hugging Face, and is exported to the current folder', async () => {
    const folder = join(place.folder, 'exported')
    const files = Object.fromEntries(
      readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]),
    )
    const revisions = { main: 'd'.repeat(40) }
    const hub = new HubServer({ name: 'geese/tiny', isModel: true, revisions, files })
    const given = process.env
    process.env = { ...given, HF_ENDPOINT: await hub.open(), XDG_CACHE_HOME: join(place.folder, 'cache') }
    try {
      assert.equal((await sample('hf://geese/tiny', '3', 'Once')).stdout, written.stdout)
      const { code, stdout, stderr } = await skein('export', 'hf://geese/tiny')
      assert.equal(code, 0, stderr)
      assert.match(stdout, /^tiny holds the model of hf:\/\/geese\/tiny\./)
      const weights = readFileSync(join(place.folder, 'tiny', 'model.safetensors'))
      assert.deepEqual(weights, files['model.safetensors'])
      assert.match((await skein('export', 'hf://geese/tiny')).stderr, /tiny: the folder is not empty/)
    } finally {
      process.env = given
      await hub.close()
    }
  })

  it('is measured in nats per token, perplexity and bits per byte, which agree', async () => {
    const { code, stdout, stderr } = await skein('eval', 'made', '--corpus', 'text.txt')
    assert.equal(code, 0, stderr)
    const figure = (name: string) => Number(new RegExp(`${name} +([\\d.]+)`).exec(stdout)?.[1])
    // Before training, all 256 bytes are about equally likely.
    assert.ok(Math.abs(figure('loss') - Math.log(256)) < 0.1, stdout)
    assert.ok(Math.abs(figure('bits per byte') - figure('loss') / Math.LN2) < 2e-3, stdout)
    assert.ok(Math.abs(Math.log(figure('perplexity')) - figure('loss')) < 2e-3, stdout)
  })

  it('gives the same figures as JSON, and nothing else', async () => {
    const told = (await skein('eval', 'made', '--corpus', 'text.txt')).stdout
    const { loss, tokens, ...rest } = JSON.parse(
      (await skein('eval', 'made', '--corpus', 'text.txt', '--json')).stdout,
    )
    assert.ok(told.includes(`${loss.toFixed(3)} nats`) && told.includes(`${count(tokens)} tokens`), told)
    const derived = { perplexity: Math.exp(loss), bitsPerByte: loss / Math.LN2 }
    assert.deepEqual(rest, { model: 'version 7', corpus: 'text.txt', ...derived })
    const images = await skein('eval', 'images', '--corpus', 'builtin', '--batches', '8', '--json')
    assert.deepEqual(Object.keys(JSON.parse(images.stdout)), [
      'model',
      'corpus',
      'loss',
      'accuracy',
      'samples',
      'confidenceInterval',
    ])
  })

  it('is measured on conversations with the template it was trained with', async () => {
    const asked = (i: number) => [
      { role: 'user', content: `Who, ${i}?` },
      { role: 'assistant', content: 'The geese do.' },
    ]
    const lines = Array.from({ length: 24 }, (_, i) => JSON.stringify({ messages: asked(i) }))
    writeFileSync(join(place.folder, 'chats.jsonl'), lines.join('\n'))
    const { stdout } = await skein('eval', 'brief', '--corpus', 'chats.jsonl')
    assert.match(stdout, new RegExp(` on ${24 * 'The geese do.\n'.length} tokens`))
    const { stderr } = await skein('eval', 'made', '--corpus', 'chats.jsonl')
    assert.match(stderr, /24 of 24 conversations are longer than the context of 32 tokens/)
  })

  it('has what is left out of a text listed by `eval`, and by `data` with its template', async () => {
    const rows = Array.from({ length: 30 }, (_, i) => ({
      ...{ prompt: `Who flies, ${i}?`, completion: 'The geese do, all of them.' },
      ...{ label: i % 3 > 0, topic: 'birds' },
    }))
    writeFileSync(join(place.folder, 'labels.json'), JSON.stringify(rows))
    const { stderr } = await skein('eval', 'brief', '--corpus', 'labels.json')
    const { stdout } = await skein('data', 'labels.json', '--from', 'brief')
    for (const told of [stderr, stdout])
      assert.match(
        told,
        /10 conversations: `label` is false.*\n(.*only what lies beyond.*\n)?.*`topic` in 20 rows[\s\S]*will not learn to stop/,
      )
    assert.match(stdout, /20 conversations: only what lies beyond the context of 32 tokens/)
    assert.match(stdout, /begins +\| Who flies, 1\?\n[\s\S]*next: .*solo\.yaml .* --from brief\n/)
  })

  it('is measured in nats per sample and accuracy if it classifies images', async () => {
    const { code, stdout, stderr } = await skein('eval', 'images', '--corpus', 'builtin', '--batches', '8')
    assert.equal(code, 0, stderr)
    assert.match(stdout, /^version 7 on 64 samples of the built-in data\nloss +\d\.\d+ nats per sample\n/)
    // Before training, all eight classes are about equally likely.
    const accuracy = Number(
      /\naccuracy +([\d.]+) % \(\d+ of 64 samples, 95 % CI \d+-\d+ %\)\n$/.exec(stdout)?.[1],
    )
    assert.ok(accuracy < 40, stdout)
  })

  const mistakes: readonly [string, string[], number, RegExp][] = [
    ['a run without a checkpoint', ['sample', '.', 'x'], 8, /has no checkpoint yet/],
    ['text from a model for images', ['sample', 'images', 'x'], 2, /holds a resnet, which writes no text/],
    ['an export with an unknown precision', ['export', 'made', '--gguf', 'q2'], 2, /--gguf/],
    ['an export of a model for images', ['export', 'images'], 2, /has no architecture for a resnet/],
    [
      'an export to a folder with other files',
      ['export', 'made', '--out', 'small'],
      2,
      /--out small: the folder is not empty/,
    ],
    ['images of another size', ['eval', 'images', '--corpus', 'small'], 4, /4 x 4 x 1 .* 16 x 16 x 1/],
    ['a file that is not a checkpoint', ['sample', 'other.safetensors', 'x'], 8, /other\.safetensors/],
    ['an empty prompt', ['sample', 'made', ''], 2, /the prompt is empty/],
    ['two prompts', ['sample', 'made', 'x', '--prompt', 'y'], 2, /the prompt was given twice/],
    ['an invalid share', ['sample', 'made', 'x', '--top-p', '1.5'], 2, /--top-p/],
    ['an invalid temperature', ['sample', 'made', 'x', '--temperature', 'hot'], 2, /--temperature/],
    ['a missing corpus', ['eval', 'made', '--corpus', 'nowhere'], 4, /nowhere/],
    [
      'a corpus shorter than a sequence',
      ['eval', 'made', '--corpus', 'short.txt'],
      4,
      /only 8 tokens; a single sequence takes 33/,
    ],
    [
      'an unknown engine',
      ['eval', 'made', '--corpus', 'text.txt', '--engine', 'steam'],
      2,
      /no engine steam/,
    ],
  ]
  for (const [what, args, expected, message] of mistakes)
    it(`rejects ${what} with exit code ${expected} and a remedy`, async () => {
      const { code, stdout, stderr } = await skein(...args)
      assert.match(stderr, message)
      assert.match(stderr, /\nwhat to do: /)
      assert.equal(code, expected)
      assert.equal(stdout, '')
    })
})
