// Which addresses are dialed through the proxy, and how its failures are explained.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, get } from 'node:http'
import type { AddressInfo } from 'node:net'
import { multiaddr } from '@multiformats/multiaddr'
import { diagnosed, messageOf } from '../../../src/network/errors.js'
import { ProxyTunnel, proxyFor } from '../../../src/network/reach/http-proxy.js'
import { endedRunProblem } from '../../../src/peer/join/ended-run.js'
import { noWayOutProblem } from '../../../src/peer/join/no-way-out.js'

const [four, six, named] = ['/ip4/203.0.113.5', '/ip6/2001:db8::5', '/dns4/attic.example.org']

describe('The proxy for a WebSocket', () => {
  const chosen = (env: NodeJS.ProcessEnv, host = four) =>
    proxyFor(multiaddr(`${host}/tcp/443/tls/ws`), env)?.origin

  it('comes from https_proxy, HTTPS_PROXY or HTTP_PROXY, in this order', () => {
    assert.equal(chosen({ https_proxy: 'a:1', HTTPS_PROXY: 'b:2' }), 'http://a:1')
    assert.equal(chosen({ HTTPS_PROXY: 'https://b:2/', HTTP_PROXY: 'c:3' }), 'https://b:2')
    assert.equal(chosen({ HTTP_PROXY: 'c:3' }), 'http://c:3')
    assert.equal(chosen({}), undefined)
  })

  it('is not used for this machine', () => {
    for (const host of ['/ip4/127.0.0.1', '/ip6/::1', '/dns4/localhost'])
      assert.equal(chosen({ HTTPS_PROXY: 'a:1' }, host), undefined)
  })

  for (const [NO_PROXY, direct] of [
    ['*', [four, six, named]],
    ['Example.org, 203.0.113.5', [four, named]],
    ['.example.org:443,[2001:db8::5]:443', [six, named]],
    ['*.example.org 2001:db8::5', [six, named]],
    ['203.0.0.0/16,2001:db8::/32', [four, six]],
    ['ample.org,113.5,203.0.113.5:80,203.0.113.5/99,10.0.0.0/8,', []],
  ] as const)
    it(`follows NO_PROXY=${NO_PROXY}`, () =>
      assert.deepEqual(
        [four, six, named].filter((host) => !chosen({ HTTPS_PROXY: 'a:1', NO_PROXY }, host)),
        direct,
      ))

  it('is rejected if it is malformed, without quoting it', () => {
    for (const HTTPS_PROXY of ['socks5://anna:b@c:1', 'http://anna:12/34@c:1', 'http://anna:b@c:port'])
      assert.throws(() => chosen({ HTTPS_PROXY }), { message: /^the proxy in HTTPS_PROXY is not(?!.*anna)/ })
  })
})

describe('A tunnel through a proxy', () => {
  const proxy = createServer()
  beforeEach(() => once(proxy.listen(0, '127.0.0.1'), 'listening'))
  afterEach(() => new Promise((resolve) => proxy.close(() => resolve(null))))

  function open(port = (proxy.address() as AddressInfo).port) {
    const tunnel = new ProxyTunnel(new URL(`http://anna:p%40ss@127.0.0.1:${port}`))
    const request = get(`http://127.0.0.1:${port}`, { agent: tunnel.agent })
    const failure = once(request, 'response')
      .catch((error) => error)
      .then((error) => new Map([[four, diagnosed(tunnel.abandon(error))]]))
    return { tunnel, failure }
  }

  for (const [status, remedy] of [
    [407, /USER:PASSWORD/],
    [403, /port 443/],
    [503, /the run is up/],
  ] as const)
    it(`sends the credentials, and has a remedy for status ${status}`, async () => {
      const { failure } = open()
      const [{ headers }, socket] = await once(proxy, 'connect')
      socket.end(`HTTP/1.1 ${status} No\r\n\r\n`)
      assert.equal(headers['proxy-authorization'], `Basic ${btoa('anna:p@ss')}`)
      assert.match(noWayOutProblem([four], await failure)?.remedy ?? '', remedy)
    })

  it('is closed if it is abandoned before the proxy answers', async () => {
    const { tunnel } = open()
    const [, socket] = await once(proxy, 'connect')
    assert.match(messageOf(tunnel.abandon(new Error('timeout'))), /does not answer \(timeout\)/)
    await once(socket.resume(), 'end')
    socket.destroy()
  })

  it('blames a proxy that is down, not the run', async () => {
    const { port } = proxy.address() as AddressInfo
    proxy.close()
    const failures = await open(port).failure
    assert.match(noWayOutProblem([four], failures)?.what ?? '', /^the proxy at .*ECONNREFUSED/)
    assert.equal(endedRunProblem([four], failures), null)
  })
})
