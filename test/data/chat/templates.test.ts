// A chat template may come from a stranger: it can fail, but neither crash nor hang whoever renders it.
import assert from 'node:assert/strict'
import { Template } from '@huggingface/jinja'
import * as fc from 'fast-check'
import { UserError } from '../../../src/base/user-error.js'
import { chatml } from '../../../src/data/chat/chatml.js'
import { render } from '../../../src/data/chat/jinja/sandbox.js'
import { ChatTemplate } from '../../../src/data/chat/template.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { assistant, jsonLines, markedIn, user } from './marked.js'

const messages = [
  { role: 'user', content: 'Who flies?' },
  { role: 'assistant', content: 'Geese.' },
]
/** Defines `ns.x` by applying an expression to it again and again. */
const repeated = (times: number, first: string, next: string) =>
  `{% set ns = namespace(x=${first}) %}{% for i in range(${times}) %}{% set ns.x = ${next} %}{% endfor %}`
const long = repeated(17, "'a'", 'ns.x + ns.x')
const endless = '{% for i in range(99999) %}{% for j in range(99999) %}{% endfor %}{% endfor %}'
const [steps, size] = [/takes too many steps/, /millions of characters/]

describe('A chat template', () => {
  const harmful: Readonly<Record<string, readonly [template: string, reason: RegExp]>> = {
    'a huge range': ['{% set x = range(2000000000) %}x', /range of more than 100000/],
    'nested loops': [endless, steps],
    'a loop over many comments': [`{% for i in range(999) %}${'{# #}'.repeat(999)}{% endfor %}`, steps],
    'a macro that calls itself twice': [
      '{% macro f(n) %}{% if n %}{{ f(n - 1) }}{{ f(n - 1) }}{% endif %}{% endmacro %}{{ f(60) }}',
      steps,
    ],
    'a long output': [`{% for i in range(300) %}${'a'.repeat(10_000)}{% endfor %}`, size],
    'a text that doubles': [repeated(60, "'a'", 'ns.x + ns.x'), /steps|millions/],
    'a list that contains another twice': [
      `${repeated(60, '[1]', '[ns.x, ns.x]')}{{ ns.x }}`,
      /steps|millions/,
    ],
    'a namespace that contains itself': [
      '{% set ns = namespace() %}{% set ns.x = ns %}{{ ns }}',
      /more than 64 deep/,
    ],
    'the method replace': [`${long}{% set f = ns.x.replace %}{{ f('a', ns.x) }}`, size],
    'the filter replace': [`${long}{% filter replace('a', ns.x) %}{{ ns.x }}{% endfilter %}`, size],
    'the filter join': [`${long}{{ ns.x | join(ns.x) }}`, size],
    'a repeated text': ["{{ 'abc' * 2000000000 }}", size],
    'a search of one long list in another': ["{{ range(30000) | select('in', range(30000)) }}", size],
    'the filter indent': ["{{ 'a\\nb' | indent(2000000000) }}", size],
    'the filter tojson': ["{{ [[1], [2]] | tojson(**{'indent': 200000000}) }}", size],
    'endless recursion': ['{% macro f() %}{{ f() }}{% endmacro %}{{ f() }}', /call stack/],
    'an exception of its own': ["{{ raise_exception('Roles must alternate') }}", /: Roles must alternate$/],
    'deep brackets': [`{{ ${'('.repeat(50_000)} }}`, /cannot be read/],
    'too many characters': [' '.repeat(200_001), /more than 200000 characters/],
  }
  for (const [what, [source, reason]] of Object.entries(harmful))
    it(`fails with an error for users: ${what}`, () =>
      assert.throws(
        () => new ChatTemplate(source).write(messages),
        (error) => error instanceof UserError && reason.test(error.message),
      ))

  it('of a stored run writes what the library alone writes, or fails if that fails', async () => {
    const small = fc.integer({ min: -4, max: 6 })
    const { value } = fc.letrec<{ value: string }>((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom(
          'messages',
          'messages[0]',
          'messages[1].content',
          'none',
          'True',
          '[]',
          "'a b'",
          'nope',
        ),
        fc.array(small, { minLength: 1, maxLength: 3 }).map((given) => `range(${given})`),
        fc
          .tuple(tie('value'), fc.constantFrom('+', '~', 'or', '==', 'in'), tie('value'))
          .map((all) => `(${all.join(' ')})`),
        fc
          .tuple(
            tie('value'),
            fc.constantFrom(
              '|tojson(indent=2)',
              "|join(', ')",
              '|first',
              '|length',
              ".replace('e', 'ee')",
              '.items()',
              '[1:]',
            ),
          )
          .map(([operand, applied]) => `(${operand}${applied})`),
      ),
    }))
    const outcome = (write: () => string) => {
      try {
        return write()
      } catch {
        return null
      }
    }
    const law = fc.property(value, (expression) => {
      const source = `{{ ${expression} }}`
      assert.equal(
        outcome(() => render(new Template(source), { messages })),
        outcome(() => new Template(source).render({ messages })),
      )
    })
    await fc.assert(law)
  })

  it('may write a long conversation, and look back from each message', () => {
    const lookingBack = `{% for m in messages %}{% for n in messages[:loop.index0] %}{{ n.role | length }}{% endfor %}{% endfor %}${chatml}`
    const many = Array.from({ length: 200 }, (_, i) => ({
      ...messages[i % 2],
      content: 'Geese. '.repeat(99),
    }))
    assert.equal(
      new ChatTemplate(lookingBack).write(many),
      new Template(lookingBack).render({ messages: many }),
    )
  })

  for (const isForTokenizer of [false, true])
    it(`ends the reading after a few conversations that it is stopped on${isForTokenizer ? ', for a tokenizer' : ''}`, async () => {
      const found = new CorpusStats()
      const chats = jsonLines(...Array.from({ length: 1_000 }, () => ({ messages })))
      await assert.rejects(
        markedIn('a.jsonl', chats, { template: endless, found, isForTokenizer }),
        /is stopped/,
      )
      assert.equal(found.overLimit, 6)
    })

  it('costs only the conversation that it is stopped on, if the others work', async () => {
    const found = new CorpusStats()
    const template = `{% if messages[0].role == 'system' %}${endless}{% endif %}${chatml}`
    const other = [{ role: 'system', content: 'Be short.' }, user('Who?'), assistant('Geese.')]
    const texts = await markedIn('a.jsonl', jsonLines({ messages: other }, { messages }), { template, found })
    assert.equal(texts.length, 1)
    assert.match(found.dropped[0].why, steps)
  })
})
