// Held-out questions as their user wrote them, and a model's answers.
import assert from 'node:assert/strict'
import { asStart } from '../../../src/base/tokens.js'
import type { Message } from '../../../src/data/chat/conversation.js'
import { ChatTemplate } from '../../../src/data/chat/template.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { answerTo, questionsIn } from '../../../src/peer/checkpoints/questions.js'
import type { GenerationRequest } from '../../../src/protocol/ports/trainer.js'

const turns =
  '{% for m in messages %}<{{ m.role }}>{{ m.content }}</>{% endfor %}{% if add_generation_prompt %}<assistant>{% endif %}'
const templates = {
  'a default system prompt': `{% if messages[0].role != 'system' %}<system>You are a goose.</>{% endif %}${turns}`,
  'no second turn': `{% if messages | selectattr('role', 'equalto', 'user') | list | length > 1 %}{{ raise_exception('one turn') }}{% endif %}${turns}`,
  'few marks':
    "{% for m in messages %}{% if m.role == 'user' %}[INST] {{ m.content }} [/INST]{% elif m.role == 'assistant' %}{{ m.content }}</>{% endif %}{% endfor %}",
}
const bytes = (text: string) => [...byteTokenizer.encode(text)]

function found(
  source: string,
  pairs: readonly (readonly [string, string])[],
  earlier: readonly Message[] = [],
) {
  const template = new ChatTemplate(source)
  const tokens = pairs.flatMap(([content, answer]) => {
    const [first, ...rest] = bytes(template.ask([...earlier, { role: 'user', content }]))
    return [asStart(first), ...rest.map((id) => -1 - id), ...bytes(answer + template.ending)]
  })
  return questionsIn(Int32Array.from(tokens), byteTokenizer, template)
}

describe('Held-out questions', () => {
  for (const [what, source] of Object.entries(templates).filter(([what]) => what !== 'no second turn'))
    it(`are shown without the markup of a template with ${what}`, () => {
      for (const earlier of [[], [{ role: 'system', content: 'Be brief.' }]]) {
        const [{ question, expected }] = found(source, [['Who flies?\n\nSay it.', 'Geese.']], earlier)
        assert.deepEqual([question, expected], ['Who flies?\n\nSay it.', 'Geese.'])
      }
    })

  it("are shown with the template's markup if it cannot be identified", () => {
    assert.equal(
      found(templates['no second turn'], [['Who?', 'Geese.']])[0].question,
      '<user>Who?</><assistant>',
    )
  })

  it('are the first three distinct questions', () => {
    const questions = found(
      turns,
      [...'aabcd'].map((letter) => [letter, 'x']),
    )
    assert.deepEqual(
      questions.map(({ question }) => question),
      ['a', 'b', 'c'],
    )
  })

  it('are not found if the starts of conversations are not marked', () => {
    assert.deepEqual(questionsIn(Int32Array.of(-66, 67), byteTokenizer, new ChatTemplate(turns)), [])
  })

  it("get greedy answers that stop at the template's end of turn, and are truncated if they are long", async () => {
    const orders: GenerationRequest[] = []
    const generate = async (_: Float32Array, order: GenerationRequest) => {
      orders.push(order)
      return bytes('z'.repeat(order.length))
    }
    const answered = []
    for (const question of found(turns, [
      ['Who?', 'Geese.'],
      ['q'.repeat(999), 'a'.repeat(999)],
    ]))
      answered.push(await answerTo(question, new Float32Array(), { generate }, byteTokenizer))
    assert.deepEqual(orders[0].prompt, bytes('<user>Who?</><assistant>'))
    assert.deepEqual([orders[0].temperature, orders[0].endings?.[0]], [0, bytes('</>')])
    assert.deepEqual(answered, [
      { question: 'Who?', expected: 'Geese.', answer: `${'z'.repeat(14)}…` },
      {
        question: `${'q'.repeat(120)} … ${'q'.repeat(120)}`,
        expected: `${'a'.repeat(48)}…`,
        answer: `${'z'.repeat(48)}…`,
      },
    ])
  })
})
