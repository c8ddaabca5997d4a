// Reads the event files of a run and of a report with TensorBoard's own reader, which also verifies their checksums.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Workplace } from '../../cli/processes.js'
import { writeRun } from '../../lab/report/folders.js'
import { runPython } from './environment.js'

const reader = `
import json, sys
from tensorboard.backend.event_processing.event_multiplexer import EventMultiplexer
log = EventMultiplexer().AddRunsFromDirectory(sys.argv[1]).Reload()
def points(run, tag):
    return [[one.wall_time - log.FirstEventTimestamp(run), one.step, str(one.value)] for one in log.Scalars(run, tag)]
print(json.dumps({run: {tag: points(run, tag) for tag in tags["scalars"]} for run, tags in log.Runs().items()}))`

describe('TensorBoard', () => {
  const place = new Workplace()
  after(() => place.remove())

  it('reads what a peer writes while it trains', async () => {
    const { code, stderr } = await place.run(
      'up',
      'solo',
      '--set',
      'run.model.preset=nano',
      '--stop-after',
      '2',
      '--out',
      'live',
    )
    assert.equal(code, 0, stderr)
    const { wren } = JSON.parse(runPython(['-c', reader, 'live/tensorboard'], place.folder))
    for (const metric of [
      'training_loss',
      'validation_loss',
      'learning_rate',
      'gradient_norm',
      'tokens_per_second',
    ]) {
      const [, tokens, value] = wren[`${metric}/by_tokens`].at(-1)
      assert.ok(
        tokens === 8 * 32 * wren[`${metric}/by_steps`].at(-1)[1] && tokens > 0 && Number(value) > 0,
        metric,
      )
    }
  })

  it('reads the curves of each run by time, steps and tokens', async () => {
    writeRun(join(place.folder, 'a'), { losses: [5, 4.5, 3] })
    writeRun(join(place.folder, 'huge'), { losses: [5, null], steps: 1e9 })
    const { code, stderr } = await place.run('report', 'a', 'huge')
    assert.equal(code, 0, stderr)
    const runs = JSON.parse(runPython(['-c', reader, 'comparison/tensorboard'], place.folder))
    const curve = (run: string, tag: string) => runs[run][tag].join(' ')
    assert.equal(curve('a', 'validation_loss/by_steps'), '0,0,5.0 10,20,4.5 20,40,3.0')
    assert.equal(curve('a', 'accuracy/by_tokens'), '0,0,0.0 10,2000,0.25 20,4000,0.5')
    assert.equal(curve('a', 'training_loss/by_steps'), '10,20,4.0 20,40,4.0')
    assert.equal(curve('huge', 'validation_loss/by_tokens'), '0,0,5.0 10,100000000000,inf')
  })
})
