// `skein bench engine` in real processes, compared with a fake Python.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { engineRowSchema, rowOf } from '../../src/bench/engine/engine-row.js'
import { parseSize } from '../../src/bench/engine/sizes.js'
import { resultSchema, thisMachine } from '../../src/bench/result.js'
import { engineTable } from '../../src/cli/bench/bench-table.js'
import { answer } from './answers.js'
import { realMain, run, start, Workplace } from './processes.js'

const fakePython = `${process.execPath} ${fileURLToPath(new URL('../bench/fake-torch.js', import.meta.url))}`
const schema = resultSchema('engine', engineRowSchema)
const small = ['bench', 'engine', '--size', 'nano', '--threads', '1', '--steps', '1']

describe('skein bench engine', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (args: readonly string[], env?: NodeJS.ProcessEnv) => run(realMain, args, place.folder, env)

  it('keeps a failed row, with the reason instead of figures, and prints its progress', async () => {
    const { code, stdout, stderr } = await skein(
      [...small, '--out', 'failed.json', '--against', 'torch', '--python', fakePython],
      { FAKE_TORCH: 'dies' },
    )
    assert.equal(code, 7)
    assert.match(stderr, /^onnx-cpu: .*\n1 of 1: onnx-cpu, size nano, 1 thread\n$/)
    assert.match(stdout, /^onnx-cpu, nano, 1: not measured: PyTorch .*out of cheese/m)
    const [row] = schema.parse(JSON.parse(readFileSync(join(place.folder, 'failed.json'), 'utf8'))).rows
    assert.match(row.failure!, /PyTorch .*out of cheese/)
    assert.equal(row.msPerStep, null)
  })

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

  const moments = [
    { when: 'while it looks for engines', mode: 'unready', processes: 1 },
    // One for the probe before the row, one for the row's steps, and one for its matrix products.
    { when: 'in the middle of a row', mode: 'silent', processes: 3 },
  ]
  for (const { when, mode, processes } of moments)
    it(`ends all its processes if it is interrupted ${when}`, async () => {
      const server = createServer()
      server.listen(0, '127.0.0.1')
      await once(server, 'listening')
      const env = { FAKE_TORCH: mode, FAKE_PORT: String((server.address() as AddressInfo).port) }
      const connections: Socket[] = []
      const allConnected = new Promise<void>((resolve) => {
        server.on('connection', (socket) => {
          socket.on('error', () => {}).resume()
          if (connections.push(socket) === processes) resolve()
        })
      })
      const { process: bench, ended } = start(
        realMain,
        [...small, '--json', '--against', 'torch', '--python', fakePython],
        place.folder,
        env,
      )
      await Promise.race([allConnected, ended])
      const gone = Promise.all(connections.map(async (socket) => socket.closed || once(socket, 'close')))
      bench.kill('SIGINT')
      const { code, stdout, stderr } = await ended
      await gone
      server.close()
      assert.deepEqual([code, stdout, stderr, connections.length], [130, '', '', processes])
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

  it('reports a missing PyTorch before it measures anything', async () => {
    const given = [...small, '--against', 'torch', '--python', fakePython]
    const { code, stdout, stderr } = await skein(given, { FAKE_TORCH: 'missing' })
    assert.deepEqual([code, stdout], [7, ''])
    assert.match(stderr, /error: PyTorch in .*: torch failed to load.*\nwhat to do: .*--python/)
    assert.doesNotMatch(stderr, /1 of 1/)
  })
})
