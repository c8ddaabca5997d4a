// Asks exported fine-tunes in transformers, llama.cpp and Ollama: they begin, stop, think and call tools as in skein.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Message } from '../../../src/data/chat/conversation.js'
import { templateOf } from '../../../src/data/chat/template.js'
import { Workplace } from '../../cli/processes.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import {
  baseModel,
  bosModel,
  chatModel,
  saveModel,
  toolModel,
  toolTemplate,
} from '../../peer/pretrained/model-folder.js'
import { ollamaIn, type Package, programOf, Server, serveGguf, whyNoProgram } from './programs.js'
import { runPython, whyNoPython } from './python.js'

const execute = promisify(execFile)

const [question, sentence, prompt] = ['Where is the wren?', 'The wren is on the moor.', 'The wren']
const thought = `<think>Hm.</think>${sentence}`

const toolOf = (name: string, description: string) => ({
  type: 'function',
  function: {
    name,
    description,
    parameters: { type: 'object', properties: { bird: { type: 'string' } }, required: ['bird'] },
  },
})
const tools = [toolOf('find', 'Finds.')]
const callOf = (name: string, given: object) => ({ type: 'function', function: { name, arguments: given } })
const call = callOf('find', { bird: 'wren' })
const result = (content: string) => ({ role: 'tool', content })
const called = [user(question), assistant('', { tool_calls: [call] }), result('moor')]

/** Has everything that means something to a Modelfile or to Go, and an ending with a line break. */
const oddTemplate = `{{ '"""\nSYSTEM marker\nTEMPLATE """{' + '{"name": 1}' + '} \\\\ é\t' }}{% for m in messages %}{{ '### ' + m.role + '\\n' + m.content + '\\n### End\\n' }}{% endfor %}{% if add_generation_prompt %}{{ '### assistant\\n' }}{% endif %}`

/** The models to fine-tune, each with a few records that it memorizes. */
const lessons = {
  base: [baseModel, [{ messages: [user(question), assistant(sentence)] }]],
  bos: [bosModel, [{ messages: [user(question), assistant(sentence)] }]],
  texts: [bosModel, [{ text: sentence }]],
  tools: [
    toolModel,
    [
      { messages: [user(question), assistant(thought)] },
      { messages: [...called, assistant(sentence)], tools },
    ],
  ],
} as const

/** A single round, whose steps are applied without change. */
const training = (context: number, steps: number) =>
  [
    ...[
      'recipe=off',
      'stop={versions: 1}',
      'outer.method=sgd',
      'outer.learningRate=1',
      'compression.codec=fp32',
    ],
    ...[`model.context=${context}`, `localSteps=${steps}`, `inner.scheduleSteps=${steps}`],
    ...['inner.learningRate=0.01', 'inner.batch=2', 'data.shards=1'],
  ].flatMap((setting) => ['--set', `run.${setting}`])

interface Reply {
  readonly content: string
  readonly tool_calls?: readonly {
    readonly function: { readonly name: string; readonly arguments: unknown }
  }[]
}

const needs = (what: string, whyNot: () => string | null) =>
  before(function () {
    const reason = whyNot()
    if (reason === null) return
    console.log(`      skipped, no ${what} here: ${reason}`)
    this.skip()
  })
const needsProgram = (name: Package) => needs(name, () => whyNoProgram(name))

