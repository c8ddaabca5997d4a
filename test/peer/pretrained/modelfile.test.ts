// The Modelfile with which Ollama imports a model. test/e2e/reference gives it to Ollama itself.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { chatml } from '../../../src/data/chat/chatml.js'
import { templateOf } from '../../../src/data/chat/template.js'
import { askedIn, frameOf } from '../../../src/peer/pretrained/chat-frame.js'
import { modelfile as modelfileOf } from '../../../src/peer/pretrained/modelfile.js'
import { toolTemplate } from './model-folder.js'

const bracketed = (before = '', ending = '[end]') =>
  `${before}{% for m in messages %}{{ '[' + m.role + ']' + m.content + ${JSON.stringify(ending)} }}{% endfor %}{% if add_generation_prompt %}[assistant]{% endif %}`

/** The bytes of all Go strings that a Modelfile prints. */
const literalsIn = (text: string): string[] =>
  [...text.matchAll(/\{\{ "([^"]*)" \}\}/g)].map(([, escaped]) => {
    const bytes = escaped.replace(/\\(n|\\|x..)/g, (_, code: string) =>
      code === 'n' ? '\n' : code === '\\' ? code : String.fromCharCode(Number(`0${code}`)),
    )
    return Buffer.from(bytes, 'latin1').toString()
  })

describe('The frame of a chat template', () => {
  it('has the default system message, as SmolLM2 adds one', () => {
    const introduced = bracketed("{% if messages[0].role != 'system' %}[system]I am small.[end]{% endif %}")
    const { start, toAnswer } = frameOf(templateOf(introduced))!
    assert.deepEqual([start, toAnswer], ['[system]I am small.[end][user]', '[end][assistant]'])
  })

  it('finds the question even if the tokenizer has changed the whitespace around it', () =>
    assert.equal(
      askedIn('[user] Who  flies?[end][assistant]', frameOf(templateOf(bracketed('', '[end]\n')))),
      'Who  flies?',
    ))
})

const modelfile = (name: string, template: string | null, bos?: string) =>
  modelfileOf(name, { template }, bos)

describe('A Modelfile', () => {
  it('leaves a text unchanged for a model that has not learned conversations', () => {
    assert.match(modelfile('model.gguf', null).text, /^TEMPLATE "\{\{ \.Prompt \}\}"$/m)
  })

  it('keeps any text of a template inside one string of one line', async () => {
    const piece = fc.constantFrom('"""', '\nSYSTEM ', '{{', '}}', '\\', '"', 'é', '🪿', '\t', '`', '\u001b')
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 8 }), (pieces) => {
        const prompt = pieces.join('')
        const quoted = prompt.replace(/["\\]/g, '\\$&')
        const { text } = modelfile('model.gguf', bracketed(`{{ "${quoted}" }}`))
        const [, line, ...rest] = text.split('\n')
        assert.deepEqual(rest, [
          'PARAMETER stop """[end]"""',
          'PARAMETER temperature 0.8',
          'PARAMETER repeat_penalty 1',
          '',
        ])
        assert.match(line, /^TEMPLATE """(?:(?!""")[ -~])*"""$/)
        assert.ok(literalsIn(line).includes(`${prompt}[user]`), line)
      }),
    )
  })

  it('has a stop with a line break as it is, and warns instead of writing one with three quotes', () => {
    assert.match(modelfile('m', bracketed('', '\n### End')).text, /^PARAMETER stop """\n### End"""$/m)
    const { text, warnings } = modelfile('m', bracketed('', '""" x'))
    assert.doesNotMatch(text, /PARAMETER stop/)
    assert.match(warnings.join(), /cannot name the text that ends an answer/)
  })

  it("has the dataset's system prompt, or says why not", () => {
    const withSystem = (system: string) => modelfileOf('m', { template: chatml, chats: { system } })
    assert.match(withSystem('Be\n"brief"').text, /^SYSTEM """Be\n"brief""""$/m)
    for (const system of ['a"""\nFROM x', 'a\u00a0b']) {
      assert.doesNotMatch(withSystem(system).text, /SYSTEM/)
      assert.match(withSystem(system).warnings.join(), /cannot hold the dataset's system prompt/)
    }
  })

  it('has the tags of reasoning only if the model is asked to think', () => {
    const hasTags = (lead: string) =>
      modelfile('m', bracketed().replace('[assistant]', lead)).text.includes('<think>{{ .Thinking }}</think>')
    assert.deepEqual(['<think>', '<think></think>', ':'].map(hasTags), [true, false, false])
  })

  it('leaves out the BOS that Ollama adds', () => {
    assert.doesNotMatch(modelfile('m', bracketed('<s>'), '<s>').text, /<s>/)
    assert.match(modelfile('m', bracketed('<s>')).text, /<s>/)
  })

  it('has tools only if the template has, and says when they or the whole template are lost', () => {
    const told = (template: string) => {
      const { text, warnings } = modelfile('m', template)
      return [text.includes('$.Tools'), warnings.map((warning) => warning.slice(0, 24)).join()]
    }
    assert.deepEqual(told(toolTemplate), [true, ''])
    assert.deepEqual(told(chatml), [false, ''])
    const indented = toolTemplate.replace('t | tojson', 't | tojson(indent=4)')
    assert.deepEqual(told(indented), [true, ''])
    assert.deepEqual(told(toolTemplate.replace('t | tojson', 't.function.name')), [
      false,
      'Tools are lost in Ollama',
    ])
    assert.deepEqual(told(bracketed().replace('m.content', '(m.content | upper)')), [
      false,
      'The chat template cannot',
    ])
  })
})
