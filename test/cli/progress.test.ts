// What users see while a command takes longer than a moment.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { Io } from '../../src/cli/io.js'
import { type OnProgress, withProgress } from '../../src/cli/output/progress.js'

describe('The progress of a task', () => {
  let now = 0
  beforeEach(() => {
    mock.timers.enable({ apis: ['setInterval'] })
    mock.method(performance, 'now', () => now)
  })
  afterEach(() => {
    mock.timers.reset()
    mock.restoreAll()
  })

  /** The output while `task` is running. */
  async function shown(isTTY: boolean, task: (progress: OnProgress) => void): Promise<string> {
    const written: string[] = []
    const stderr = { isTTY, columns: 80, write: (text: string) => written.push(text) }
    await withProgress({ stderr } as unknown as Pick<Io, 'stderr'>, 'counting geese', async (progress) =>
      task(progress),
    )
    return written.join('')
  }

  it('is not shown if the task takes less than a second', async () => {
    for (const isTTY of [true, false]) assert.equal(await shown(isTTY, (progress) => progress(0.5)), '')
  })

  it('is shown on a terminal as a bar with the time left, which is removed at the end', async () => {
    const text = await shown(true, (progress) => {
      progress(0.5)
      mock.timers.tick(1000)
    })
    const redrawn = '\r\u001b[2K'
    assert.equal(text, `${redrawn}counting geese  ${'█'.repeat(10)}${'░'.repeat(10)} 0:00 left${redrawn}`)
  })

  it('is shown separately for each part, with the time left for that part', async () => {
    const text = await shown(true, (progress) => {
      mock.timers.tick(1000)
      progress(1, 'reading')
      progress(0, 'tokenizing')
      now += 60_000
      progress(0.5, 'tokenizing')
    })
    assert.match(text, /reading {2}█{20} 0:00 left.*tokenizing {2}█{10}░{10} 1:00 left/s)
  })

  it('is shown as elapsed time if the share that is done is unknown', async () => {
    assert.match(await shown(true, () => mock.timers.tick(1000)), /counting geese \.\.\. 0:00/)
  })

  it('is printed only once without a terminal if the task takes a few seconds', async () => {
    const text = await shown(false, (progress) => {
      for (const share of [0.1, 0.2, 0.3]) {
        progress(share)
        mock.timers.tick(1000)
      }
    })
    assert.equal(text, 'counting geese ...\n')
  })

  it('is printed with the share done every ten seconds without a terminal', async () => {
    const text = await shown(false, (progress) => {
      for (let seconds = 1; seconds <= 25; seconds++) {
        now += 1000
        progress(seconds / 44)
        mock.timers.tick(1000)
      }
    })
    assert.deepEqual(text.trimEnd().split('\n'), [
      'counting geese ...',
      'counting geese: 25 %, about 0:33 left ...',
      'counting geese: 48 %, about 0:23 left ...',
    ])
  })

  it('is printed once per part without a terminal', async () => {
    const text = await shown(false, (progress) => {
      mock.timers.tick(1000)
      for (const share of [0.1, 0.2]) {
        progress(share, 'counting ducks')
        mock.timers.tick(1000)
      }
    })
    assert.equal(text, 'counting geese ...\ncounting ducks ...\n')
  })
})