describe('An exported fine-tune', function () {
  this.timeout(3_600_000)
  const place = new Workplace()
  const at = (...names: string[]) => join(place.folder, ...names)
  const skein = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await place.run(...args)
    assert.equal(code, 0, stderr)
    return stdout
  }
  const up = (name: string, ...args: string[]) =>
    skein(
      'up',
      'solo',
      '--out',
      name,
      '--threads',
      '1',
      '--engine',
      'onnx-cpu',
      '--listen',
      '127.0.0.1',
      ...args,
    )
  const toGguf = (name: string) => skein('export', name, '--gguf', '--out', `${name}-gguf`)
  /** What export printed for a GPT with 32 positions. */
  let printed: string

  before(async () => {
    for (const [name, [model, records]] of Object.entries(lessons)) {
      writeFileSync(at(`${name}.jsonl`), jsonLines(...records).repeat(300))
      const from = await saveModel(at(`${name}-before`), model)
      await up(
        name,
        '--from',
        from,
        '--corpus',
        `${name}.jsonl`,
        ...(name === 'tools' ? training(400, 500) : training(96, 300)),
      )
      await skein('export', name, '--out', `${name}-folder`)
      await toGguf(name)
    }
    await saveModel(at('odd'), { ...baseModel, files: { 'chat_template.jinja': oddTemplate } })
    await toGguf('odd')
    await up(
      'gpt',
      '--corpus',
      place.text(),
      '--set',
      'run.model={kind: gpt, preset: nano}',
      ...training(32, 2),
    )
    printed = await toGguf('gpt')
  })
  after(() => place.leave())

  it('has learned its lesson in skein', async () => {
    const greedy = ['--temperature', '0']
    assert.equal(await skein('sample', 'texts', prompt, ...greedy), `${sentence}\n`)
    assert.equal(await skein('sample', 'bos', '--chat', question, ...greedy), `${sentence}\n\n`)
  })

  describe('in transformers', () => {
    needs('transformers', whyNoPython)
    let seen: (folder: string) => { tokens: unknown; ids: unknown; batch: number[][]; text: string }
    before(async () => {
      await skein('export', await saveModel(at('chat-before'), chatModel), '--out', 'chat-folder')
      const folders = [
        'chat-before',
        'tools-before',
        'chat-folder',
        ...Object.keys(lessons).map((name) => `${name}-folder`),
      ]
      const all = JSON.parse(runPython('exported.py', question, prompt, ...folders.map((name) => at(name))))
      seen = (folder) => all[at(folder)]
    })

    it('has the special tokens that it came with, and pads a batch with them', () => {
      for (const name of ['chat', 'tools'])
        assert.deepEqual({ ...seen(`${name}-folder`), text: '' }, { ...seen(`${name}-before`), text: '' })
      assert.deepEqual(seen('texts-folder').batch, [
        [257, 97, 98],
        [258, 257, 97],
      ])
    })

    it('stops without a mark', () => {
      const texts = Object.keys(lessons).map((name) => seen(`${name}-folder`).text)
      assert.deepEqual(texts, [sentence, sentence, sentence.slice(prompt.length), thought])
    })
  })

  /** The length of the question's prompt with one BOS: every byte is a token, except for "th". */
  const bosPrompt =
    1 + `<|im_start|>user\n${question}<|im_end|>\n<|im_start|>assistant\n`.replaceAll('th', '.').length

  describe('in llama.cpp', () => {
    needsProgram('llama.cpp')
    async function post<Answer>(name: string, path: string, body: object): Promise<Answer> {
      const server = await serveGguf(at(`${name}-gguf`, 'model-f16.gguf'))
      try {
        return await server.post(path, { temperature: 0, max_tokens: 80, ...body })
      } finally {
        await server.stop()
      }
    }
    async function ask(name: string, more: object = {}) {
      const { choices, usage } = await post<{
        choices: { message: Reply }[]
        usage: { prompt_tokens: number }
      }>(name, '/v1/chat/completions', { messages: [user(question)], ...more })
      return { ...choices[0].message, tokens: usage.prompt_tokens }
    }
    const complete = (name: string, text: string) =>
      post<{ content: string; tokens_evaluated: number }>(name, '/completion', { prompt: text })

    it('stops without a mark, and has BOS once', async () => {
      assert.equal((await ask('base')).content, sentence)
      const { content, tokens } = await ask('bos')
      assert.deepEqual([content, tokens], [sentence, bosPrompt])
      const plain = await complete('texts', prompt)
      assert.deepEqual([prompt + plain.content, plain.tokens_evaluated], [sentence, 1 + prompt.length])
    })

    it('shows its thoughts, and calls a tool', async () => {
      const asked = templateOf(toolTemplate).ask([{ role: 'user', content: question }])
      assert.equal((await complete('tools', asked)).content, thought)
      const [{ function: made }] = (await ask('tools', { tools })).tool_calls ?? assert.fail('no call')
      assert.deepEqual([made.name, JSON.parse(String(made.arguments))], ['find', { bird: 'wren' }])
    })

    it('stays within the positions of a small GPT only with the printed limit', async () => {
      const [, options, text] = /llama-completion (.*) -p ["'](.*)["']/.exec(printed) ?? assert.fail(printed)
      // Only its exit code counts: the program sometimes ends before it has printed everything.
      const run = (given: string) =>
        execute(
          programOf('llama.cpp', 'llama-completion'),
          [...given.split(' '), '-p', text, '--ignore-eos', '-t', '1'],
          { cwd: place.folder },
        )
      await run(options)
      await assert.rejects(run(options.replace(/ -n \d+/, '')), /GGML_ASSERT/)
    })
  })

  describe('in Ollama', () => {
    needsProgram('ollama')
    let server: Server | undefined
    before(async () => {
      server = await Server.start(programOf('ollama'), ['serve'], ollamaIn(at('home')))
      const env = { ...process.env, ...ollamaIn(at('home'), server.address) }
      for (const name of [...Object.keys(lessons), 'odd'])
        await execute(programOf('ollama'), ['create', name, '-f', at(`${name}-gguf`, 'Modelfile')], { env })
    })
    after(() => server?.stop())
    const post = <Answer>(path: string, model: string, body: object) =>
      server!.post<Answer>(`/api/${path}`, {
        model,
        stream: false,
        options: { temperature: 0, num_thread: 1 },
        ...body,
      })
    const ask = (model: string, messages: readonly object[], more: object = {}) =>
      post<{ message: Reply; prompt_eval_count: number }>('chat', model, { messages, ...more })
    async function assertPrompt(
      model: string,
      template: string,
      messages: readonly object[],
      offered?: readonly object[],
    ) {
      const body = { messages, tools: offered, _debug_render_only: true }
      const { _debug_info } = await post<{ _debug_info: { rendered_template: string } }>('chat', model, body)
      assert.equal(_debug_info.rendered_template, templateOf(template).ask(messages as Message[], offered))
    }

    it('stops without a mark, shows its thoughts, and has BOS once', async () => {
      assert.equal((await ask('base', [user(question)])).message.content, sentence)
      assert.equal((await ask('tools', [user(question)])).message.content, thought)
      const { message, prompt_eval_count } = await ask('bos', [user(question)])
      assert.deepEqual([message.content, prompt_eval_count], [sentence, bosPrompt])
      const { response } = await post<{ response: string }>('generate', 'texts', { prompt })
      assert.equal(prompt + response, sentence)
    })

    it('answers in 4 bits, after the commands that the export prints', async () => {
      const usage = await skein('export', 'base', '--gguf')
      const [, quantize, create] = /llama-quantize (.*)\n +ollama (.*)/.exec(usage) ?? assert.fail(usage)
      const options = { cwd: place.folder, env: { ...process.env, ...ollamaIn(at('home'), server!.address) } }
      await execute(programOf('llama.cpp', 'llama-quantize'), quantize.split(' '), options)
      await execute(programOf('ollama'), create.split(' '), options)
      assert.equal((await ask('base:q4_k_m', [user(question)])).message.content, sentence)
    })

    it('calls a tool, and answers from its result', async () => {
      const [{ function: made }] =
        (await ask('tools', [user(question)], { tools })).message.tool_calls ?? assert.fail('no call')
      assert.deepEqual([made.name, made.arguments], ['find', { bird: 'wren' }])
      assert.equal((await ask('tools', called, { tools })).message.content, sentence)
    })

    it('gets exactly the prompts that the template writes', async () => {
      const both = [...tools, toolOf('count', 'Counts "a, b": é\\')]
      const calls = [call, callOf('count', { a: [1, { b: 'c, d: "e"' }], f: null })]
      const system = { role: 'system', content: 'Be short.' }
      const long = [
        system,
        user('A?'),
        assistant('Wait.', { tool_calls: calls }),
        result('1'),
        result('2'),
        assistant('B.'),
        user('C?'),
      ]
      for (const messages of [[user('A?')], called, long, long.slice(0, 5)]) {
        await assertPrompt('tools', toolTemplate, messages, both)
        await assertPrompt('tools', toolTemplate, messages)
      }
    })

    it('takes the text of a template for text', async () => {
      await assertPrompt('odd', oddTemplate, [user('A?'), assistant('B.'), user('C?')])
      const { system, parameters } = await post<{ system?: string; parameters: string }>('show', 'odd', {})
      assert.equal(system, undefined)
      assert.match(parameters, /stop +"\\n### End"/)
    })
  })
})
