// Takes each family's published chat template through training, transformers, llama.cpp and Ollama. All of them have to
// give the model the same tokens before an answer, unless skein reports the difference when it reads the dataset.
import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { idOf } from '../../../src/base/tokens.js'
import type { Conversation, Message } from '../../../src/data/chat/conversation.js'
import { documentsOfChat } from '../../../src/data/chat/documents.js'
import { layoutOf } from '../../../src/data/chat/ollama/layout.js'
import { ollamaPrompt } from '../../../src/data/chat/ollama/translation.js'
import { templateOf } from '../../../src/data/chat/template.js'
import { settledTemplate } from '../../../src/data/chat/template-settings.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { markedTokens } from '../../../src/data/tokenizers/tokenize.js'
import type { Tokenizer } from '../../../src/data/tokenizers/tokenizer.js'
import { openStoredModel } from '../../../src/peer/checkpoints/stored-model.js'
import { describeModel } from '../../../src/peer/checkpoints/trained-model.js'
import { writeGgufModel } from '../../../src/peer/pretrained/gguf.js'
import { Workplace } from '../../cli/processes.js'
import { jsonLines } from '../../data/chat/marked.js'
import { whyNoHub } from './hub.js'
import { ollamaIn, programOf, Server, serveGguf, whyNoProgram } from './programs.js'
import { howToGet, isOnHub, publishedFamilies, savePublished } from './published-families.js'
import { fileOf, python, whyNoPython } from './python.js'

const [system, user, assistant, tool] = ['system', 'user', 'assistant', 'tool'].map(
  (role) =>
    (content: string, more: object = {}): Message => ({ role, content, ...more }),
)
const [question, answer] = [user('Who flies south?'), assistant('Geese do.')]
const reasoned = assistant('Geese do.', { reasoning_content: 'It is cold.' })

const toolOf = (name: string, description: string, properties: object, required: string[]) => ({
  type: 'function',
  function: { name, description, parameters: { type: 'object', properties, required } },
})
const text = { type: 'string' }
const tools = [
  toolOf(
    'find',
    'Finds a bird.',
    {
      name: { ...text, description: 'A "bird", <fast> & wild: é' },
      area: { ...text, enum: ['a', 'b'] },
      wild: { type: 'boolean' },
    },
    ['name', 'area'],
  ),
  toolOf('count', "Counts a flock's birds.", { ids: { type: 'array', items: { type: 'integer' } } }, ['ids']),
]
const callOf = (name: string, values: object, id = 'call00001') => ({
  id,
  type: 'function',
  function: { name, arguments: values },
})
const calling = assistant('', {
  tool_calls: [callOf('find', { name: 'wren', area: 'a', wild: true, x: null })],
})
const result = tool('{"at": "moor"}', { tool_call_id: 'call00001' })
const twoCalls = assistant('', {
  tool_calls: [...calling.tool_calls!, callOf('count', { ids: [1, 2.5] }, 'call00002')],
})

type Chat = Pick<Conversation, 'messages' | 'tools'>
const chats: Readonly<Record<string, Chat>> = {
  'one turn': { messages: [question, answer] },
  'a system prompt': { messages: [system('Be brief.'), question, answer] },
  'several turns': {
    messages: [
      system('Be brief.\n'),
      user('Hello'),
      assistant('Hi!'),
      user('And?'),
      assistant('Ask.'),
      question,
      answer,
    ],
  },
  'blank lines': {
    messages: [user(' One.\n\n\nTwo. \n'), assistant('\nThree.\n\nFour. '), question, answer],
  },
  code: {
    messages: [
      user('def f(x):\n    if x:\n\t\treturn  1234\n\n        pass'),
      assistant('    f(1)'),
      question,
      answer,
    ],
  },
  'other scripts': { messages: [user('Гуси? 大雁 हंस 🪿 café'), assistant('Ναι, 雁。'), question, answer] },
  reasoning: { messages: [user('Who?'), reasoned, question, reasoned] },
  tools: { messages: [system('Be brief.'), user('Hello'), assistant('Hi!'), question, answer], tools },
  'a call': { messages: [question, calling, result, answer], tools },
  'a reasoned call': {
    messages: [question, { ...calling, reasoning_content: 'Look.' }, result, answer],
    tools,
  },
  'two calls': {
    messages: [
      user('Who?'),
      twoCalls,
      result,
      tool('7', { tool_call_id: 'call00002' }),
      answer,
      question,
      answer,
    ],
    tools,
  },
  'a backslash in a tool': {
    messages: [question, answer],
    tools: [toolOf('f', 'F.', { n: { ...text, description: 'C:\\' } }, ['n'])],
  },
  'a schema that Ollama changes': {
    messages: [question, answer],
    tools: [toolOf('f', 'F.', { n: { type: 'integer', minimum: 1 } }, ['n'])],
  },
}

