// Whatever keeps the hub from giving the bytes of a streamed file is an outage, and never damage.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { Outage } from '../../../src/data/data-error.js'
import { hubEndpoint } from '../../../src/data/hub/endpoint.js'
import { openHubDataset } from '../../../src/data/hub/hub.js'
import { hubReference } from '../../../src/data/hub/reference.js'
import { hubFiles } from '../../../src/data/stream/hub-files.js'
import { datasetFolder } from '../stream/streams.js'
import { gitHash, HubServer } from './hub-server.js'

const [older, newer] = ['a'.repeat(40), 'b'.repeat(40)]
const texts = { 'a.txt': 'geese', 'b.txt': 'swans' }
const corpus = 'hf://geese/stories'
const outage = (message: RegExp) => (error: unknown) => error instanceof Outage && message.test(error.message)

describe('A streamed file on the hub', () => {
  const folder = datasetFolder()
  const given = process.env
  const dataset = () => ({
    name: 'geese/stories',
    revisions: { main: older } as Record<string, string>,
    files: { ...texts },
    redirects: true,
    isGated: false,
  })
  let made: ReturnType<typeof dataset>
  let hub: HubServer
  beforeEach(async () => {
    made = dataset()
    hub = new HubServer(made)
    process.env = { HF_ENDPOINT: await hub.open(), XDG_CACHE_HOME: `${folder()}/cache`, HF_HOME: folder() }
  })
  afterEach(() => {
    process.env = given
    return hub.close()
  })

  /** Reads the first letters of files as a peer does that has just started. */
  function reader(named = corpus) {
    const open = hubFiles(`${corpus}@${older}`, { corpus: named }, 'add --new-data')
    return async (path: keyof typeof texts) => {
      const file = await open({ path, bytes: 5, access: 'bytes', digest: gitHash(texts[path]).slice(0, 16) })
      return Buffer.from(await file.read(0, 4)).toString()
    }
  }

  it('takes one request to the hub, and needs no cache once it is listed', async () => {
    const read = reader()
    await read('a.txt')
    rmSync(`${folder()}/cache`, { recursive: true })
    const { requests } = hub
    assert.deepEqual(await Promise.all([read('b.txt'), read('b.txt')]), ['swan', 'swan'])
    assert.equal(await read('b.txt'), 'swan')
    assert.equal(hub.requests, requests + 1)
  })

  it('is out while the hub does not find it, or has withdrawn access', async () => {
    const read = reader()
    await read('a.txt')
    for (const status of [404, 410]) {
      hub.busy.push(...Array(9).fill([status, {}]))
      await assert.rejects(read('b.txt'), outage(new RegExp(`${status}`)))
      hub.busy.length = 0
    }
    made.isGated = true
    await assert.rejects(read('b.txt'), outage(/accepted its conditions/))
    made.isGated = false
    assert.equal(await read('b.txt'), 'swan')
  })

  it('is out at once if the hub is busy, which is then left alone', async () => {
    const read = reader()
    await read('a.txt')
    hub.busy.push([429, { 'retry-after': '300' }])
    await assert.rejects(read('b.txt'), outage(/is busy for 300 s/))
    const { requests } = hub
    await assert.rejects(read('b.txt'), outage(/is busy/))
    assert.equal(hub.requests, requests)
  })

  it('comes from the newest commit once its own is gone, unless it has changed', async () => {
    const running = reader()
    await running('a.txt')
    ;[made.revisions.main, made.files['b.txt']] = [newer, 'ducks']
    rmSync(`${folder()}/cache`, { recursive: true })
    for (const read of [running, reader()]) {
      await assert.rejects(
        read('b.txt'),
        outage(/no longer has geese\/stories\/b\.txt at commit a{40}.*changed/),
      )
      assert.equal(await read('a.txt'), 'gees')
    }
    made.revisions.v1 = older
    made.files['b.txt'] = texts['b.txt']
    assert.equal(await running('b.txt'), 'swan')
  })

  it('follows the branch that the run was founded on', async () => {
    made.revisions = { main: 'c'.repeat(40), 'refs/convert/parquet': newer }
    assert.equal(await reader(`${corpus}@refs/convert/parquet`)('a.txt'), 'gees')
    assert.deepEqual(hub.commits, new Set([newer]))
  })

  it('is given up if a listing or a download falls silent', async () => {
    const place = await hubEndpoint(process.env, { warn: assert.fail, isStreaming: true }, 1)
    const patient = await hubEndpoint(process.env, { warn: assert.fail })
    // The commit's listing is cached, so that the short deadline concerns only what falls silent.
    await openHubDataset(hubReference(corpus), patient, () => {})
    const { train } = await openHubDataset(hubReference(`${corpus}@${older}`), place, () => {})
    hub.silence = 'downloads'
    await assert.rejects(train[0].fetch(0, 5), outage(/stopped after 0 of 5 bytes.*Timeout/))
    assert.ok(hub.ranges.length <= 1)
    hub.silence = 'answers'
    await assert.rejects(
      openHubDataset(hubReference(`${corpus}@v1`), place, () => {}),
      outage(/Headers Timeout/),
    )
  })
})
