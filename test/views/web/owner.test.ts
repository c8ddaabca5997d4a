// Who may ask the model and see the ticket, and within which limits.

import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { peerId } from '../../../src/base/ids.js'
import { UserError } from '../../../src/base/user-error.js'
import { type AskModel, askLimits, keyHeader } from '../../../src/views/questions.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { isOwner } from '../../../src/views/web/access.js'
import { OwnerRoutes } from '../../../src/views/web/owner-routes.js'
import { PageServer } from '../../../src/views/web/server.js'
import { at } from '../records.js'

describe('The owner of the live page', () => {
  let page: PageServer
  let key: string
  const model = new EventEmitter()
  const ask: AskModel = async (question, show, stop) => {
    show({ by: 'base', text: question })
    if (question === 'fail') throw new UserError('usage', 'no', 'try again')
    if (question !== 'wait') return
    await once(stop, 'abort')
    model.emit('stopped')
  }
  const begin = (path: string, headers = {}, method = 'POST') =>
    request(new URL(path, page.urls[0]), { method, agent: false, headers: { [keyHeader]: key, ...headers } })
  const send = async (path: string, body = '', headers = {}, method = 'POST'): Promise<IncomingMessage> =>
    (await once(begin(path, headers, method).end(body), 'response'))[0]
  const statusOf = async (...args: Parameters<typeof send>) => (await send(...args)).resume().statusCode

  beforeEach(async () => {
    const file = { compressed: new Uint8Array(), policy: '' }
    page = await PageServer.open({ host: '127.0.0.1', port: 0, peers: async () => [], ask, file })
    key = page.ownUrl.split('#key=')[1]
  })
  afterEach(() => page.close())

  it('is on this machine, on whichever interface the page is served', () => {
    const from = (remoteAddress?: string, localAddress?: string) =>
      isOwner({ headers: { [keyHeader]: key }, socket: { remoteAddress, localAddress } }, key)
    assert.ok(from('192.0.2.1', '192.0.2.1') && from('::ffff:127.0.0.1', '::ffff:127.0.0.2'))
    assert.ok(!from('192.0.2.2', '192.0.2.1') && !from())
  })

  it('has the key, and uses the page itself', async () => {
    for (const path of OwnerRoutes.paths) {
      assert.equal(await statusOf(path, 'Who?', { origin: new URL(page.urls[0]).origin }), 200)
      for (const headers of [
        { [keyHeader]: '' },
        { origin: 'http://127.0.0.1:1' },
        { origin: 'null' },
        { host: 'other.example' },
      ])
        assert.equal(await statusOf(path, 'Who?', headers), 403, JSON.stringify(headers))
      assert.equal(await statusOf(path, '', {}, 'GET'), 405)
    }
  })

  it('gets the ticket, which those who watch do not', async () => {
    const events = (query = '', headers = {}) => fetch(new URL(`events${query}`, page.urls[0]), { headers })
    const [watcher, owner] = [await events(), await events('', { [keyHeader]: key })]
    const addresses = ['/ip4/192.0.2.1/tcp/1']
    page.record(
      unseenSwarm(),
      at(1, 'anser', { type: 'listening', id: peerId('p'), addresses, ticket: 'skein1abc' }),
    )
    assert.match(await text(await send('ticket')), /skein join skein1abc/)
    const [lateWatcher, lateOwner] = [await events('?key=wrong'), await events(`?key=${key}`)]
    page.close()
    for (const client of [owner, lateOwner]) assert.match(await client.text(), /"ticket":"skein1abc"/)
    const heard = (await watcher.text()) + (await lateWatcher.text())
    assert.ok(heard.includes('"listening"') && !heard.includes('skein1abc') && !heard.includes(key))
  })

  it('asks questions of a limited length', async () => {
    assert.equal(await statusOf('ask', '雁'.repeat(askLimits.characters)), 200)
    assert.equal(await statusOf('ask', '雁'.repeat(askLimits.characters + 1)), 413)
    assert.equal(await statusOf('ask', 'a'.repeat(askLimits.characters + 1)), 400)
    assert.equal(await statusOf('ask', ' '), 400)
    assert.equal(await statusOf('ask', 'a', { 'transfer-encoding': 'chunked' }), 413)
  })

  it('asks one at a time, and stops the model by leaving', async () => {
    const waiting = await send('ask', 'wait')
    assert.equal(await statusOf('ask', 'Who?'), 429)
    waiting.destroy()
    await once(model, 'stopped')
    assert.equal(await text(await send('ask', 'Who?')), '{"by":"base","text":"Who?"}\n')
  })

  it('can go on after a question that fails or is cut short', async () => {
    assert.match(await text(await send('ask', 'fail')), /{"by":"base","problem":"no; try again"}/)
    const cut = begin('ask', { 'content-length': 9, expect: '100-continue' }).on('error', () => {})
    await once(cut, 'continue')
    cut.destroy()
    assert.equal(await statusOf('ask', 'Who?'), 200)
  })
})
