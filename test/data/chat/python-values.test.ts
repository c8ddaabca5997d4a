// Chat templates compute as they do in transformers. The expected texts are the output of Python's Jinja 3.1.
import assert from 'node:assert/strict'
import { ChatTemplate } from '../../../src/data/chat/template.js'

const cases = [
  [
    "[2.5 | round, 3.5 | round, 0.125 | round(2), 2.675 | round(2), 7 | round, 1.21 | round(1, 'ceil')]",
    '[2.0, 4.0, 0.12, 2.67, 7, 1.3]',
  ],
  ['none', 'None'],
  ['true', 'True'],
  ['nope', ''],
  [
    "[1, 2.0, none, false, \"it's\", 'a\"b\\'c', 'é\\n']",
    "[1, 2.0, None, False, \"it's\", 'a\"b\\'c', 'é\\n']",
  ],
  ["{'wild': true, 'x': none} | string", "{'wild': True, 'x': None}"],
  ["(1, 'a')", "(1, 'a')"],
  ['1 / 100000', '1e-05'],
  ["'a' ~ none ~ true ~ [1]", 'aNoneTrue[1]'],
  ["[true, none, 1.0] | join(', ')", 'True, None, 1.0'],
  ["{'a': [1]} == {'a': [1]}", 'True'],
  ["'1' == 1", 'False'],
  ["'' != false", 'True'],
  ['nope == none', 'False'],
  ['tools is none', 'True'],
  ['{} is iterable', 'True'],
  ['1.5 is not float', 'False'],
  ['nope | length', '0'],
  ["'🪿' | length", '1'],
  ['nope | default', ''],
  ["'' | d('x', true)", 'x'],
  ["'\\n  a \\n'.strip('\\n')", '  a '],
  ["'xxaxx'.lstrip('x') ~ 'a '.rstrip()", 'axxa'],
  ['nope | trim', ''],
  ["['a', 'b'] | reject('equalto', 'a') | list", "['b']"],
  ["[0, 1, 5] | select | map('string') | list", "['1', '5']"],
  ["[{'a': {'b': 1}}, {'a': {'b': 2}}] | selectattr('a.b', 'gt', 1) | list", "[{'a': {'b': 2}}]"],
  ["[{'a': 1}, {}] | rejectattr('a', 'defined') | list", '[{}]'],
  ["[{'a': 1}, {}] | map(attribute='a', default=0) | list", '[1, 0]'],
  ["[[1]] | map('tojson') | first", '[1]'],
  ["[[3, 1] | min, [3, 1] | max, [3, 1] | sum, 'ab' | last, {'k': 1} | list]", "[1, 3, 4, 'b', ['k']]"],
  ["'-' * 3 ~ 2 * 1.5", '---3.0'],
  ["'%s %r %04d %.2f %-3s|%%' | format(none, 'a', -7, 0.125, 'b')", "None 'a' -007 0.12 b  |%"],
  ["'%(a)s' | format(a=[1])", '[1]'],
  ["[{'a': 'y'}, {'a': 'X'}, {'a': 'x'}] | groupby('a') | map('first') | list", "['X', 'y']"],
  ["([{'a': 2}, {'a': 10}, {'a': 2}] | groupby('a') | first).list", "[{'a': 2}, {'a': 2}]"],
]

describe('A chat template, as in Python,', () => {
  for (const [expression, expected] of cases)
    it(`prints ${expression}`, () =>
      assert.equal(new ChatTemplate(`{{ ${expression} }}`).write([]), expected))

  it('keeps whitespace at its start', () => assert.equal(new ChatTemplate(' a').write([]), ' a'))
})
