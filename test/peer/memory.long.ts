// Compares the memory that a peer plans for with what its process really takes.
import assert from 'node:assert/strict'
import { minParametersOnDisk, thetasKept } from '../../src/protocol/outer/memory.js'
import { type RunRecord, recordsOf } from '../../src/protocol/records.js'
import { realMain, run, Workplace } from '../cli/processes.js'

/** Not `maxRSS`, which a process inherits from the one that starts it. */
const printPeak = encodeURIComponent(`import { readFileSync } from 'node:fs'
process.on('exit', () => console.error(readFileSync('/proc/self/status', 'utf8')))`)

describe('The peak memory of a peer', () => {
  const place = new Workplace()
  after(() => place.leave())

  /** Trains a model of this width until the peer holds as many versions as it ever will. */
  async function measured(width: number) {
    const settings = {
      model: { preset: 'nano', width, heads: 16, layers: 1 },
      data: { corpus: place.text() },
      compression: { codec: 'int4' },
      inner: { batch: 2 },
      localSteps: 1,
      validation: { everyVersions: 4, batches: 1 },
      stop: { versions: thetasKept + 2 },
    }
    const file = place.swarm(['anser'], `run: ${JSON.stringify(settings)}`)
    const args = [
      'peer',
      file,
      '--name',
      'anser',
      '--engine',
      'onnx-cpu',
      '--out',
      `width-${width}`,
      '--json',
    ]
    const env = { NODE_OPTIONS: `--import=data:text/javascript,${printPeak}` }
    const { code, stdout, stderr } = await run(realMain, args, place.folder, env)
    assert.equal(code, 0, stderr)
    const lines = stdout.trim().split('\n')
    const records: RunRecord[] = lines.map((line) => JSON.parse(line))
    return {
      parameters: recordsOf(records, 'run-started')[0].parameters,
      planned: recordsOf(records, 'engine')[0].memory?.total ?? assert.fail('there is no plan'),
      peak: Math.max(
        ...[...stderr.matchAll(/^VmHWM:\s+(\d+) kB$/gm)].map(([, kibibytes]) => 1024 * Number(kibibytes)),
      ),
    }
  }

  // The plan leaves out Node and the program itself, which a tiny model shows.
  let tiny: Awaited<ReturnType<typeof measured>>
  before(async function () {
    if (process.platform !== 'linux') this.skip()
    tiny = await measured(64)
  })

  for (const [where, width] of Object.entries({ memory: 832, 'a file': 1216 }))
    it(`grows with the model as planned, if the state is in ${where}`, async () => {
      const { parameters, planned, peak } = await measured(width)
      assert.equal(parameters >= minParametersOnDisk, where === 'a file')
      const copies = (bytes: number) => bytes / (parameters * Float32Array.BYTES_PER_ELEMENT)
      const [real, plan] = [copies(peak - tiny.peak), copies(planned - tiny.planned)]
      const figures = `${real.toFixed(1)} copies of the parameters, ${plan.toFixed(1)} planned`
      console.log(`      ${figures}`)
      // Garbage lingers for a varying time.
      assert.ok(real > 0.67 * plan && real < 1.5 * plan, figures)
    })
})
