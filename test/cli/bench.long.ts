// A complete measurement with `skein bench engine`, compared with a fake Python.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { engineRowSchema } from '../../src/bench/engine/engine-row.js'
import { resultSchema } from '../../src/bench/result.js'
import { realMain, run, Workplace } from './processes.js'

const fakePython = `${process.execPath} ${fileURLToPath(new URL('../bench/fake-torch.js', import.meta.url))}`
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
    assert.ok(row.msPerStep! > 0 && row.gflops! > 0 && row.sgemmShare! > 0 && row.sgemmShare! < 1)
    assert.ok(row.peakBytes! > 3e7, `${row.peakBytes}`)
    assert.equal(row.torchPeakBytes, 12345)
    // The fake reports 1000 and 1001 ms; the first step of each turn is not counted.
    assert.equal(row.torchMsPerStep, 1001)
    assert.equal(row.ratioToTorch, 1001 / row.msPerStep!)
    assert.equal(readFileSync(join(place.folder, 'bench.json'), 'utf8'), stdout)
    assert.match(readFileSync(join(place.folder, 'step.onnx'), 'latin1'), /skein/)
  })
})
