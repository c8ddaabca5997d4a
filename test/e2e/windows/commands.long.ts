// The program as it is installed on Windows, by Windows' own Node: trains, is stopped, goes on and writes.
import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { wholeOf } from '../../../src/base/vectors.js'
import { interruptMessage } from '../../../src/cli/supervisor/child-channel.js'
import { generateIdentity, identityOf } from '../../../src/network/identity.js'
import { checkpointVector } from '../../../src/peer/checkpoints/checkpoint-file.js'
import { latestCheckpoint } from '../../../src/peer/checkpoints/checkpoints.js'
import { fakeLoop } from '../../training/external/fakes.js'
import { Windows, whyNoWindows } from './wine.js'

const skein = 'node_modules/skein/dist/bin/main.js'

describe('On Windows', function () {
  this.timeout(300_000)
  let windows: Windows
  before(function () {
    const reason = whyNoWindows()
    if (reason !== null) {
      console.log(`    skipped, no Windows here: ${reason}`)
      this.skip()
    }
    // A mirror can take minutes for packages of another system.
    this.timeout(1_200_000)
    windows = new Windows()
    windows.install()
    const driver = fileURLToPath(new URL('interrupting.js', import.meta.url))
    cpSync(driver, join(windows.folder, 'interrupting.mjs'))
  })
  after(() => windows?.remove())

  it('a run is stopped in order after twenty versions, and goes on to the thirtieth', async () => {
    const up = ['up', '--stop-after', '30', '--out', 'runs\\trio', '--json']
    const message = JSON.stringify(interruptMessage)
    const stopped = await windows.run('interrupting.mjs', '20', message, skein, ...up)
    assert.equal(stopped.code, 130, stopped.stderr)
    assert.match(stopped.stderr, /^saving and stopping/)
    const finished = await windows.run(skein, 'up', '--resume', '--out', 'runs\\trio', '--json')
    assert.equal(finished.code, 0, finished.stderr)
    assert.match(finished.stdout, /"type":"run-finished",.*"versions":30,/)
  })

  it('a trainer in another process hands over its progress, and receives the model', async () => {
    const [, script, behaviour] = fakeLoop({ steps: 4, result: 'loop.json' })
    cpSync(script, join(windows.folder, 'loop.mjs'))
    const exact = ['run.compression.codec=fp32', 'run.localSteps=2'].flatMap((one) => ['--set', one])
    const up = ['up', '--out', 'runs\\loop', ...exact, '--', '.\\node.exe', 'loop.mjs', behaviour]
    const { code, stdout, stderr } = await windows.run(skein, ...up)
    assert.equal(code, 0, stdout + stderr)
    const { theta } = JSON.parse(readFileSync(join(windows.folder, 'loop.json'), 'utf8'))
    // Each step halves the distance from 1.
    assert.deepEqual(theta, Array(6).fill(15 / 16))
    const checkpoint = await latestCheckpoint(join(windows.folder, 'runs', 'loop', 'checkpoints'))
    assert.deepEqual([...(await wholeOf((await checkpointVector(checkpoint ?? '')) ?? assert.fail()))], theta)
  })

  it('the transport of --internet loads', async () => {
    const key = 'A'.repeat(43)
    const peer = identityOf(await generateIdentity())
    // Nothing listens at this bootstrap node, on the machine itself.
    const { stderr } = await windows.run(skein, 'status', `/hyperdht/${key}@127.0.0.1:9/p2p/${peer}`)
    assert.match(stderr, /the DHT cannot be reached|seems to block UDP/)
  })

  it('the model continues a text', async () => {
    const { code, stdout, stderr } = await windows.run(skein, 'sample', 'runs\\trio', 'The goose')
    assert.equal(code, 0, stderr)
    assert.match(stdout, /The goose/)
  })
})
