// `skein bench engine`: its table, its help, and mistakes in its options.
import assert from 'node:assert/strict'
import { engineTable } from '../../../src/cli/bench/engine-table.js'
import { rowOf } from '../../../src/lab/bench/engine/engine-row.js'
import { parseSize } from '../../../src/lab/bench/engine/sizes.js'
import { thisMachine } from '../../../src/lab/bench/result.js'
import { answer } from '../answers.js'

const small = ['bench', 'engine', '--size', 'nano', '--threads', '1', '--steps', '1']

describe('skein bench engine', () => {
  it('prints a table that marks meaningless figures', () => {
    const side = (sgemmGflops: number) => ({ ms: [5], peakBytes: 1e8, sgemmGflops })
    const subject = { engine: 'onnx-cpu', size: parseSize('nano'), threads: 1 }
    const row = rowOf(subject, { engine: side(100), torch: side(1) })
    const machine = thisMachine({ onnxruntime: '1.2.3', torch: '9.9.9' })
    const table = engineTable({ bench: 'engine', machine, rows: [row] }, 120).join('\n')
    assert.match(table, /^engine +size +threads +ms\/step .* vs torch$/m)
    assert.match(table, /^onnx-cpu +nano +1 .*\*$/m)
    assert.match(table, /^\* onnx-cpu, nano, 1: void, .*below 90 %/m)
    assert.match(table, /size nano: 34\.7k parameters, 8 sequences of 32, vocabulary 256/)
  })

  it('explains each option with an example', async () => {
    const { code, stdout } = await answer(['bench', 'engine', '--help'])
    assert.equal(code, 0)
    const text = stdout.replace(/\s+/g, ' ')
    for (const option of ['size', 'threads', 'engine', 'steps', 'against', 'python', 'dump', 'device', 'out'])
      assert.match(text, new RegExp(`--${option} <[^>]+> [^<]*example: --${option} `), option)
    assert.match(text, /Example: skein bench engine /)
  })

  const mistakes: readonly [string, string[], number, RegExp][] = [
    ['an unknown bench', ['bench', 'engin'], 2, /unknown command 'engin'\nwhat to do: Did you mean engine\?/],
    ['an unknown size', [...small, '--size', 'a,mico'], 2, /no size mico\nwhat to do: did you mean micro\?/],
    ['an unknown engine', [...small, '--engine', 'onx'], 2, /no engine onx\nwhat to do: /],
    ['an invalid count', [...small, '--threads', '1,x'], 2, /--threads .*whole number of at least 1/],
    ['no steps', [...small, '--steps', '0'], 2, /--steps .*whole number of at least 1/],
    ['an unknown comparison', [...small, '--against', 'jax'], 2, /--against .*Allowed choices are torch/],
    [
      'a file in a missing folder',
      [...small, '--out', 'no/bench.json'],
      8,
      /cannot write no\/bench\.json: the folder no does not exist/,
    ],
    [
      'a Python without a comparison',
      [...small, '--python', 'python3'],
      2,
      /--python .*\nwhat to do: .*--against torch/,
    ],
    [
      'a Python without a name',
      [...small, '--against', 'torch', '--python', ' '],
      2,
      /--python .*Expected a command/,
    ],
    ['a GPU for the CPU', [...small, '--device', '1'], 2, /--device 1 has no effect on onnx-cpu/],
    [
      'a missing Python',
      [...small, '--against', 'torch', '--python', '/nowhere/python'],
      7,
      /PyTorch in \/nowhere\/python failed to start/,
    ],
  ]
  for (const [what, args, expected, message] of mistakes)
    it(`rejects ${what} with exit code ${expected} and a reason, but no stack trace`, async () => {
      const { code, stdout, stderr } = await answer(args)
      assert.match(stderr, message)
      assert.deepEqual([code, stdout], [expected, ''])
      assert.doesNotMatch(stderr, /^\s+at /m)
    })
})
