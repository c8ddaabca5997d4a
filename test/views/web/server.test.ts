// The server of the live page, as clients see it.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import type { History } from '../../../src/views/web/history.js'
import { PageServer } from '../../../src/views/web/server.js'
import { applied, runRecords } from '../records.js'

const file = { compressed: new Uint8Array(), policy: '' }
const opened: PageServer[] = []

async function open(host = '127.0.0.1', port = 0, site: string | null = null): Promise<PageServer> {
  const page = await PageServer.open({ host, port, site, peers: async () => [], ask: async () => {}, file })
  opened.push(page)
  return page
}

async function ask(url: string | URL): Promise<IncomingMessage> {
  const [response] = await once(get(url), 'response')
  return response as IncomingMessage
}

/** A response whose body does not matter. It is read anyway, because the socket stays open otherwise. */
async function heard(url: string | URL, headers = {}): Promise<IncomingMessage> {
  const [response] = await once(get(url, { headers }), 'response')
  await text(response)
  return response
}

/** The next message of an event stream. */
async function next(events: AsyncIterator<Buffer>, kind: string): Promise<unknown> {
  let heard = ''
  for (;;) {
    const { value, done } = await events.next()
    if (done) throw new Error(`the stream ended: ${heard}`)
    heard += String(value)
    const message = new RegExp(`event: ${kind}\ndata: (.*)\n\n`).exec(heard)
    if (message !== null) return JSON.parse(message[1])
  }
}

describe('The server of the live page', () => {
  afterEach(() => {
    for (const page of opened.splice(0)) page.close()
  })

  it('sends a late client the whole history first, and then new records', async () => {
    const page = await open()
    for (const record of runRecords(3)) page.record(unseenSwarm(), record)
    const events = (await ask(new URL('events', page.urls[0])))[Symbol.asyncIterator]()
    assert.equal(((await next(events, 'history')) as History).state.version, 3)
    const fourth = applied(20, 4, 'anser')
    page.record(unseenSwarm(), fourth)
    assert.deepEqual(await next(events, 'records'), [fourth])
  })

  it('gives Prometheus the state of the run and its peers', async () => {
    const page = await open()
    for (const record of runRecords(3)) page.record(unseenSwarm(), record)
    const metrics = await text(await ask(new URL('metrics', page.urls[0])))
    assert.match(metrics, /^skein_version 3$/m)
    assert.match(metrics, /^skein_peer_leads\{peer="anser",cluster="north"\} 1$/m)
    assert.match(
      metrics,
      /^skein_peer_sent_bytes_total\{peer="cygnus",cluster="south",purpose="gossip"\} \d+$/m,
    )
  })

  it('reveals nothing to other machines without the token', async () => {
    const page = await open('0.0.0.0')
    const url = new URL(page.urls[0])
    assert.equal((await ask(url)).statusCode, 200)
    url.search = ''
    for (const path of ['', 'events', 'metrics'])
      assert.equal((await ask(new URL(path, url))).statusCode, 403, path)
  })

  it('passes on notes from the command, and marks peers as gone', async () => {
    const page = await open()
    for (const record of runRecords(3)) page.record(unseenSwarm(), record)
    page.note('peer branta was killed', 'branta')
    const metrics = await text(await ask(new URL('metrics', page.urls[0])))
    assert.match(metrics, /^skein_peer_steps_per_second\{peer="anser",cluster="north"\} 8$/m)
    assert.doesNotMatch(metrics, /^skein_peer_steps_per_second\{peer="branta"/m)
    const events = (await ask(new URL('events', page.urls[0])))[Symbol.asyncIterator]()
    assert.equal(((await next(events, 'history')) as History).events.at(-1)?.text, 'peer branta was killed')
  })

  it('reports a port that another program is using', async () => {
    const { port } = new URL((await open()).urls[0])
    await assert.rejects(open('127.0.0.1', Number(port)), {
      message: `cannot serve the live page at 127.0.0.1:${port}: the port is in use`,
    })
  })

  it('serves the built page and nothing else', async () => {
    const page = await PageServer.open({
      host: '127.0.0.1',
      port: 0,
      peers: async () => [],
      ask: async () => {},
    })
    opened.push(page)
    const response = await ask(page.urls[0])
    const compressed = Buffer.concat((await response.toArray()) as Buffer[])
    assert.ok(compressed.length < 300_000, `${compressed.length} bytes`)
    assert.match(gunzipSync(compressed).toString(), /^<!doctype html>/)
    assert.equal((await ask(new URL('../package.json', page.urls[0]))).statusCode, 404)
  })

  it('serves the page for training without a token, and nothing else', async () => {
    const page = await open('0.0.0.0')
    const [link] = page.linksFor('skein1abc')
    assert.match(link, /^http:\/\/127\.0\.0\.1:\d+\/join\/#skein1abc$/)
    const { statusCode, headers } = await heard(link)
    assert.equal(statusCode, 200)
    assert.match(String(headers['content-security-policy']), /^default-src 'none'/)
    for (const [path, status] of [
      ['peer.js', 200],
      ['_headers', 200],
      ['NOTICES.txt', 200],
      ['..%2fpage%2fpage.js', 404],
      ['%2e%2e/page/page.js', 403],
      ['none.js', 404],
    ] as const)
      assert.equal((await heard(new URL(path, link))).statusCode, status, path)
    const site = 'https://friends.example.org/skein/'
    const [, elsewhere] = (await open('0.0.0.0', 0, site)).linksFor('skein1abc')
    assert.equal(elsewhere, `${site}#skein1abc`)
    const known = await heard(link, { 'if-none-match': String(headers.etag) })
    assert.equal(known.statusCode, 304)
  })
})
