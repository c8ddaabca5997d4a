// Invariant: the core never asks a peer for something that it cannot do.
import type { Effect } from '../../../protocol/core/events.js'
import type { PeerSetup } from '../../../protocol/core/state.js'
import type { SimulatedPeer } from '../peer.js'
import { violated } from './invariant-violation.js'

export function checkFeasible(peer: SimulatedPeer, { self }: PeerSetup, effect: Effect): void {
  const { name, disk } = peer
  if (self.role === 'holder' && (effect.type === 'train' || effect.type === 'validate'))
    violated(`${name} is asked to ${effect.type}, but has no engine`)
  // A site validates the version that it trains from, which like that round may fail.
  if (effect.type === 'validate' && self.siteDataset !== undefined) return
  // Every simulated peer can compute the initial model.
  if (effect.type === 'validate' && effect.version === 0) return
  switch (effect.type) {
    case 'validate':
    case 'save-snapshot':
      if (peer.held(effect.version) === undefined)
        violated(`${name} is asked to ${effect.type} version ${effect.version}, which it does not hold`)
      return
    case 'publish-contribution':
      // A merge can be made again from the worker's own model.
      if (
        effect.manifest.steps === 0
          ? disk.apart === null
          : !disk.contributions.has(effect.manifest.assignment)
      )
        violated(`${name} is asked to publish ${effect.manifest.assignment}, which is not on its disk`)
      return
    default:
  }
}
