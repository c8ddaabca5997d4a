// The secret of the machines that one owner has started together, and the network in which they may talk unencrypted.

import { createHmac, randomBytes } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { BlockList } from 'node:net'
import { networkInterfaces } from 'node:os'
import { isLanOnly, isLoopbackOnly, type PeerPath } from '../../protocol/ports/paths.js'
import type { PeerOptions } from '../options/peer-options.js'
import { runPaths } from '../store/run-paths.js'
import { storeError } from '../store/store-error.js'

/** The key of `skein up`. It is stored, because hosts may outlive that command. */
export function teamKeyIn(folder: string): string {
  const path = runPaths(folder).teamKey
  try {
    const known = existsSync(path) ? readFileSync(path, 'utf8') : ''
    const key = known || randomBytes(32).toString('hex')
    if (key !== known) writeFileSync(path, key, { mode: 0o600 })
    return key
  } catch (error) {
    throw storeError('write', path, error)
  }
}

/** Only those who have the key can compute this, and it does not reveal the key. */
export const signed = (key: string, text: string): string =>
  createHmac('sha256', key).update(text).digest('base64url').slice(0, 22)

export interface OwnInterface {
  readonly name: string
  readonly address: string
  readonly cidr: string | null
}

/** These lead to this machine's containers and virtual machines. */
const bridges = /^(docker|br-|virbr|veth|cni|lxc|lxd|podman)/

/**
 * The interfaces of private networks, or those that the user has named for NCCL. Loopback is the only one of a peer that
 * has no team key, or does not listen beyond it.
 */
export function clusterInterfaces(
  { listen, teamKey }: Pick<PeerOptions, 'listen' | 'teamKey'>,
  { NCCL_SOCKET_IFNAME: given = '' } = process.env,
  all = networkInterfaces(),
): readonly OwnInterface[] {
  const known = Object.entries(all).flatMap(([name, addresses = []]) =>
    addresses.filter(({ family }) => family === 'IPv4').map((one) => ({ ...one, name })),
  )
  const names = given.replace(/^\^?=?/, '').split(',')
  const isNamed = (name: string) =>
    names.some((one) => (given.includes('=') ? name === one : name.startsWith(one)))
  const fitting = known.filter(({ name, address, internal }) =>
    given !== '' && !given.startsWith('^')
      ? isNamed(name)
      : !internal && isLanOnly(`/ip4/${address}`) && !bridges.test(name) && !(given !== '' && isNamed(name)),
  )
  return teamKey === undefined || listen.every(isLoopbackOnly) || fitting.length === 0
    ? known.filter(({ internal }) => internal)
    : fitting
}

/** The address of the interface that leads to all of these peers; null if a path leaves the cluster's network. */
export function addressTowards(
  paths: readonly (PeerPath | undefined)[],
  interfaces: readonly OwnInterface[],
): string | null {
  const remote = paths.map(
    (path) => /^\/ip4\/([\d.]+)\/tcp\//.exec(path?.kind === 'relayed' ? '' : (path?.address ?? ''))?.[1],
  )
  if (!remote.every((ip) => ip !== undefined)) return null
  const elsewhere = remote.filter((ip) => !isLoopbackOnly(`/ip4/${ip}`))
  if (elsewhere.length === 0) return '127.0.0.1'
  const routed = interfaces.filter(({ address }) => !isLoopbackOnly(`/ip4/${address}`))
  const near = routed.find((one) => elsewhere.every((ip) => isInSubnet(ip, one)))
  return (near ?? (elsewhere.every((ip) => isLanOnly(`/ip4/${ip}`)) ? routed[0] : undefined))?.address ?? null
}

function isInSubnet(ip: string, { address, cidr }: OwnInterface): boolean {
  const subnet = new BlockList()
  subnet.addSubnet(address, Number(cidr?.split('/')[1] ?? 32))
  return subnet.check(ip)
}
