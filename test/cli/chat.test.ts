// Conversations with a model: what the model gets as its prompt, and what the user sees.
import assert from 'node:assert/strict'
import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { chat } from '../../src/cli/chat.js'
import { Io } from '../../src/cli/io.js'
import { chatml } from '../../src/data/chat/chatml.js'
import { byteTokenizer } from '../../src/data/tokenizers/byte.js'
import type { TrainedModel } from '../../src/peer/checkpoints/trained-model.js'
import type { GenerationRequest } from '../../src/protocol/ports/trainer.js'

const user = (text: string) => `<|im_start|>user\n${text}<|im_end|>\n<|im_start|>assistant\n`

/** Talks with a model that gives these answers. @returns its prompts, and what was printed */
async function talk(
  lines: readonly string[],
  answers: readonly string[],
  {
    context = 1_000,
    template = chatml as string | null,
    system = undefined as string | undefined,
    question = undefined as string | undefined,
    more = {},
  } = {},
) {
  const prompts: string[] = []
  const [stdout, stderr] = [new PassThrough(), new PassThrough()]
  const trainer = {
    generate: async (
      _: Float32Array,
      { prompt, endings }: GenerationRequest,
      onToken = (_token: number) => {},
    ) => {
      assert.deepEqual(endings, [[...byteTokenizer.encode('<|im_end|>')]])
      const answer = [...byteTokenizer.encode(answers[prompts.push(byteTokenizer.decode(prompt)) - 1])]
      answer.forEach(onToken)
      return answer
    },
  }
  const stdin = Readable.from(lines.map((line) => `${line}\n`)) as unknown as NodeJS.ReadStream
  const io = new Io(
    stdout as unknown as NodeJS.WriteStream,
    stderr as unknown as NodeJS.WriteStream,
    {},
    stdin,
  )
  const trained = {
    tokenizer: byteTokenizer,
    theta: new Float32Array(1),
    template,
  } as unknown as TrainedModel
  await chat(
    io,
    { trained, trainer, context, order: { length: 20, seed: 1, temperature: 0 }, system, ...more },
    question,
  )
  return { prompts, shown: await text(stdout.end()), told: await text(stderr.end()) }
}

describe('A conversation with a model', () => {
  it('answers every question, given everything said before', async () => {
    const { prompts, shown, told } = await talk(['Who flies?', '', 'Who swims?'], [' Geese.', 'Geese, too.'])
    assert.deepEqual(prompts, [
      user('Who flies?'),
      `${user('Who flies?')}Geese.<|im_end|>\n${user('Who swims?')}`,
    ])
    assert.equal(shown, 'Geese.\n\nGeese, too.\n\n')
    assert.match(told, /^warning: The lines are one conversation.*--each-line[^\n]*\n$/)
  })

  it('asks each line separately on request, and prints JSON', async () => {
    const more = { eachLine: true, json: true }
    const { prompts, shown, told } = await talk(['Who?', 'Why?'], ['A\nB', 'x'.repeat(20)], { more })
    assert.deepEqual(prompts, [user('Who?'), user('Why?')])
    assert.deepEqual(
      shown
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line)),
      [
        { prompt: 'Who?', text: 'A\nB', truncated: false },
        { prompt: 'Why?', text: 'x'.repeat(20), truncated: true },
      ],
    )
    assert.equal(told, '')
  })

  it('ends after a single question given as an argument, and begins with the system message', async () => {
    const { prompts, shown } = await talk(['Never read'], [''], { question: 'Who?', system: 'Be short.' })
    assert.deepEqual(prompts, [`<|im_start|>system\nBe short.<|im_end|>\n${user('Who?')}`])
    assert.equal(shown, '(no answer)\n\n')
  })

  it('drops the oldest questions if they exceed the context, but never the system message', async () => {
    const { prompts } = await talk(['One?', 'Two?', 'Three?'], ['1', '2', '3'], {
      context: 170,
      system: 'Count.',
    })
    const told = '<|im_start|>system\nCount.<|im_end|>\n'
    assert.equal(prompts[2], `${told}${user('Three?')}`)
  })

  it('removes control characters from the answers', async () => {
    assert.equal((await talk(['Who?'], ['a\u001b[31mb'])).shown.includes('\u001b'), false)
  })

  it('begins with a warning if the model was not trained on conversations', async () => {
    assert.match((await talk(['Who?'], ['a'], { template: null })).told, /was not trained on conversations/)
  })
})
