// `skein storm`, in this process except for Ctrl-C.
import assert from 'node:assert/strict'
import { answer } from './answers.js'
import { realMain, start, Workplace } from './processes.js'

describe('skein storm', () => {
  const place = new Workplace()
  after(() => place.remove())
  const skein = (...args: readonly string[]) => answer(['storm', ...args])

  it('reports what was exercised, and that no promise was broken', async () => {
    const { code, stdout, stderr } = await skein('--seeds', '2', '--from', '3')
    assert.deepEqual([code, stderr], [0, '2 storms from seed 3\n'])
    assert.match(stdout, /^entry: admit \d+, apply \d+, assign \d+, /m)
    assert.match(stdout, /^2 storms, \d+ events, .* of virtual time, in .* events\/s$/m)
    assert.match(stdout, /^no invariant was violated$/m)
  })

  it('prints a JSON document for scripts, which is the same for the same seeds', async () => {
    const [first, again] = await Promise.all([
      skein('--seeds', '1', '--from', '37', '--json'),
      skein('--seeds', '1', '--from', '37', '--json'),
    ])
    assert.deepEqual([first.code, first.stderr], [0, ''])
    assert.equal(first.stdout, again.stdout)
    const { seeds, events, virtualSeconds, broken, ...rest } = JSON.parse(first.stdout)
    assert.deepEqual([seeds, broken, rest], [1, [], {}])
    assert.ok(events >= 1_000 && virtualSeconds > 10)
  })

  it('prints the transcript of a single storm', async () => {
    const { code, stdout } = await skein('--seeds', '1', '--from', '37', '--transcript')
    assert.equal(code, 0)
    assert.match(stdout, /^ +0 ms {2}peer-0: started$/m)
    assert.match(stdout, /-> end: finished/)
  })

  it('prints the results so far on Ctrl-C', async () => {
    const { process, ended } = start(realMain, ['storm', '--seeds', '1000000'], place.folder)
    process.stderr?.once('data', () => process.kill('SIGINT'))
    const { code, stdout } = await ended
    assert.equal(code, 130)
    assert.match(stdout, /^\d+ storms, /m)
  })

  it('rejects an invalid count with exit code 2 and a reason', async () => {
    const { code, stdout, stderr } = await skein('--seeds', 'many')
    assert.deepEqual([code, stdout], [2, ''])
    assert.match(stderr, /--seeds .*whole number of at least 1/)
  })
})
