// `skein bench engine` in real processes, compared with a fake Python.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { engineRowSchema } from '../../../src/lab/bench/engine/engine-row.js'
import { resultSchema } from '../../../src/lab/bench/result.js'
import { realMain, run, start, Workplace } from '../processes.js'

const fakePython = `${process.execPath} ${fileURLToPath(new URL('../../lab/bench/fake-torch.js', import.meta.url))}`
const schema = resultSchema('engine', engineRowSchema)
const small = ['bench', 'engine', '--size', 'nano', '--threads', '1', '--steps', '1']

describe('skein bench engine', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (args: readonly string[], env?: NodeJS.ProcessEnv) => run(realMain, args, place.folder, env)

  it('prints a JSON document that compares the engine with PyTorch, and saves the step', async () => {
    const files = ['--dump', 'step.onnx', '--out', 'bench.json']
    const { code, stdout, stderr } = await skein([
      ...small,
      '--json',
      ...files,
      '--against',
      'torch',
      '--python',
      fakePython,
    ])
    assert.deepEqual([code, stderr], [0, ''])
    const { machine, rows } = schema.parse(JSON.parse(stdout))
    assert.equal(machine.torch, '9.9.9 (FakeBLAS, fake)')
    assert.match(machine.onnxruntime!, /^\d+\.\d+\.\d+/)
    const [row] = rows
    assert.equal(rows.length, 1)
    assert.deepEqual([row.engine, row.size, row.threads, row.steps], ['onnx-cpu', 'nano', 1, 1])
    assert.deepEqual([row.failure, row.void], [null, null])
    assert.ok(row.msPerStep! > 0 && row.gflops! > 0 && row.sgemmShare! > 0)
    assert.equal(row.sgemmShare, row.gflops! / row.sgemmGflops!)
    assert.ok(row.peakBytes! > 3e7, `${row.peakBytes}`)
    assert.equal(row.torchPeakBytes, 12345)
    // The fake reports 1000 and 1001 ms; the first step of each turn is not counted.
    assert.equal(row.torchMsPerStep, 1001)
    assert.equal(row.ratioToTorch, 1001 / row.msPerStep!)
    assert.equal(readFileSync(join(place.folder, 'bench.json'), 'utf8'), stdout)
    assert.match(readFileSync(join(place.folder, 'step.onnx'), 'latin1'), /skein/)
  })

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

  it('reports a missing PyTorch before it measures anything', async () => {
    const given = [...small, '--against', 'torch', '--python', fakePython]
    const { code, stdout, stderr } = await skein(given, { FAKE_TORCH: 'missing' })
    assert.deepEqual([code, stdout], [7, ''])
    assert.match(stderr, /error: PyTorch in .*: torch failed to load.*\nwhat to do: .*--python/)
    assert.doesNotMatch(stderr, /1 of 1/)
  })
})
