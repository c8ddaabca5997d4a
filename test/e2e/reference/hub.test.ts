// When the tests with a published model may be skipped.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { whyNoHub } from './hub.js'

describe('The hub of published models', () => {
  // The name of the model says how to answer.
  const hub = createServer(({ url = '', socket }, response) => {
    const status = Number(url.split('/')[2])
    if (Number.isNaN(status)) socket.destroy()
    else response.writeHead(status).end()
  })
  const ask = (name: number | string) =>
    whyNoHub(`owner/${name}`, `http://127.0.0.1:${(hub.address() as AddressInfo).port}`)
  before(() => once(hub.listen(0, '127.0.0.1'), 'listening'))
  after(() => void hub.close())

  it('counts as reachable even if it refuses a model or does not know it', async () => {
    for (const status of [200, 401, 403, 404]) assert.equal(await ask(status), null)
  })

  it('counts as unreachable if it hangs up, is overloaded or is down', async () => {
    assert.match(`${await ask('silent')}`, /does not answer/)
    for (const status of [429, 503]) assert.match(`${await ask(status)}`, /answers with status/)
  })
})
