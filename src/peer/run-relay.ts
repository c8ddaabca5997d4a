// Runs a standalone relay. It keeps its identity between starts, so that its published addresses stay valid.
import { once } from 'node:events'
import { join } from 'node:path'
import { checkRelay } from '../network/address.js'
import { generateIdentity, identityOf } from '../network/identity.js'
import { MAX_RESERVATIONS } from '../network/reach/relays/relay-budget.js'
import {
  createRelayNode,
  type RelayCount,
  type RelayNodeOptions,
} from '../network/reach/relays/relay-node.js'
import { lockPeer } from './store/folder-lock.js'
import { loadOrCreateKey } from './store/identity.js'

export { MAX_RESERVATIONS }

export interface RelayOptions extends Omit<RelayNodeOptions, 'privateKey'> {
  /** The folder with the relay's key. */
  readonly folder: string
}

export interface RelayShown {
  readonly started: (addresses: readonly string[]) => void
  readonly counted: (count: RelayCount) => void
}

const COUNT_MS = 2_000

/**
 * Relays until asked to stop.
 *
 * @throws UserError if an address cannot be listened on, or another relay is using the folder
 */
export async function runRelay(options: RelayOptions, shown: RelayShown, stop: AbortSignal): Promise<void> {
  const { folder, relays, ...rest } = options
  const lock = await lockPeer(join(folder, 'lock'), 'relay')
  try {
    const privateKey = await loadOrCreateKey(join(folder, 'key'), generateIdentity)
    // The same list may be given to all relays of a run, including this one.
    const others = relays.filter((address) => !address.endsWith(`/${identityOf(privateKey)}`))
    for (const address of others) checkRelay(address)
    const relay = await createRelayNode({ ...rest, privateKey, relays: others })
    shown.started(relay.addresses())
    let last = ''
    const timer = setInterval(() => {
      const count = relay.count()
      if (JSON.stringify(count) === last) return
      last = JSON.stringify(count)
      shown.counted(count)
    }, COUNT_MS)
    const ended = AbortSignal.any([stop, lock.lost])
    if (!ended.aborted) await once(ended, 'abort')
    clearInterval(timer)
    await relay.close()
    lock.lost.throwIfAborted()
  } finally {
    await lock.release()
  }
}
