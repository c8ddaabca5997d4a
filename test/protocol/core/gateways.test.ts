// Which members of a cluster are reachable for others.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { gatewaysOf, unreachableClusters } from '../../../src/protocol/core/leading/membership/gateways.js'
import type { PathKind } from '../../../src/protocol/ports/paths.js'
import type { MemberReach, StatusMember } from '../../../src/protocol/ports/status.js'

const idOf = (name: string) => peerId(`12D3KooW${name.repeat(44).slice(0, 44)}`)
const member = (name: string, cluster: string, reach: MemberReach, present = true): StatusMember => ({
  name,
  id: idOf(name),
  cluster,
  replica: true,
  present,
  reach,
})
const gateways = (members: readonly StatusMember[], paths: Readonly<Record<string, PathKind>> = {}) =>
  gatewaysOf({
    name: 'anser',
    cluster: 'lake',
    members,
    paths: Object.entries(paths).map(([name, kind]) => ({
      id: idOf(name),
      kind,
      roundTripMs: null,
      bytesPerSecond: null,
    })),
  })
const described = (...given: Parameters<typeof gateways>) =>
  gateways(...given).map(({ cluster, gateway, by }) => `${cluster}: ${gateway} ${by}`)

describe('The gateway of a cluster', () => {
  it('is a member with a public address, or else one that is reachable by relay', () => {
    const members = [member('anser', 'lake', 'relayed'), member('branta', 'lake', 'public')]
    assert.deepEqual(described(members), ['lake: branta public'])
    assert.deepEqual(described([members[0], member('cygnus', 'moor', 'public')]), [
      'lake: anser relayed',
      'moor: cygnus public',
    ])
  })

  it('is a member on the same network if there is a connection between the two clusters', () => {
    const members = [member('anser', 'lake', 'lan'), member('cygnus', 'moor', 'lan')]
    assert.deepEqual(described(members, { cygnus: 'lan' }), ['lake: anser lan', 'moor: cygnus lan'])
    assert.deepEqual(unreachableClusters(gateways(members, { cygnus: 'lan' })), [])
  })

  it('is missing if all members have private addresses on different networks', () => {
    const members = [member('anser', 'lake', 'public'), member('cygnus', 'moor', 'lan')]
    assert.deepEqual(unreachableClusters(gateways(members, { cygnus: 'direct' })), ['moor'])
    assert.deepEqual(described(members, { cygnus: 'direct' }), ['lake: anser public', 'moor: null none'])
  })

  it('is never a peer that is gone, and is not needed if there is only one cluster', () => {
    const gone = [member('anser', 'lake', 'public'), member('cygnus', 'moor', 'public', false)]
    assert.deepEqual(described(gone), ['lake: anser public'])
    assert.deepEqual(unreachableClusters(gateways([member('anser', 'lake', 'lan')])), [])
  })
})
