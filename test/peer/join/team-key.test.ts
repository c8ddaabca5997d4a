// Where the machines of one owner may talk without encryption.
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import type { NetworkInterfaceInfo } from 'node:os'
import { addressTowards, clusterInterfaces, teamKeyIn } from '../../../src/peer/join/team-key.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import type { PeerPath } from '../../../src/protocol/ports/paths.js'
import { withFolder } from '../store/folders.js'

const all = Object.fromEntries(
  Object.entries({
    ...{ lo: '127.0.0.1/8', eno1: '198.51.100.7/24', eth1: '10.1.0.7/16' },
    ...{ ib0: '10.2.0.7/16', docker0: '172.17.0.1/16' },
  }).map(([name, cidr]) => [
    name,
    [{ address: cidr.split('/')[0], cidr, family: 'IPv4', internal: name === 'lo' } as NetworkInterfaceInfo],
  ]),
)
const owned = { listen: ['/ip4/0.0.0.0/tcp/0'], teamKey: 'key' }
const interfacesWith = (NCCL_SOCKET_IFNAME?: string, peer: Parameters<typeof clusterInterfaces>[0] = owned) =>
  clusterInterfaces(peer, { NCCL_SOCKET_IFNAME }, all)
const namesWith = (...given: Parameters<typeof interfacesWith>) =>
  `${interfacesWith(...given).map(({ name }) => name)}`

describe("A cluster's own interfaces", () => {
  it('are the private ones, without bridges, or those that the user has named for NCCL', () => {
    const given = [undefined, 'e', '=eno1,ib', '^ib,lo', 'wlan']
    assert.deepEqual(
      given.map((one) => namesWith(one)),
      ['eth1,ib0', 'eno1,eth1', 'eno1', 'eth1', 'lo'],
    )
  })

  it('are only loopback for a friend, and for a peer that listens nowhere else', () => {
    assert.equal(namesWith(undefined, { listen: owned.listen }), 'lo')
    assert.equal(namesWith(undefined, { ...owned, listen: ['/ip4/127.0.0.1/tcp/0'] }), 'lo')
  })

  const at = (ip: string, kind = 'lan') => ({ address: `/ip4/${ip}/tcp/1`, kind }) as PeerPath
  const towards = (...paths: (PeerPath | undefined)[]) => addressTowards(paths, interfacesWith())

  it("give the address in the members' subnet, or any if a router lies between them", () => {
    assert.equal(towards(at('10.2.9.9'), at('127.0.0.1')), '10.2.0.7')
    assert.equal(towards(at('10.3.0.1')), '10.1.0.7')
    assert.equal(towards(at('127.0.0.1')), '127.0.0.1')
  })

  it('give none for a member behind a relay, at a public address, or without a connection', () => {
    for (const path of [at('10.2.9.9', 'relayed'), at('198.51.100.8', 'direct'), undefined])
      assert.equal(towards(at('10.2.9.8'), path), null)
    assert.equal(addressTowards([at('198.51.100.8', 'direct')], interfacesWith('eno1')), '198.51.100.7')
  })
})

describe('The team key of a run folder', () => {
  it('stays the same, and only its owner can read it', () =>
    withFolder(async (folder) => {
      assert.match(teamKeyIn(folder), /^[0-9a-f]{64}$/)
      assert.equal(teamKeyIn(folder), teamKeyIn(folder))
      if (process.platform !== 'win32') assert.equal(statSync(runPaths(folder).teamKey).mode & 0o077, 0)
    }))
})
