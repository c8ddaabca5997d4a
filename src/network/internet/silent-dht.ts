// Finds out why no node of the DHT answers: this machine's network, the names of the nodes, or the nodes themselves.

import { createSocket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { connect } from 'node:net'
import type { NodeAddress } from 'hyperdht'
import type { Cause } from '../../protocol/ports/probe.js'
import { ownIps } from '../reach/paths.js'
import { causes } from './causes.js'

const ANSWER_MS = 2_000
/** Networks that block nearly everything still let this port through. */
const WEB_PORT = 443

export async function whySilent(bootstrap: readonly NodeAddress[]): Promise<Cause> {
  const own = ownIps()
  if (own.length > 0 && own.every((ip) => ip.includes(':'))) return causes.noIpv4
  // The library's own nodes are written as IP@NAME.
  const found = await Promise.allSettled(
    bootstrap.map(async ({ host, port }) => ({ ...(await lookup(host.split('@')[0], { family: 4 })), port })),
  )
  const nodes = found.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
  if (nodes.length === 0) return causes.unknownName
  const verdicts = await Promise.all(nodes.map(({ address, port }) => isUdpBlocked(address, port)))
  return verdicts.includes(true) ? causes.blockedUdp : causes.noDht
}

/** A machine that is up answers TCP, if only by refusing it. If its node is not running, it refuses UDP too. */
async function isUdpBlocked(host: string, port: number): Promise<boolean> {
  const signal = AbortSignal.timeout(ANSWER_MS)
  const tcp = [port, WEB_PORT].map((one) => connect({ host, port: one, family: 4 }).on('error', () => {}))
  const udp = createSocket('udp4').on('error', () => {})
  udp.once('connect', () => udp.send(Buffer.of(0), () => {})).connect(port, host)
  const isRefusal = ({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED' || code === 'ECONNRESET'
  const [answersUdp, ...answersTcp] = await Promise.all(
    [once(udp, 'message', { signal }), ...tcp.map((socket) => once(socket, 'connect', { signal }))].map(
      (answer) => answer.then(() => true, isRefusal),
    ),
  )
  for (const socket of tcp) socket.destroy()
  udp.close()
  return answersTcp.includes(true) && !answersUdp
}
