// Downloads from a hub that redirects to signed links on another server.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { rangesOf } from '../../../src/data/hub/ranges.js'
import { placeAt } from './hub-server.js'

const content = Uint8Array.from({ length: 20 }, (_, i) => i)
const urlOf = (server: Server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`

/**
 * Downloads each byte as a range of its own, and counts the requests to the hub.
 *
 * @param uses how many ranges a link for the whole file serves before it expires
 */
async function hubRequests(uses: number): Promise<number> {
  const links: { readonly range?: string; left: number }[] = []
  const tokens = { hub: new Set<unknown>(), storage: new Set<unknown>() }
  const storage = createServer(({ method, url = '', headers: { range = '', authorization } }, response) => {
    tokens.storage.add(authorization)
    const link = links[Number(url.slice(1))]
    const isValid = method === 'GET' && (link.range === undefined ? link.left-- > 0 : link.range === range)
    const at = Number(/\d+/.exec(range))
    response.writeHead(isValid ? 206 : 403).end(isValid ? content.subarray(at, at + 1) : '')
  })
  const hub = createServer(({ headers: { range, authorization } }, response) => {
    tokens.hub.add(authorization)
    response.writeHead(302, { location: `${urlOf(storage)}/${links.push({ range, left: uses }) - 1}` }).end()
  })
  for (const server of [hub, storage]) await once(server.listen(0, '127.0.0.1'), 'listening')
  try {
    const read = rangesOf(
      { path: 'model.safetensors', bytes: content.length, id: 'a' },
      { type: 'model', name: 'geese/tiny', revision: 'c'.repeat(40) },
      placeAt(urlOf(hub), 'unused', { token: 'hf_geese' }),
    )
    for (const at of content) assert.deepEqual([...(await read(at, at + 1))], [at])
    assert.deepEqual(tokens, { hub: new Set(['Bearer hf_geese']), storage: new Set([undefined]) })
    return links.length
  } finally {
    for (const server of [hub, storage]) server.close().closeAllConnections()
  }
}

describe('A large file on the hub', () => {
  it('takes one request to the hub, which alone gets the token', async () =>
    assert.equal(await hubRequests(100), 1))

  it('gets a new link when the old one has expired', async () => assert.equal(await hubRequests(10), 3))

  it('is requested from the hub range by range if its links cannot be reused', async () =>
    assert.equal(await hubRequests(0), content.length + 1))
})
