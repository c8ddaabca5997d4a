// A model whose architecture skein lacks, from `skein up finetune` to transformers.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { copyOf } from '../../../src/base/vectors.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { transformersLaunch } from '../../../src/training/external/launches.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { TransformersTrainer } from '../../../src/training/external/transformers-trainer.js'
import { Workplace } from '../../cli/processes.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import { chatModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { tinySetup } from '../../training/engine/setup.js'
import { helper, recordsIn, runPython } from './environment.js'

describe('A model of transformers', () => {
  const place = new Workplace()
  const at = (...names: string[]) => join(place.folder, ...names)
  async function skein(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await place.run(...args)
    assert.equal(code, 0, stderr)
    return stdout
  }
  before(async () => {
    // Without a class, transformers would take Gemma's own way of splitting text.
    const config = {
      ...(chatModel.files['tokenizer_config.json'] as object),
      tokenizer_class: 'PreTrainedTokenizerFast',
    }
    for (const name of ['gemma', 'llama'])
      await saveModel(at(name), {
        ...chatModel,
        files: { ...chatModel.files, 'tokenizer_config.json': config },
      })
    runPython([helper('gemma.py'), 'make', at('gemma')])
    const chats = Array.from({ length: 200 }, (_, i) => ({
      messages: [user(`Bird ${i}?`), assistant('Geese.')],
    }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
  })
  after(() => place.leave())

  it('is fine-tuned by two peers, answers, and answers the same in transformers and PEFT', async () => {
    const here = ['--threads', '1', '--listen', '127.0.0.1', '--json']
    const asked = ['--from', 'gemma', '--corpus', 'chats.jsonl', '--set', 'run.startPeers=2']
    const founder = place.start('up', 'finetune', ...asked, '--out', 'run', ...here)
    const [, ticket] = /"ticket":"(\w+)"/.exec(await founder.shows('"needsBase":true')) ?? []
    await skein('join', ticket, '--model', 'gemma', '--out', 'friend', ...here)
    const records = recordsIn((await founder.ended).stdout)
    assert.equal(new Set(recordsOf(records, 'applied').map(({ worker }) => worker)).size, 2)
    assert.equal(recordsOf(records, 'answers').at(-1)?.answers[0].answer, 'Geese.')
    assert.deepEqual(recordsOf(records, 'answers').at(-1)?.exact, { right: 8, of: 8 })
    assert.match(recordsOf(records, 'replay')[0].off ?? '', /transformers/)

    assert.equal(
      (await skein('sample', 'friend', '--chat', 'Bird 7?', '--temperature', '0')).trim(),
      'Geese.',
    )
    await Promise.all([
      skein('export', 'friend', '--out', 'merged'),
      skein('export', 'run', '--adapter', '--out', 'peft'),
    ])
    assert.equal(
      runPython([helper('gemma.py'), 'answer', at('merged'), at('peft')]),
      'Geese.<|im_end|>\n'.repeat(2),
    )
    assert.match((await place.run('export', 'run', '--gguf')).stderr, /exports it for transformers only/)
  })

  it("trains all weights if asked, and measures the loss that skein's own engine does", async () => {
    const briefly = [
      '--stop-after',
      '1',
      '--set',
      'run.localSteps=60',
      '--set',
      'run.model.kind=transformers',
    ]
    const summary = await skein(
      'up',
      '--from',
      'llama',
      '--corpus',
      'chats.jsonl',
      ...briefly,
      '--out',
      'whole',
    )
    assert.match(summary, /drift +[1-9]/)
    await skein('export', 'whole', '--out', 'tuned')
    const lossOf = async (...model: string[]): Promise<number> =>
      JSON.parse(await skein('eval', ...model, '--corpus', 'chats.jsonl', '--json')).loss
    const own = ['--engine', 'onnx-cpu']
    const [theirs, ours, before] = await Promise.all([
      lossOf('whole'),
      lossOf('tuned', ...own),
      lossOf('llama', ...own),
    ])
    assert.ok(Math.abs(ours - theirs) < 1e-5 && ours < before - 0.01, `${theirs} and ${ours}, from ${before}`)
  })

  it('gives the pseudo-gradient of one process as a group', async () => {
    const model = { folder: at('gemma'), seed: 1, adapter: adapterSchema.parse({}) }
    const tiny = tinySetup()
    const setup = {
      ...tiny,
      model: modelSchema.parse({ kind: 'transformers', context: 8 }),
      inner: { ...tiny.inner, batch: 5, warmupSteps: 0, epsilon: 1e-4 },
    }
    const gradients = [null, [0, 1]].map(async (devices) => {
      const launch = transformersLaunch(model, devices, 1, at(`ranks-${devices?.length}`))
      const onCpu = { ...launch.env, SKEIN_MODEL: JSON.stringify({ ...model, needsGpu: false }) }
      const trainer = new TransformersTrainer(
        await TrainerProgram.start({ ...launch, env: onCpu }),
        setup,
        assert.fail,
      )
      const round = { theta: await trainer.initial(), shard: 0, position: 0, steps: 3 }
      return trainer
        .train(round, () => {})
        .then(({ gradient }) => copyOf(gradient))
        .finally(() => trainer.close())
    })
    const [alone, group] = await Promise.all(gradients)
    assert.ok(Math.max(...alone) > 1e-3)
    assert.ok(Math.max(...alone.map((value, i) => Math.abs(value - group[i]))) < 1e-5)
  })
})
