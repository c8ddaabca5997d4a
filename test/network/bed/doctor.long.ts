// `skein doctor` on real networks: what it reports behind routers.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { peerId } from '../../../src/base/ids.js'
import type { Check } from '../../../src/cli/output/doctor-check.js'
import { genesisText } from '../../../src/protocol/swarmfile/genesis.js'
import { realMain } from '../../cli/processes.js'
import { genesisOf } from '../../peer/doctor/doctors.js'
import { until } from '../peers.js'
import type { Host } from './bed.js'
import { MeshPeer } from './mesh-peer.js'
import { onBed, ownFolder } from './on-bed.js'
import type { NatKind } from './tools.js'

const somebody = '12D3KooWATcTB9VkZi8x498PiRVc5QruTwWCYxSwgywqBgNaguj7'

describe('skein doctor', () => {
  const bed = onBed()
  const folder = ownFolder()

  it('behind a router that keeps ports reaches a member behind another one, first through a relay and then directly', async () => {
    const checks = await examinedBehind('preserving')
    assert.match(told(checks, 'relay'), /^pass .*answers after \d+ ms, and has reserved a slot/)
    assert.match(told(checks, 'address'), /^pass .*\(relayed\) answers after/)
    assert.match(told(checks, 'nat'), /^pass a NAT that keeps ports: local port \d+ appears as 45\.0\.0\.2:/)
    assert.match(
      told(checks, 'reachable'),
      /^warn a relay cannot connect to this machine: no answer at \/ip4\/45\.0\.0\.2\//,
    )
    assert.match(told(checks, 'path'), /^pass punched/)
    assert.match(told(checks, 'speed'), /^pass round trip/)
  })

  it('does so with a ticket too, which opens only what it needs', async () => {
    const checks = await examinedBehind('preserving', founder)
    assert.match(told(checks, 'path'), /^pass punched/)
    for (const name of ['admission', 'version', 'clocks', 'leader']) assert.match(told(checks, name), /^pass/)
    assert.match(told(checks, 'speed'), /round trip/)
  })

  it('behind a symmetric router says so, and that the connection uses the relay', async () => {
    const checks = await examinedBehind('symmetric')
    assert.match(told(checks, 'nat'), /^warn a NAT that changes ports/)
    assert.match(told(checks, 'path'), /^warn relayed, .*; no direct connection:/)
    assert.match(told(checks, 'speed'), /^pass round trip/)
  })

  /** Runs the doctor behind one router, with a member behind another. Both know the same relay. */
  async function examinedBehind(kind: NatKind, start = openMember) {
    bed().network('wan', '45.0.0')
    const hub = bed().host('relay', 'wan', 10)
    const relay = await MeshPeer.startRelay(bed(), hub, 100e6)
    const relays = [relay.addressOn(hub)]
    const [one, two] = [home(1, kind), home(2, kind)]
    const args = ['doctor', await start(one, relays), '--out', folder(), '--engine', 'wasm', '--json']
    const child = bed().node(two, realMain, args)
    let stdout = ''
    child.stdout?.on('data', (text) => {
      stdout += text
    })
    await once(child, 'close')
    const { checks } = JSON.parse(stdout) as { readonly checks: readonly Check[] }
    return checks
  }

  /** Returns the member's address. */
  async function openMember(host: Host, relays: string[]): Promise<string> {
    const member = await MeshPeer.start(bed(), host, {
      reach: { relays, relayBytesPerSecond: null, upnp: false },
      genesis: genesisText(genesisOf(peerId(somebody))),
    })
    return `${relays[0]}/p2p-circuit/p2p/${member.self}`
  }

  /** Returns its ticket, with which the doctor is only a visitor. */
  async function founder(host: Host, [relay]: string[]): Promise<string> {
    const { stdout } = bed().node(host, realMain, [
      ...[
        'peer',
        'solo',
        '--name',
        'wren',
        '--out',
        `${folder()}/run`,
        '--listen',
        '0.0.0.0',
        '--relay',
        relay,
      ],
      ...['--json', '--threads', '1', '--set', 'run.model.preset=nano', '--set', 'peers.0.slowdown=100'],
    ])
    let text = ''
    stdout?.on('data', (more) => {
      text += more
    })
    await until(() => text.includes('"type":"leader"'))
    return /skein1\w+/.exec(text)?.[0] ?? assert.fail(text)
  }

  function home(number: number, kind: NatKind): Host {
    bed().network(`home${number}`, `192.168.${number}`)
    bed().nat(`nat${number}`, kind, `home${number}`, 'wan', number)
    return bed().host(`peer${number}`, `home${number}`, 7)
  }
})

function told(checks: readonly Check[], name: string): string {
  const one = checks.find((check) => check.name === name) ?? assert.fail(`there is no check ${name}`)
  return `${one.ok} ${one.what}`
}
