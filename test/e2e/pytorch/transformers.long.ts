// A model whose architecture skein lacks, from `skein up finetune` to transformers.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { copyOf } from '../../../src/base/vectors.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { trainerLaunch } from '../../../src/training/external/launches.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { transformersTrainer } from '../../../src/training/external/transformers-trainer.js'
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
    for (const name of ['gemma', 'native', 'llama'])
      await saveModel(at(name), {
        ...chatModel,
        files: { ...chatModel.files, 'tokenizer_config.json': config },
      })
    runPython([helper('gemma.py'), 'make', at('gemma'), at('native')])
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
    assert.deepEqual(recordsOf(records, 'answers').at(-1)?.exact, { right: 10, of: 10 })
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

  it('is trained on torch beside a peer without Python, if skein has its family', async () => {
    const here = ['--threads', '1', '--listen', '127.0.0.1', '--json']
    const asked = ['--from', 'native', '--corpus', 'chats.jsonl', '--set', 'run.startPeers=2']
    // On so tiny a model, ONNX Runtime could finish the whole run during PyTorch's first round.
    asked.push('--set', 'peers.0.slowdown=3')
    const founder = place.start('up', 'finetune', ...asked, '--engine', 'onnx-cpu', '--out', 'mixed', ...here)
    const [, ticket] = /"ticket":"(\w+)"/.exec(await founder.shows('"type":"engine"')) ?? []
    const joined = recordsIn(await skein('join', ticket, '--engine', 'torch', '--out', 'with-torch', ...here))
    const records = recordsIn((await founder.ended).stdout)
    assert.deepEqual(
      [records, joined].map((own) => recordsOf(own, 'engine')[0].engine),
      ['onnx-cpu', 'torch'],
    )
    assert.equal(new Set(recordsOf(records, 'applied').map(({ worker }) => worker)).size, 2)
    assert.equal(recordsOf(records, 'answers').at(-1)?.answers[0].answer, 'Geese.')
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
    writeFileSync(join(place.folder, 'one.csv'), 'question,answer\nWho flies?,Geese\n')
    const compared = await skein(
      ...'eval whole --corpus one.csv --compare tuned --length 8 --json'.split(' '),
    )
    const [ofRun, ofExport] = JSON.parse(compared).examples[0].answers
    assert.equal(ofRun, ofExport)
  })

  async function opened(devices: number[] | null, warn: (message: string) => void, maxMemory?: number) {
    const model = { folder: at('gemma'), seed: 1, adapter: adapterSchema.parse({}) }
    const tiny = tinySetup()
    const setup = {
      ...tiny,
      model: modelSchema.parse({ kind: 'transformers', context: 8 }),
      inner: { ...tiny.inner, batch: 5, warmupSteps: 0, epsilon: 1e-4 },
    }
    const launch = trainerLaunch(model, devices, 1, at(`ranks-${devices?.length}`))
    const env = {
      ...launch.env,
      SKEIN_SETTINGS: launch.env!.SKEIN_SETTINGS.replace('"needsGpu":true', '"needsGpu":false'),
    }
    const program = await TrainerProgram.start({ ...launch, env })
    programs.push(program)
    const trainer = await transformersTrainer(program, { ...setup, maxMemory }, warn)
    const theta = await trainer.initial()
    const round = async () =>
      copyOf((await trainer.train({ theta, shard: 0, position: 0, steps: 3 }, () => {})).gradient)
    return { program, trainer, round }
  }
  const programs: TrainerProgram[] = []
  afterEach(() => Promise.all(programs.splice(0).map((program) => program.close())))
  const apart = (one: Float32Array, other: Float32Array) =>
    Math.max(...one.map((value, i) => Math.abs(value - other[i])))

  it("continues from one process's optimizer state as a group and after a pause, with the same pseudo-gradient", async () => {
    const [alone, group] = await Promise.all([opened(null, assert.fail), opened([0, 1], assert.fail)])
    const first = await alone.round()
    await group.trainer.restore(await alone.trainer.inner())
    await Promise.all([alone, group].map(({ trainer }) => trainer.releaseGpu?.()))
    const second = await alone.round()
    assert.ok(apart(first, second) > 1e-4)
    assert.ok(apart(second, await group.round()) < 1e-5)
  })

  it('is started again if it dies, and keeps its optimizer state', async () => {
    const warnings: string[] = []
    const { program, trainer, round } = await opened(null, (warning) => warnings.push(warning))
    await round()
    await assert.rejects(program.ask({ do: 'write', file: at('missing') }))
    await round()
    assert.equal((await trainer.inner()).updates, 6)
    assert.match(warnings.join(), /^transformers failed .*started again, restarting the round$/)
  })

  it('plans its memory, and refuses a limit that one sequence exceeds', async () => {
    const { trainer, round } = await opened(null, assert.fail, 1e6)
    const { base = 0, activations } = trainer.info.memory!
    assert.ok(base > 0 && activations > 0)
    await assert.rejects(round(), /training needs at least .* --max-memory leaves it 1 MB/)
  })
})
