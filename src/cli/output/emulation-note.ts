// Says at the start what a swarm file emulates, as real hosts would otherwise sleep unnoticed.
import { secondsPerStep } from '../../protocol/swarmfile/devices.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'

/** Describes what is emulated; empty if nothing is. @param name the peer, if only one is started */
export function emulationNote(swarm: SwarmFile, name?: string): string {
  const { devices, links, peers } = swarm
  const at = peers.findIndex((peer) => peer.name === name)
  const started = at < 0 ? peers.filter(({ local }) => local) : [peers[at]]
  const times = started.map((peer) => Number(secondsPerStep(swarm, peer).toPrecision(3)))
  const range = [...new Set([Math.min(...times), Math.max(...times)])].join(' to ')
  const emulated = [
    { key: 'devices.secondsPerStep', what: devices.secondsPerStep !== undefined && `steps of ${range} s` },
    { key: 'devices.changes', what: devices.changes.length > 0 && 'changes of speed' },
    { key: `peers.${at}.slowdown`, what: peers[at]?.slowdown > 1 && `a slowdown of ${peers[at].slowdown}` },
    { key: 'links', what: links.length > 0 && 'slow links' },
  ].filter(({ what }) => what)
  if (emulated.length === 0) return ''
  const options = emulated.map(({ key }) => `--set ${key}=null`).join(' ')
  return `The swarm file emulates ${emulated.map(({ what }) => what).join(' and ')}. For full speed, add ${options}\n`
}
