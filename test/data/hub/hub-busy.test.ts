// A hub that receives too many requests says when to try again.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openHubDataset } from '../../../src/data/hub/hub.js'
import { maxWaitMs, withRetries } from '../../../src/data/hub/rate-limit.js'
import { hubReference } from '../../../src/data/hub/reference.js'
import { withFiles } from '../files.js'
import { HubServer, placeAt } from './hub-server.js'

describe('A hub that is busy', () => {
  const made = { name: 'geese/stories', revisions: { main: 'a'.repeat(40) }, files: { 'a.txt': 'geese' } }
  let server: HubServer
  let warnings: string[]
  let waits: number[]

  beforeEach(async () => {
    server = new HubServer(made)
    await server.open()
    warnings = []
    waits = []
  })
  afterEach(() => server.close())

  const fetchPatiently = () =>
    withRetries(fetch, { warn: (message) => warnings.push(message) }, 250, async (ms) => void waits.push(ms))
  const open = (folder: string) => {
    const place = placeAt(server.endpoint, folder, { fetch: fetchPatiently() })
    return openHubDataset(hubReference('hf://geese/stories'), place, () => {})
  }

  it('is asked again when it says: after some seconds, at a date, or when its rate limit resets', () =>
    withFiles({}, async (folder) => {
      const date = new Date(Date.now() + 30_000).toUTCString()
      server.busy.push([429, { 'retry-after': '7' }], [503, { 'retry-after': date }])
      const { train } = await open(join(folder, 'cache'))
      server.busy.push([429, { ratelimit: '"resolvers";r=0;t=55' }])
      assert.equal(Buffer.from(await train[0].read(0, 5)).toString(), 'geese')
      assert.equal(waits.length, 3)
      assert.deepEqual([waits[0], waits[2]], [7_000, 56_000])
      assert(waits[1] >= Date.parse(date) - Date.now() && waits[1] <= 30_000, `${waits[1]}`)
      assert.match(warnings[0], /^127\.0\.0\.1:\d+ is busy: trying again in 7 s\.$/)
      assert.equal(warnings.length, 3)
    }))

  it('is asked less and less often if it keeps saying that it can be asked at once', async () => {
    for (let i = 0; i < 4; i++) server.busy.push([429, { 'retry-after': '0' }])
    await fetchPatiently()(server.endpoint)
    assert.deepEqual(waits, [250, 500, 1_000, 2_000])
  })

  it('is reported once for requests that wait together', async () => {
    server.busy.push([429, { 'retry-after': '7' }], [429, { 'retry-after': '7' }])
    const waiting: (() => void)[] = []
    const untilBothWait = () =>
      new Promise<void>((resolve) => {
        if (waiting.push(resolve) === 2) for (const wake of waiting) wake()
      })
    const ask = withRetries(fetch, { warn: (message) => warnings.push(message) }, 250, untilBothWait)
    await Promise.all([ask(server.endpoint), ask(server.endpoint)])
    assert.equal(warnings.length, 1)
  })

  it('is not waited for longer than ten minutes', () =>
    withFiles({}, async (folder) => {
      assert.equal(maxWaitMs, 600_000)
      server.busy.push([429, { 'retry-after': '400' }], [429, { 'retry-after': '201' }])
      await assert.rejects(open(join(folder, 'cache')), {
        name: 'UserError',
        message: /will answer again in 201 s: skein waits at most 600 s/,
        remedy: /HF_TOKEN/,
      })
      assert.deepEqual(waits, [400_000])
    }))

  it('is not waited for if it does not say how long, or if the peer is stopped', async () => {
    server.busy.push([429, {}])
    assert.equal((await fetchPatiently()(server.endpoint)).status, 429)
    server.busy.push([429, { 'retry-after': '60' }])
    const stopped = withRetries(fetch, { warn: () => {}, stop: AbortSignal.abort() }, 250)
    await assert.rejects(stopped(server.endpoint), { name: 'AbortError' })
  })
})