/** Reads a conversation as a run does. @returns the tokens before its last answer, and what is learned after them */
function trainOn({ messages, tools }: Chat, template: string | undefined, tokenizer: Tokenizer) {
  const found = new CorpusStats()
  const documents = documentsOfChat(
    { messages, tools, column: '' },
    { template, tokenizer, found, checksExport: true },
  )
  const tokens = documents.slice(-1).flatMap(({ bytes }) => [...markedTokens(bytes, tokenizer)])
  const from = tokens.findLastIndex((token) => token < 0) + 1
  const asked = messages
    .slice(0, -1)
    .map((one) => (one.reasoning_content ? { ...one, thinking: one.reasoning_content } : one))
  return {
    request: { messages: asked, tools },
    prompt: tokens.slice(0, from).map(idOf),
    learned: tokens.slice(from),
    found,
  }
}

interface OllamaAnswer {
  readonly message: Message
  readonly prompt_eval_count: number
  readonly context: number[]
  readonly capabilities: string[]
  readonly _debug_info: { readonly rendered_template: string }
}

describe('The published chat template', function () {
  this.timeout(1_800_000)
  const place = new Workplace()
  let ollama: Server | undefined
  let transformers: ChildProcessWithoutNullStreams | undefined
  let replies: AsyncIterator<string>
  before(async function () {
    const reason = whyNoPython() ?? whyNoProgram('ollama') ?? whyNoProgram('llama.cpp')
    if (reason !== null) {
      console.log(`    skipped: ${reason}`)
      this.skip()
    }
    ollama = await Server.start(programOf('ollama'), ['serve'], {
      ...ollamaIn(place.folder),
      OLLAMA_MAX_LOADED_MODELS: '1',
    })
    transformers = spawn(python, [fileOf('templates.py')])
    transformers.stderr.pipe(process.stderr)
    replies = createInterface(transformers.stdout)[Symbol.asyncIterator]()
  })
  after(async () => {
    transformers?.kill()
    await ollama?.stop()
    await place.leave()
  })
  const inOllama = (...args: string[]) =>
    promisify(execFile)(programOf('ollama'), args, {
      cwd: place.folder,
      env: { ...process.env, ...ollamaIn(place.folder, ollama!.address) },
    })
  const post = (path: string, model: string, body: object, num_predict = 1) =>
    ollama!.post<OllamaAnswer>(`/api/${path}`, {
      model,
      stream: false,
      options: { temperature: 0, num_thread: 1, num_predict },
      ...body,
    })

  for (const [name, { capabilities = '', writesCalls, eos, differs }] of Object.entries(publishedFamilies))
    describe(`of ${name}`, () => {
      const prepare = async () => {
        const folder = await savePublished(name, place.folder)
        const { tokenizer, template: published } = await describeModel(folder)
        const template = settledTemplate({ template: published! }, new Date(2025, 2, 4))
        const all = Object.entries(chats).map(([what, chat]) => ({
          what,
          ...trainOn(chat, template, tokenizer),
        }))
        const speech = { tokenizer, template, learnedAnswers: true, chats: { hasTools: true } as const }
        const { path, warnings } = await writeGgufModel(
          `${folder}-gguf`,
          await openStoredModel(folder),
          speech,
          'f16',
        )
        return {
          folder,
          tokenizer,
          template,
          all,
          kept: all.filter(({ prompt }) => prompt.length > 0),
          path,
          warnings,
        }
      }
      let model: Awaited<ReturnType<typeof prepare>>
      before(async function () {
        const { tokenizer } = publishedFamilies[name]
        const reason = isOnHub(tokenizer) ? await whyNoHub(tokenizer) : howToGet(name)
        if (reason !== null) {
          console.log(`      skipped: ${reason}`)
          this.skip()
        }
        model = await prepare()
      })
      // Each tokenizer takes hundreds of megabytes.
      after(() => {
        model = undefined as never
      })
      const spelled = (ids: readonly number[]) => ids.map((id) => `${id} ${model.tokenizer.decode([id])}`)
      const assertTokens = (what: string, theirs: readonly number[], ours: readonly number[]) =>
        assert.deepEqual([what, ...spelled(theirs)], [what, ...spelled(ours)], what)
      const hasOtherTokens = (what: string, program = '') =>
        differs?.[0] === what && differs[1].includes(program)
      // The tools of LFM2 end in `}}}]`. Any other family fails if it gets this warning.
      const isOfTies = (warning: string) => name.startsWith('lfm2') && warning.includes('equal characters')
      const hasOtherText = (what: string) => capabilities !== '' && what === 'a schema that Ollama changes'

      it('has only the answer learned, and reports what it cannot write or what will differ', () => {
        for (const { what, learned, found } of model.all) {
          const refusal =
            what.includes('call') && !writesCalls
              ? /writes no tool calls|must alternate/
              : name === 'llama-3.2' && what === 'two calls'
                ? /single tool-calls/
                : null
          assert.match(found.dropped[0]?.why ?? '', refusal ?? /^$/)
          if (refusal) continue
          assert.match(
            model.tokenizer.decode(learned),
            /^((<think>)?\s*(It is cold\.)?\s*<\/think>)?\s*Geese do\. ?<[^<>]+>$/,
          )
          assert.equal(
            found.warnings.filter((warning) => !isOfTies(warning)).length,
            Number(hasOtherText(what) || hasOtherTokens(what)),
            `${what}: ${found.warnings}`,
          )
        }
        assert.equal(model.warnings.length, Number(name === 'phi-4-mini'), model.warnings.join())
      })

      it('gives the same tokens in transformers', async () => {
        const { folder, template, kept } = model
        transformers!.stdin.write(
          jsonLines({ folder, template, prompts: kept.map(({ request }) => request) }),
        )
        const theirs = JSON.parse((await replies.next()).value)
        for (const [i, { what, prompt }] of kept.entries()) assertTokens(what, theirs[i], prompt)
      })

      it('gives the same tokens in llama.cpp', async () => {
        const server = await serveGguf(model.path)
        try {
          for (const { what, request, prompt } of model.kept.filter(
            ({ what }) => !hasOtherTokens(what, 'llama.cpp'),
          )) {
            const { prompt: content } = await server.post<{ prompt: string }>('/apply-template', request)
            assertTokens(
              what,
              (await server.post<{ tokens: number[] }>('/tokenize', { content, add_special: true })).tokens,
              prompt,
            )
          }
        } finally {
          await server.stop()
        }
      })

      it('gives the same tokens in Ollama', async () => {
        await inOllama('create', name, '-f', `${name}-gguf/Modelfile`)
        assert.equal((await post('show', name, {})).capabilities.slice(1).join(' '), capabilities)
        const template = templateOf(model.template)
        const rendered = async (body: object) =>
          (await post('chat', name, { ...body, _debug_render_only: true }))._debug_info.rendered_template
        const { startOfText } = model.tokenizer
        const hasBos = model.kept[0].prompt[0] === startOfText
        const bos = hasBos ? model.tokenizer.decode([startOfText!]) : ''
        for (const { what, request, prompt, found } of model.kept.filter(
          ({ request }) => capabilities || !request.tools,
        )) {
          const written = await rendered(request)
          assert.equal(bos + written, ollamaPrompt(layoutOf(template), request))
          if (hasOtherText(what) || hasOtherTokens(what, 'Ollama') || found.warnings.some(isOfTies)) continue
          // Only `context` tells Ollama's tokens. It lacks the BOS, and goes on with the answer, which the eos keeps apart.
          const { context, prompt_eval_count } = await post('generate', name, {
            prompt: written + eos,
            template: '{{ .Prompt }}',
          })
          assertTokens(
            what,
            context.slice(0, prompt_eval_count - 1 - Number(hasBos)),
            prompt.slice(Number(hasBos)),
          )
        }
        assert.equal(
          bos + (await rendered({ messages: [question], think: false })),
          template.ask([question], undefined, { enable_thinking: false }),
        )
      })

      // Qwen3 stands for the two that write calls as it does.
      if (writesCalls && !['qwen2.5', 'granite-4'].includes(name))
        it('is trained, and its answers, reasoning and calls arrive in their fields in Ollama', async () => {
          const skein = async (...args: string[]) => {
            const { code, stdout, stderr } = await place.run(...args)
            assert.equal(code, 0, stderr)
            return stdout
          }
          const thinks = capabilities.includes('thinking')
          const call = callOf('find', { name: 'wren' })
          const offered = [toolOf('find', 'Finds.', { name: text }, ['name'])]
          const lessons = {
            answers: { messages: [system('Be brief.'), question, answer] },
            calls: {
              messages: [question, { ...(thinks ? reasoned : answer), content: '', tool_calls: [call] }],
              tools: offered,
            },
          }
          for (const [lesson, chat] of Object.entries(lessons)) {
            const run = `${name}-${lesson}`
            const steps = lesson === 'calls' ? 150 : 50
            writeFileSync(join(place.folder, `${run}.jsonl`), jsonLines(chat).repeat(40))
            const settings = [
              'recipe=off',
              'stop={versions: 1}',
              'outer={method: sgd, learningRate: 1}',
              'compression.codec=fp32',
              `localSteps=${steps}`,
              `inner={learningRate: 0.03, batch: 1, warmupSteps: 5, scheduleSteps: ${steps}}`,
              'data.shards=1',
            ]
            await skein(
              'up',
              'solo',
              '--from',
              model.folder,
              '--corpus',
              `${run}.jsonl`,
              '--out',
              run,
              '--threads',
              '1',
              ...settings.flatMap((one) => ['--set', `run.${one}`]),
            )
            const printed = await skein('export', run, '--gguf')
            await inOllama(.../ollama (create .*)/.exec(printed)![1].split(' '))
          }
          const { message, prompt_eval_count } = await post(
            'chat',
            `${name}-answers`,
            { messages: [question] },
            60,
          )
          // These answers have no reasoning, so a model that thinks by default was trained with thinking off.
          const [asUsual, direct] = [{}, { enable_thinking: false }].map(
            (variables) =>
              model.tokenizer.encode(
                templateOf(model.template).ask([system('Be brief.'), question], undefined, variables),
              ).length,
          )
          assert.deepEqual(
            [message.content.trim(), prompt_eval_count],
            [answer.content, model.all[1].prompt.length + direct - asUsual],
          )
          assert.equal(
            await skein('sample', `${name}-answers`, '--chat', question.content, '--temperature', '0'),
            `${answer.content}\n\n`,
          )
          const { message: made } = await post(
            'chat',
            `${name}-calls`,
            { messages: [question], tools: offered },
            60,
          )
          assert.deepEqual(
            [
              made.content.trim(),
              String(made.thinking ?? '').trim(),
              made.tool_calls?.map((one) => one.function),
            ],
            ['', thinks ? reasoned.reasoning_content : '', [{ index: 0, ...call.function }]],
          )
        })
    })
})
