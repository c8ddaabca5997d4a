// Decides who may see the live page: clients on this machine, or others with the token from its address.

import { timingSafeEqual } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { isIP } from 'node:net'
import { keyHeader } from '../questions.js'

const cookie = 'skein-token'

export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'))

/**
 * Whether a request may be answered.
 *
 * @param token required token; null if only this machine can connect. In that case the host name must be this machine's,
 * too, because another site could point its own name here (DNS rebinding).
 */
export function isAllowed(
  { headers, url = '/' }: Pick<IncomingMessage, 'headers' | 'url'>,
  token: string | null,
): boolean {
  if (token === null) return isLoopback(hostOf(headers.host ?? ''))
  const given = [
    new URL(url, 'http://page').searchParams.get('token'),
    /^Bearer (.+)$/.exec(headers.authorization ?? '')?.[1],
    (headers.cookie ?? '')
      .split(/; */)
      .find((one) => one.startsWith(`${cookie}=`))
      ?.slice(cookie.length + 1),
  ]
  return given.some((one) => one != null && isSame(one, token))
}

/** Whether a request has the owner's key. It may be in the address, because an EventSource cannot set headers. */
export const hasKey = (
  { headers, url = '/' }: Pick<IncomingMessage, 'headers' | 'url'>,
  key: string,
): boolean => isSame(String(headers[keyHeader] ?? new URL(url, 'http://page').searchParams.get('key')), key)

/**
 * Whether a request comes from the user who started the run: from this machine, from the page itself, and with the key.
 * The address alone would also admit other accounts here, and everyone behind a local proxy.
 */
export function isOwner(
  {
    headers,
    socket,
  }: Pick<IncomingMessage, 'headers'> & {
    readonly socket: Pick<IncomingMessage['socket'], 'remoteAddress' | 'localAddress'>
  },
  key: string,
): boolean {
  const { remoteAddress = '', localAddress } = socket
  const isHere = remoteAddress === localAddress || isLoopback(remoteAddress.replace(/^::ffff:/, ''))
  const isFromPage = headers.origin === undefined || headers.origin === `http://${headers.host}`
  return isHere && isFromPage && isSame(String(headers[keyHeader]), key)
}

export function refuse(response: ServerResponse, status: number, words: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' })
  response.end(`${words}\n`)
}

/** Cookie that keeps the token in the browser, so that requests made by the page have it too. */
export const rememberToken = (token: string): string =>
  `${cookie}=${token}; HttpOnly; SameSite=Strict; Path=/`

const hostOf = (header: string): string => header.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1')

/** Takes constant time, so that the duration does not reveal where the two differ. */
function isSame(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)]
  return left.length === right.length && timingSafeEqual(left, right)
}
