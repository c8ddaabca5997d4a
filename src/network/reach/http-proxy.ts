// Tunnels WebSockets through the HTTP proxy that the environment names.
import { type Agent, STATUS_CODES } from 'node:http'
import { BlockList, isIP } from 'node:net'
import { unescape as percentDecoded } from 'node:querystring'
import type { Multiaddr } from '@multiformats/multiaddr'
import { HttpsProxyAgent } from 'https-proxy-agent'
import { proxySettings } from '../../base/node/proxy-settings.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import { DialError, innermost } from '../errors.js'
import { isOnLocalNetwork, portOf } from './paths.js'

/**
 * The proxy for an address; null if it is dialed directly, as those on this machine's own subnets always are.
 *
 * @throws Error if the setting is invalid
 */
export function proxyFor(address: Multiaddr, env: NodeJS.ProcessEnv): URL | null {
  const { httpsProxy, httpProxy, noProxy } = proxySettings(env)
  const proxy = httpsProxy || httpProxy
  if (proxy === '' || isLoopbackOnly(String(address)) || isOnLocalNetwork(address)) return null
  const exceptions = noProxy.toLowerCase().split(/[,\s]+/)
  if (exceptions.some((exception) => covers(exception, address))) return null
  // With an unescaped slash in the password, a part of the credentials would be taken for the host, and shown.
  if (/^https?:\/\/[^/\\?#]+\/?$/i.test(proxy) && URL.canParse(proxy)) return new URL(proxy)
  throw new DialError(
    `the proxy in ${httpsProxy ? 'HTTPS_PROXY' : 'HTTP_PROXY'} is not of the form http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, with special characters percent-encoded`,
    { proxy: 'unusable' },
  )
}

/** Matches an entry of NO_PROXY as downloads do. Subnets count too, because most peers have no host name. */
function covers(exception: string, address: Multiaddr): boolean {
  const host = address.getComponents()[0]?.value?.toLowerCase() ?? ''
  const [, name = exception, port] = /^(\[.+\]|[^:]+):(\d+)$/.exec(exception) ?? []
  if (port !== undefined && Number(port) !== portOf(address)) return false
  if (name === '*') return true
  if (isIP(host) === 0) return `.${host}`.endsWith(`.${name.replace(/^\*?\./, '')}`)
  const [family, allBits] = isIP(host) === 6 ? (['ipv6', 128] as const) : (['ipv4', 32] as const)
  const [, ip = '', bits = allBits] = /^\[?([^\]/]+)\]?(?:\/(\d+))?$/.exec(name) ?? []
  if (isIP(ip) !== isIP(host) || Number(bits) > allBits) return false
  const subnet = new BlockList()
  subnet.addSubnet(ip, Number(bits), family)
  return subnet.check(host, family)
}

/** One connection through a proxy. */
export class ProxyTunnel {
  readonly agent: Agent
  readonly #host: string
  readonly #abandoned = new AbortController()
  /** The proxy's answer; null until there is one. */
  #status: number | null = null

  constructor({ origin, host, username, password }: URL) {
    this.#host = host
    // The library logs the proxy's URL if DEBUG is set, so it gets the credentials as a header.
    const credentials = Buffer.from(percentDecoded(`${username}:${password}`)).toString('base64')
    const headers = username || password ? { 'Proxy-Authorization': `Basic ${credentials}` } : {}
    this.agent = new HttpsProxyAgent(origin, { headers, signal: this.#abandoned.signal })
    this.agent.once('proxyConnect', ({ statusCode }: { readonly statusCode: number }) => {
      this.#status = statusCode
    })
  }

  /** Closes the connection to the proxy. Returns the error to report, which names the proxy if it is the cause. */
  abandon(error: unknown): unknown {
    this.#abandoned.abort()
    const status = this.#status
    if (status === 200) return error
    const proxy = `the proxy at ${this.#host}`
    if (status === null)
      return new DialError(`${proxy} does not answer (${innermost(error)})`, { proxy: 'unusable' })
    const answer = `${status} ${STATUS_CODES[status] ?? 'Unknown'}`
    // Some proxies answer a wrong password with 401.
    if (status === 407 || status === 401)
      return new DialError(`${proxy} needs a valid user name and password (${answer})`, {
        proxy: 'needs-login',
      })
    return status >= 500
      ? new DialError(`${proxy} cannot connect to the peer (${answer})`, { proxy: 'cannot-connect' })
      : new DialError(`${proxy} refuses to connect to the peer (${answer})`, { proxy: 'refuses' })
  }
}
